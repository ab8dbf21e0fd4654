using System.Runtime.CompilerServices;
using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Identity;

/// <summary>An ECDSA P-256 signature, r || s (IEEE P1363), 64 bytes. Signatures with the same bytes are
/// equal.</summary>
public readonly record struct Signature
{
    public const int Size = 64;

    private readonly ByteString _bytes;

    /// <exception cref="ArgumentException">Not 64 bytes.</exception>
    public Signature(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length != Size)
            throw new ArgumentException($"A signature must have {Size} bytes, not {bytes.Length}.", nameof(bytes));
        _bytes = new ByteString(bytes);
    }

    /// <summary>64 bytes. The default value has none, and no key verifies it.</summary>
    public ReadOnlySpan<byte> Span
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => _bytes.Span;
    }

    public override string ToString() => "signature";
}
