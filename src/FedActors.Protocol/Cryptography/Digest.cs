using System.Buffers.Binary;
using System.Security.Cryptography;

namespace FedActors.Protocol.Cryptography;

/// <summary>
/// A SHA-256 hash that identifies a model, plan or blob by its content. Its text form is 64 lower-case hex digits.
/// </summary>
public readonly record struct Digest
{
    public const int Size = 32;

    private readonly ulong _a, _b, _c, _d;

    /// <exception cref="ArgumentException">Not 32 bytes.</exception>
    public Digest(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length != Size)
            throw new ArgumentException($"A digest must have {Size} bytes, not {bytes.Length}.", nameof(bytes));
        _a = BinaryPrimitives.ReadUInt64BigEndian(bytes);
        _b = BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]);
        _c = BinaryPrimitives.ReadUInt64BigEndian(bytes[16..]);
        _d = BinaryPrimitives.ReadUInt64BigEndian(bytes[24..]);
    }

    /// <summary>The SHA-256 of <paramref name="content"/>.</summary>
    public static Digest Of(ReadOnlySpan<byte> content)
    {
        Span<byte> hash = stackalloc byte[Size];
        SHA256.HashData(content, hash);
        return new Digest(hash);
    }

    /// <exception cref="FormatException">Not 64 hex digits.</exception>
    public static Digest Parse(string hex) => hex.Length == 2 * Size
        ? new Digest(Convert.FromHexString(hex))
        : throw new FormatException("A digest must have 64 hex digits.");

    /// <returns>False if the text has not exactly 64 hex digits.</returns>
    public static bool TryParse(string text, out Digest digest)
    {
        var isDigest = text.Length == 2 * Size && text.All(char.IsAsciiHexDigit);
        digest = isDigest ? Parse(text) : default;
        return isDigest;
    }

    public byte[] ToBytes()
    {
        var bytes = new byte[Size];
        CopyTo(bytes);
        return bytes;
    }

    /// <param name="bytes">At least 32; the first 32 are overwritten.</param>
    public void CopyTo(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64BigEndian(bytes, _a);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], _b);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[16..], _c);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[24..], _d);
    }

    public override string ToString() => Convert.ToHexStringLower(ToBytes());
}
