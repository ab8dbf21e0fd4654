using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Payloads;

/// <summary>
/// The bytes of a vector, model or result. A small payload travels inside its message. A large one travels as a file,
/// which the transport detaches from the message and reattaches before delivery, and the hub's journal stores only its
/// hash.
/// <para>A payload's kind indicates where its bytes are on this node. The kind is not serialized, so every payload is
/// deserialized as <see cref="Plain"/>.</para>
/// </summary>
/// <param name="Bytes">Empty if the bytes are not in memory.</param>
/// <param name="FileHash">The SHA-256 of a large payload, once it has been computed. For an upload, it is the SHA-256
/// of its <see cref="ChunkChecksums"/>.</param>
public abstract record Payload(long Length, ByteString Bytes, Digest? FileHash)
{
    /// <summary>More bytes than this are large. Akka drops frames over 128,000 bytes.</summary>
    public const int MaxInlineBytes = 1 << 16;

    public static Payload Empty { get; } = Of(default);

    public bool IsLarge => Length > MaxInlineBytes;

    /// <summary>Whether <see cref="Bytes"/> holds the whole payload.</summary>
    public bool IsInMemory => Bytes.Length == Length;

    public static Payload Of(ByteString bytes) => new Plain(bytes.Length, bytes);

    /// <summary>The same payload with its <see cref="FileHash"/>. This may read all bytes.</summary>
    public Payload WithHash() => FileHash is null ? this with { FileHash = Digest.Of(Bytes.Span) } : this;

    /// <summary>Only the length and the hash.</summary>
    public Payload WithoutBytes() => new Plain(Length, default, WithHash().FileHash);

    /// <summary>The bytes in an array that the caller may change.</summary>
    public virtual byte[] TakeBytes() => Bytes.Span.ToArray();

    /// <summary>sum += this, word by word.</summary>
    /// <param name="sum">As long as the payload.</param>
    /// <exception cref="IOException">A temporary file cannot be read. The sum is damaged then.</exception>
    public virtual void AddTo(Span<byte> sum, int wordBits) => MaskStream.Add(sum, Bytes.Span, wordBits);

    /// <summary>Bytes that never change, or only their length and hash.</summary>
    public sealed record Plain(long Length, ByteString Bytes, Digest? FileHash =
        null) : Payload(Length, Bytes, FileHash);

    /// <summary>At a hospital: an upload whose buffer a later round reuses.</summary>
    /// <param name="Lease">The transport must read the bytes through this loan.</param>
    public sealed record Leased(long Length, ByteString Bytes, Digest? FileHash, BufferLease Lease)
        : Payload(Length, Bytes, FileHash);

    /// <summary>At a hospital: a downloaded file. Its only receiver may take the array without a copy, once.</summary>
    public sealed record Downloaded : Payload
    {
        private byte[]? _array;

        public Downloaded(byte[] array, Digest file)
            : base(array.Length, ByteString.Wrap(array), file) => _array = array;

        public override byte[] TakeBytes() => Interlocked.Exchange(ref _array, null) ?? base.TakeBytes();
    }

    /// <summary>At the hub: an upload that was added to a running sum as it arrived, or the finished sum.</summary>
    /// <param name="Bytes">Empty for an upload.</param>
    public sealed record Accumulated(
        RunningSum Sum, ByteString Bytes, Digest? FileHash) : Payload(Sum.Length, Bytes, FileHash);

    /// <summary>At the hub: an upload that waits in a temporary file.</summary>
    /// <param name="Spool">The temporary file. The last reader disposes it.</param>
    public sealed record Spooled(Stream Spool, Digest? FileHash) : Payload(Spool.Length, default, FileHash)
    {
        private const int BufferBytes = 1 << 16;

        public override void AddTo(Span<byte> sum, int wordBits)
        {
            var buffer = new byte[BufferBytes];
            Spool.Position = 0;
            while (!sum.IsEmpty)
            {
                var part = buffer.AsSpan(0, Math.Min(BufferBytes, sum.Length));
                Spool.ReadExactly(part);
                MaskStream.Add(sum[..part.Length], part, wordBits);
                sum = sum[part.Length..];
            }
        }
    }
}
