using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Payloads;

namespace FedActors.Hub.Gateway;

/// <summary>
/// A file being downloaded by a hospital. A later sum may reuse its memory, but only after it is disposed.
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
