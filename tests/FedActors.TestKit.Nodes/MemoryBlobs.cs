using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hub.Blobs;
using FedActors.Protocol.Cryptography;

namespace FedActors.TestKit;

/// <summary>Answers like a <see cref="BlobStore"/>, from a dictionary that outlives the actors
/// and that a test may spoil.</summary>
public sealed class MemoryBlobs : ReceiveActor
{
    public MemoryBlobs(ConcurrentDictionary<Digest, ImmutableArray<byte>> blobs)
    {
        Receive<BlobProtocol.Put>(put =>
        {
            blobs[put.Name] = [.. put.Bytes.Span];
            Sender.Tell(new BlobProtocol.Stored(put.Name));
        });
        Receive<BlobProtocol.Get>(get => Sender.Tell(blobs.TryGetValue(get.Name, out var bytes)
            ? new BlobProtocol.Found(get.Name, bytes)
            : new BlobProtocol.Missing(get.Name)));
        Receive<BlobProtocol.Prune>(_ => { });
    }
}
