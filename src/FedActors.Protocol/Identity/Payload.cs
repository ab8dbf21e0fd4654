namespace FedActors.Protocol.Identity;

/// <summary>
/// The bytes of a vector, a model or a result. Small ones travel within their message. A large one travels as a file:
/// the transport takes it out of the message, and puts it back before it delivers the message. The hub's journal holds
/// only the name of a large one.
/// </summary>
/// <param name="Bytes">Empty if the payload is only named, lies in a <see cref="Spool"/>, or is a part of a
/// <see cref="Sum"/>.</param>
/// <param name="File">The SHA-256 of a large payload, once somebody has computed it. For an upload, it is the SHA-256
/// of its <see cref="PieceChecksums"/>.</param>
public sealed record Payload(long Length, ByteString Bytes, Digest? File = null)
{
    /// <summary>More bytes than this are large. Akka drops frames over 128,000 bytes.</summary>
    public const int MostSmall = 1 << 16;

    private const int PartBytes = 1 << 16;

    private Stream? _spool;
    private byte[]? _owned;
    private RunningSum? _sum;
    private Loan? _loan;

    public static Payload Empty { get; } = Of(default);

    public bool IsLarge => Length > MostSmall;

    /// <summary>Whether <see cref="Bytes"/> holds the whole payload.</summary>
    public bool IsInMemory => Bytes.Length == Length;

    /// <summary>The temporary file that holds the bytes at the hub; else null. The last reader disposes it.</summary>
    public Stream? Spool => _spool;

    /// <summary>At the hub: the sum that this upload was added to, or that these bytes are; else null.</summary>
    public RunningSum? Sum => _sum;

    /// <summary>At a hospital: the transport must read the bytes through this loan; null if they never change.
    /// </summary>
    public Loan? Loan => _loan;

    public static Payload Of(ByteString bytes) => new(bytes.Length, bytes);

    /// <summary>A payload that has arrived as a file. Its one receiver may change the array.</summary>
    public static Payload Own(byte[] bytes, Digest file) => new(bytes.Length, ByteString.Own(bytes), file)
    {
        _owned = bytes,
    };

    /// <summary>A payload that waits in a temporary file.</summary>
    public static Payload Spooled(Stream spool, Digest file) => new(spool.Length, default, file) { _spool = spool };

    /// <summary>An upload that was added to a sum, or the finished sum itself.</summary>
    /// <param name="bytes">Empty for an upload.</param>
    public static Payload InSum(RunningSum sum, ByteString bytes, Digest? file) =>
        new(sum.Length, bytes, file) { _sum = sum };

    /// <summary>The same payload, whose memory its sender wants back.</summary>
    public Payload Lend(Loan loan) => this with { _loan = loan };

    /// <summary>The same payload with its <see cref="File"/>. This may read all bytes.</summary>
    public Payload Name() => File is null ? this with { File = Digest.Of(Bytes.Span) } : this;

    /// <summary>Only the length and the name.</summary>
    public Payload WithoutBytes() => new(Length, default, Name().File);

    /// <summary>The bytes in an array that the caller may change. Only the first call can save the copy.</summary>
    public byte[] TakeBytes() => Interlocked.Exchange(ref _owned, null) ?? Bytes.Span.ToArray();

    /// <summary>sum += this, word by word.</summary>
    /// <param name="sum">As long as the payload.</param>
    /// <exception cref="IOException">The spool cannot be read. The sum is damaged then.</exception>
    public void AddTo(Span<byte> sum, int wordBits)
    {
        if (_spool is null)
        {
            MaskStream.Add(sum, Bytes.Span, wordBits);
            return;
        }

        var buffer = new byte[PartBytes];
        _spool.Position = 0;
        while (!sum.IsEmpty)
        {
            var part = buffer.AsSpan(0, Math.Min(PartBytes, sum.Length));
            _spool.ReadExactly(part);
            MaskStream.Add(sum[..part.Length], part, wordBits);
            sum = sum[part.Length..];
        }
    }
}
