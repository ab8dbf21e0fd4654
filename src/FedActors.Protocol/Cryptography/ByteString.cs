namespace FedActors.Protocol.Cryptography;

/// <summary>
/// An immutable byte sequence with value equality, for network messages and journals. Its text form shows only the
/// length, never the content. The default value is empty.
/// </summary>
public readonly struct ByteString : IEquatable<ByteString>
{
    private readonly ReadOnlyMemory<byte> _bytes;

    /// <summary>Copies <paramref name="bytes"/>.</summary>
    public ByteString(ReadOnlySpan<byte> bytes) => _bytes = bytes.ToArray();

    private ByteString(ReadOnlyMemory<byte> owned) => _bytes = owned;

    public int Length => _bytes.Length;

    public ReadOnlySpan<byte> Span => _bytes.Span;

    /// <summary>The same bytes, for a writer that uses them only briefly.</summary>
    public ReadOnlyMemory<byte> AsMemory() => _bytes;

    /// <summary>Uses <paramref name="owned"/> without a copy. Do not change the array afterwards.</summary>
    public static ByteString Wrap(byte[] owned) => new(owned.AsMemory());

    /// <summary>Uses a part of an array without a copy. Do not change the array afterwards.</summary>
    public static ByteString Wrap(ReadOnlyMemory<byte> owned) => new(owned);

    public bool Equals(ByteString other) => Span.SequenceEqual(other.Span);

    public override bool Equals(object? obj) => obj is ByteString other && Equals(other);

    public override int GetHashCode()
    {
        var hash = new HashCode();
        hash.AddBytes(Span);
        return hash.ToHashCode();
    }

    public static bool operator ==(ByteString left, ByteString right) => left.Equals(right);

    public static bool operator !=(ByteString left, ByteString right) => !left.Equals(right);

    public override string ToString() => $"{Length} bytes";
}
