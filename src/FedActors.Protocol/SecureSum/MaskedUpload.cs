using System.Security.Cryptography;
using FedActors.Protocol.Identity;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// The upload of one masked vector. It accepts chunks in order and keeps them in memory or in a spool. It is whole only
/// if the SHA-256 matches the one that the hospital signed. It does not touch its session before
/// <see cref="AggregationSession.Add"/>, so each connection can fill its own upload.
/// </summary>
public sealed class MaskedUpload : IDisposable
{
    private readonly Masked _announced;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly List<ByteString> _pieces = [];                                      // used without a spool
    private Stream? _spool;

    internal MaskedUpload(Masked announced, int length) => (_announced, Length) = (announced, length);

    /// <summary>The hospital that sends the vector.</summary>
    public HospitalId Hospital => _announced.Hospital;

    /// <summary>The length of the whole vector in bytes.</summary>
    public int Length { get; }

    /// <summary>The number of bytes received so far.</summary>
    public int Received { get; private set; }

    /// <summary>The index of the next chunk. After a disconnect, the transfer continues here.</summary>
    public int NextChunk => Received / ChunkSize + (Received % ChunkSize == 0 ? 0 : 1);

    /// <summary>Whether all bytes are there and match the signed SHA-256.</summary>
    public bool IsWhole { get; private set; }

    internal Digest Session => _announced.Session;

    /// <summary>The SHA-256 of the whole vector, as the hospital signed it.</summary>
    public Digest Vector => _announced.Vector;

    /// <summary>Adds the whole vector to a sum, mod 2^<paramref name="wordBits"/>.</summary>
    /// <exception cref="EndOfStreamException">The spool lost bytes, and the sum is damaged.</exception>
    internal void AddTo(Span<byte> sum, int wordBits)
    {
        if (_spool is null)
        {
            foreach (var piece in _pieces)
            {
                MaskStream.Add(sum[..piece.Length], piece.Span, wordBits);
                sum = sum[piece.Length..];
            }
            return;
        }
        _spool.Position = 0;
        var buffer = new byte[Math.Min(ChunkSize, Length)];
        for (; sum.Length > 0; sum = sum[Math.Min(buffer.Length, sum.Length)..])
        {
            var part = buffer.AsSpan(0, Math.Min(buffer.Length, sum.Length));
            _spool.ReadExactly(part);
            MaskStream.Add(sum[..part.Length], part, wordBits);
        }
    }

    /// <summary>Keeps the chunks in a spool instead of memory.</summary>
    /// <param name="spool">Empty, seekable, readable and writable. This object then owns it.</param>
    /// <exception cref="InvalidOperationException">Chunks have already arrived.</exception>
    public void SpoolTo(Stream spool)
    {
        if (Received > 0)
            throw new InvalidOperationException("A spool must be set before the first chunk arrives.");
        _spool = spool;
    }

    /// <summary>Adds the next chunk. Accepts and ignores a repeated chunk.</summary>
    public SessionDecision Append(MaskedChunk chunk)
    {
        if (chunk.Session != Session || chunk.Hospital != Hospital)
            return Refuse("a chunk of another upload");
        if (chunk.Index >= 0 && chunk.Index < NextChunk)
            return SessionDecision.Accepted.Nothing;
        if (chunk.Index != NextChunk)
            return Refuse($"chunk {chunk.Index} of {Hospital} came where {NextChunk} is next");
        var due = Math.Min(ChunkSize, Length - Received);
        if (chunk.Bytes.Length != due || due == 0)
            return Refuse($"chunk {chunk.Index} of {Hospital} has {chunk.Bytes.Length} bytes, {due} are due");
        if (_spool is null)
            _pieces.Add(chunk.Bytes);
        else
            _spool.Write(chunk.Bytes.Span);
        _hash.AppendData(chunk.Bytes.Span);
        Received += chunk.Bytes.Length;
        if (Received < Length)
            return SessionDecision.Accepted.Nothing;
        IsWhole = new Digest(_hash.GetHashAndReset()) == Vector;
        return IsWhole ? SessionDecision.Accepted.Nothing : Refuse($"the bytes of {Hospital} are not those it signed");
    }

    /// <summary>Frees hash, pieces and spool.</summary>
    public void Dispose()
    {
        _hash.Dispose();
        _spool?.Dispose();
        _pieces.Clear();
    }

    private SessionDecision.Rejected Refuse(string sentence) =>
        new(Refusal.By(AbortCode.BadUpload, Hospital, sentence), Ends: false);
}
