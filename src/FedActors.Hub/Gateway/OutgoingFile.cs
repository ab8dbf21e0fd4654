using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Payloads;

namespace FedActors.Hub.Gateway;

/// <summary>A file that a hospital downloads. A later sum may reuse its memory, but not before it is disposed.
/// </summary>
public sealed class OutgoingFile : IDisposable
{
    private RunningSum? _sum;

    internal OutgoingFile(Payload payload)
    {
        Bytes = payload.Bytes;
        _sum = (payload as Payload.Accumulated)?.Sum;
    }

    public ByteString Bytes { get; }

    public void Dispose() => Interlocked.Exchange(ref _sum, null)?.EndDownload();
}
