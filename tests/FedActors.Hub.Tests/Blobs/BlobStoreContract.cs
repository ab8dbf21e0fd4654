using System.Collections.Immutable;
using System.Security.Cryptography;
using Akka.Actor;
using Akka.TestKit;
using FedActors.Hub.Blobs;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;

namespace FedActors.Hub.Tests.Blobs;

/// <summary>What a blob store must do in every database. Node.Tests runs it on PostgreSQL.</summary>
internal static class BlobStoreContract
{
    public static void KeepsWhatIsNeeded(TestKitBase test, StateDatabase database)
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

        // A hub that is killed before a commit resumes from the previous sum, and may add a different next one.
        store.GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
        store = test.Sys.ActorOf(BlobStore.Props(database));
        Put("b", 6, 2);
        AssertKept(2, 3, 4, 6);

        store.Tell(new BlobProtocol.Prune([new BlobProtocol.OwnedBlobs("a", [NameOf(4)])]));
        AssertKept(2, 4, 6);

        // A long blob has several rows.
        var wide = RandomNumberGenerator.GetBytes(2_500_000);
        store.Tell(new BlobProtocol.Put(Digest.Of(wide), new(wide), new("c", [])), test.TestActor);
        test.ExpectMsg<BlobProtocol.Stored>();
        store.Tell(new BlobProtocol.Get(Digest.Of(wide)), test.TestActor);
        Assert.That(test.ExpectMsg<BlobProtocol.Found>().Bytes.AsSpan().SequenceEqual(wide));

        void Put(string job, byte model, params byte[] needed)
        {
            var owner = new BlobProtocol.OwnedBlobs(job, [.. needed.Select(NameOf)]);
            store.Tell(new BlobProtocol.Put(NameOf(model), new([model]), owner), test.TestActor);
            test.ExpectMsg<BlobProtocol.Stored>();
        }

        void AssertKept(params byte[] models)
        {
            for (byte model = 1; model <= 6; model++)
            {
                store.Tell(new BlobProtocol.Get(NameOf(model)), test.TestActor);
                Assert.That(test.ExpectMsg<object>(),
                    models.Contains(model) ? Is.InstanceOf<BlobProtocol.Found>()
                        : Is.InstanceOf<BlobProtocol.Missing>(),
                    $"{model}");
            }
        }
    }

    public static Digest NameOf(byte model) => Digest.Of([model]);
}
