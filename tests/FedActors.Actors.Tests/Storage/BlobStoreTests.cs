using System.Collections.Immutable;
using System.Security.Cryptography;
using Akka.Actor;
using Akka.TestKit;
using FedActors.Hub.Adding;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Storage;

namespace FedActors.Actors.Tests.Storage;

public sealed class BlobStoreTests : ActorTest
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");

    [TearDown]
    public void RemoveFolder()
    {
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        _folder.Delete(recursive: true);
    }

    [Test]
    public void A_model_is_kept_while_its_job_or_another_job_needs_it() =>
        KeepsWhatIsNeeded(this, SqliteDatabase.Open(Path.Combine(_folder.FullName, "state.db")));

    [Test]
    public async Task A_sum_that_is_not_needed_any_more_does_not_outlive_the_store()
    {
        var database = SqliteDatabase.Open(Path.Combine(_folder.FullName, "state.db"));
        var store = Sys.ActorOf(BlobStore.Props(database));
        store.Tell(new BlobProtocol.Put(NameOf(1), [1]), TestActor);
        await ExpectMsgAsync<BlobProtocol.Stored>();
        store.Tell(new BlobProtocol.Remove("sums", NameOf(1)));

        await store.GracefulStop(TimeSpan.FromMinutes(1));

        Sys.ActorOf(BlobStore.Props(database)).Tell(new BlobProtocol.Get(NameOf(1)), TestActor);
        await ExpectMsgAsync<BlobProtocol.Missing>();
    }

    [Test]
    public async Task The_file_shrinks_when_large_models_are_no_longer_needed()
    {
        const int Size = 3_000_001;
        var store = Sys.ActorOf(BlobStore.Props(SqliteDatabase.Open(Path.Combine(_folder.FullName, "state.db"))));
        byte[][] models = [.. Enumerable.Range(0, 3).Select(_ => RandomNumberGenerator.GetBytes(Size))];
        ImmutableArray<Digest> names = [.. models.Select(model => Digest.Of(model))];
        foreach (var (name, model) in names.Zip(models))
        {
            store.Tell(
                new BlobProtocol.Put(name, [.. model]) { Models = new BlobProtocol.OwnedBlobs("a", names) }, TestActor);
            await ExpectMsgAsync<BlobProtocol.Stored>();
        }

        store.Tell(new BlobProtocol.Prune([new BlobProtocol.OwnedBlobs("a", [names[2]])]));

        store.Tell(new BlobProtocol.Get(names[2]), TestActor);
        await ExpectMsgAsync<BlobProtocol.Found>();
        Assert.That(_folder.GetFiles().Sum(file => file.Length), Is.InRange(Size, 1.2 * Size));
    }

    /// <summary>This check applies to every kind of database.</summary>
    internal static void KeepsWhatIsNeeded(TestKitBase test, StateDatabase database)
    {
        var store = test.Sys.ActorOf(BlobStore.Props(database));
        Put("a", 1);
        Put("a", 2, 1);
        Put("b", 1);
        Put("b", 2, 1);
        Put("a", 3, 1, 2);
        Put("a", 4, 2, 3);
        AssertKept(1, 2, 3, 4);

        Put("b", 5, 2);
        AssertKept(2, 3, 4, 5);

        // A hub that is killed before a commit resumes from the previous model, and may compute a different next one.
        store.GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
        store = test.Sys.ActorOf(BlobStore.Props(database));
        Put("b", 6, 2);
        AssertKept(2, 3, 4, 6);

        store.Tell(new BlobProtocol.Prune([new BlobProtocol.OwnedBlobs("a", [NameOf(4)])]));
        AssertKept(2, 4, 6);

        // A long blob has several rows.
        var wide = RandomNumberGenerator.GetBytes(2_500_000);
        store.Tell(new BlobProtocol.Put(Digest.Of(wide), [.. wide]), test.TestActor);
        test.ExpectMsg<BlobProtocol.Stored>();
        store.Tell(new BlobProtocol.Get(Digest.Of(wide)), test.TestActor);
        Assert.That(test.ExpectMsg<BlobProtocol.Found>().Bytes.AsSpan().SequenceEqual(wide));

        void Put(string job, byte model, params byte[] needed)
        {
            store.Tell(new BlobProtocol.Put(NameOf(model), [model])
            {
                Models = new BlobProtocol.OwnedBlobs(job, [.. needed.Select(NameOf)]),
            }, test.TestActor);
            test.ExpectMsg<BlobProtocol.Stored>();
        }

        void AssertKept(params byte[] models)
        {
            for (byte model = 1; model <= 6; model++)
            {
                store.Tell(new BlobProtocol.Get(NameOf(model)), test.TestActor);
                Assert.That(test.ExpectMsg<object>(),
                    models.Contains(model) ? Is.InstanceOf<BlobProtocol.Found>() : Is.InstanceOf<BlobProtocol.Missing>(),
                    $"{model}");
            }
        }
    }

    private static Digest NameOf(byte model) => Digest.Of([model]);
}
