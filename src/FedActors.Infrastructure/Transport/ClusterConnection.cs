using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Threading.Channels;
using Akka.Remote.Transport;
using FedActors.Protocol.Identity;
using Google.Protobuf;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// An authenticated connection between two nodes of the cluster. Each frame is a little-endian 32-bit length followed
/// by that many bytes, as in Akka's own TCP transport. Thread-safe.
/// </summary>
internal sealed class ClusterConnection(Socket socket, SslStream stream, ClusterNode self, ClusterNode peer)
    : AssociationHandle(
        self.Address.WithProtocol(ClusterTransport.Scheme), peer.Address.WithProtocol(ClusterTransport.Scheme))
{
    /// <summary>The largest frame, in bytes.</summary>
    public const int MaxFrameBytes = 128_000;

    // A peer that stops reading loses its connection, so it cannot make this node buffer without a limit.
    private const int MaxQueuedBytes = 16 << 20;

    private static readonly TimeSpan FlushTimeout = TimeSpan.FromSeconds(2);

    private readonly Channel<ByteString> _outgoing = Channel.CreateUnbounded<ByteString>();
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _queuedBytes;

    public ClusterNode Peer => peer;

    public SslStream Stream => stream;

    /// <summary>Whether this node made the connection. If so, the peer has shown that it listens at its address.
    /// </summary>
    public required bool IsOutbound { get; init; }

    /// <exception cref="IOException">The connection has ended.</exception>
    /// <exception cref="InvalidDataException">The frame is empty or too long.</exception>
    public static async Task<ByteString> ReadFrameAsync(Stream stream, CancellationToken cancellationToken = default)
    {
        var prefix = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(prefix, cancellationToken);
        var length = BinaryPrimitives.ReadInt32LittleEndian(prefix);
        if (length is <= 0 or > MaxFrameBytes)
            throw new InvalidDataException("it is empty or too long");
        var frame = new byte[length];
        await stream.ReadExactlyAsync(frame, cancellationToken);
        return UnsafeByteOperations.UnsafeWrap(frame);
    }

    /// <summary>Queues a frame. Returns false if the connection is closed.</summary>
    public override bool Write(ByteString payload)
    {
        // Another hospital may listen at the address by now. The frame is then lost rather than leaked.
        if (peer.Role == Role.Hospital && FrameAllowlist.FindRefusal(payload, self, peer) is not null)
            return true;
        if (Interlocked.Add(ref _queuedBytes, payload.Length) > MaxQueuedBytes)
            Abort();
        return _outgoing.Writer.TryWrite(payload);
    }

    /// <summary>Sends the queued frames until the connection is closed.</summary>
    public async Task SendAsync()
    {
        try
        {
            await foreach (var payload in _outgoing.Reader.ReadAllAsync())
            {
                var frame = new byte[sizeof(int) + payload.Length];
                BinaryPrimitives.WriteInt32LittleEndian(frame, payload.Length);
                payload.CopyTo(frame, sizeof(int));
                await stream.WriteAsync(frame);
                Interlocked.Add(ref _queuedBytes, -payload.Length);
            }
            await stream.ShutdownAsync();
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            Abort();
        }
    }

    /// <summary>Gives the queued frames a moment to leave, and then closes the connection.</summary>
    public async Task CloseAsync()
    {
        _outgoing.Writer.TryComplete();
        await _closed.Task.WaitAsync(FlushTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Abort();
    }

    /// <summary>Closes the connection at once.</summary>
    public void Abort()
    {
        _outgoing.Writer.TryComplete();
        socket.Dispose();
        _closed.TrySetResult();
    }

    [Obsolete("Akka calls this method, although it marks it as obsolete.")]
    public override void Disassociate() => _ = CloseAsync();
}
