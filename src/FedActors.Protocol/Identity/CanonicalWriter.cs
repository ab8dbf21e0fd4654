using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Identity;

//  Canonical encoding
//      The byte form of every structure that is signed or hashed. It is a sequence of fields. Each field is its length
//      (u32, big-endian) and its bytes. The first field is an ASCII label with the structure's name and version.
//  Why:      two different lists of fields never give the same bytes. A general serializer does not guarantee this, and
//            its output can change with its version.
//  Numbers:  integers: 32 or 64 bits, big-endian, two's complement, so that negative numbers from a peer also work.
//            f64: IEEE 754 bits. Text: UTF-8.
//  Lists:    a u32 count, then the fields of the items.

/// <summary>Writes a structure in the canonical encoding, for hashing or storage.</summary>
public sealed class CanonicalWriter : IDisposable
{
    private const int FewFields = 4096;                                         // bytes; enough for most structures

    private byte[] _bytes = ArrayPool<byte>.Shared.Rent(FewFields);
    private readonly int _start;
    private int _length;

    /// <param name="label">ASCII, e.g. <c>FA/adv/v1</c>.</param>
    public CanonicalWriter(string label)
    {
        if (label.Length == 0 || !Ascii.IsValid(label))
            throw new ArgumentException("A label must be ASCII text and not empty.", nameof(label));
        Text(label);
        _start = _length;
    }

    /// <summary>Removes all fields but the label, to write the next structure of the same kind.</summary>
    public void Restart()
    {
        CryptographicOperations.ZeroMemory(_bytes.AsSpan(_start, _length - _start));
        _length = _start;
    }

    public CanonicalWriter Bytes(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Field(bytes.Length));
        return this;
    }

    public CanonicalWriter Bytes(ByteString bytes) => Bytes(bytes.Span);

    public CanonicalWriter Text(string text)
    {
        Encoding.UTF8.GetBytes(text, Field(Encoding.UTF8.GetByteCount(text)));
        return this;
    }

    public CanonicalWriter Hospital(HospitalId hospital) => Text(hospital.ToString());

    public CanonicalWriter Digest(Digest digest)
    {
        digest.CopyTo(Field(Cryptography.Digest.Size));
        return this;
    }

    public CanonicalWriter Int32(int value)
    {
        BinaryPrimitives.WriteInt32BigEndian(Field(4), value);
        return this;
    }

    public CanonicalWriter Flag(bool value) => Int32(value ? 1 : 0);

    public CanonicalWriter Int64(long value)
    {
        BinaryPrimitives.WriteInt64BigEndian(Field(8), value);
        return this;
    }

    public CanonicalWriter Double(double value)
    {
        BinaryPrimitives.WriteDoubleBigEndian(Field(8), value);
        return this;
    }

    /// <summary>Writes the count, then the names in the given order.</summary>
    public CanonicalWriter Hospitals(IReadOnlyCollection<HospitalId> hospitals)
    {
        Int32(hospitals.Count);
        foreach (var hospital in hospitals)
            Hospital(hospital);
        return this;
    }

    /// <summary>The SHA-256 of all bytes written so far.</summary>
    public Digest Hash() => Cryptography.Digest.Of(Written);

    /// <summary>Returns <see cref="Hash"/> and disposes this writer.</summary>
    public Digest ToDigest()
    {
        using (this)
            return Hash();
    }

    /// <summary>All bytes written so far. They change with the next field.</summary>
    public ReadOnlySpan<byte> Written => _bytes.AsSpan(0, _length);

    /// <summary>A copy of <see cref="Written"/>.</summary>
    public byte[] ToArray() => Written.ToArray();

    public void Dispose()
    {
        Return(_bytes);
        _bytes = [];
        _length = 0;
    }

    /// <summary>Writes a field's length and returns the space for its bytes.</summary>
    private Span<byte> Field(int length)
    {
        var start = _length + 4;
        if (length > _bytes.Length - start)
            Grow(checked(start + length));
        BinaryPrimitives.WriteInt32BigEndian(_bytes.AsSpan(_length), length);
        _length = start + length;
        return _bytes.AsSpan(start, length);
    }

    private void Grow(int needed)
    {
        var longer = ArrayPool<byte>.Shared.Rent(Math.Max(needed, 2 * _bytes.Length));
        _bytes.AsSpan(0, _length).CopyTo(longer);
        Return(_bytes);
        _bytes = longer;
    }

    private void Return(byte[] bytes)
    {
        CryptographicOperations.ZeroMemory(bytes.AsSpan(0, _length));           // can contain a commitment's seed
        ArrayPool<byte>.Shared.Return(bytes);
    }
}
