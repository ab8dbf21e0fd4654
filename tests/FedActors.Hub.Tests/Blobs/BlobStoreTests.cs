using System.Collections.Immutable;
using System.Security.Cryptography;
using Akka.Actor;
using FedActors.Hub.Blobs;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using static FedActors.Hub.Tests.Blobs.BlobStoreContract;

namespace FedActors.Hub.Tests.Blobs;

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
        store.Tell(new BlobProtocol.Put(NameOf(1), new([1]), new("sums", [])), TestActor);
        await ExpectMsgAsync<BlobProtocol.Stored>();
        store.Tell(new BlobProtocol.Prune([new("sums", [])]));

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
            store.Tell(new BlobProtocol.Put(name, new(model), new("a", names)), TestActor);
            await ExpectMsgAsync<BlobProtocol.Stored>();
        }

        store.Tell(new BlobProtocol.Prune([new BlobProtocol.OwnedBlobs("a", [names[2]])]));

        store.Tell(new BlobProtocol.Get(names[2]), TestActor);
        await ExpectMsgAsync<BlobProtocol.Found>();
        Assert.That(_folder.GetFiles().Sum(file => file.Length), Is.InRange(Size, 1.2 * Size));
    }
}
