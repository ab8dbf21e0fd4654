using System.Security.Cryptography;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.Keys;

/// <summary>A 32-byte symmetric key that is wiped on disposal and has no text or serialized form.</summary>
public sealed class SecretKey : IDisposable
{
    public const int Size = 32;

    private readonly SecretBuffer _bytes = new(Size);

    private SecretKey()
    {
    }

    /// <exception cref="ObjectDisposedException">The key is wiped.</exception>
    public ReadOnlySpan<byte> Span => _bytes.Span;

    public static SecretKey Generate(IRandomSource random)
    {
        var key = new SecretKey();
        random.Fill(key._bytes.Span);
        return key;
    }

    /// <param name="bytes">32 bytes. The caller wipes them.</param>
    /// <exception cref="ArgumentException">The length is wrong.</exception>
    public static SecretKey Copy(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length != Size)
            throw new ArgumentException($"A key must have {Size} bytes, not {bytes.Length}.", nameof(bytes));
        var key = new SecretKey();
        bytes.CopyTo(key._bytes.Span);
        return key;
    }

    /// <summary>Turns the secrets of key agreements into one key, as the first step of HKDF does (RFC 5869).</summary>
    /// <param name="salt">Public. It names the agreement and all its public keys.</param>
    /// <param name="secrets">This method disposes the writer.</param>
    public static SecretKey Extract(Digest salt, CanonicalWriter secrets) => Compute(salt.ToBytes(), secrets);

    /// <summary>F(key, purpose): HMAC-SHA256 of the canonical encoding.</summary>
    /// <param name="purpose">This method disposes the writer.</param>
    public SecretKey Derive(CanonicalWriter purpose) => Compute(Span, purpose);

    /// <summary>As <see cref="Derive"/>, for a value that becomes public.</summary>
    public Digest ComputeMac(CanonicalWriter message)
    {
        using var code = Derive(message);
        return new Digest(code.Span);
    }

    /// <summary>A public name of the key, and a commitment to it. It hides the key only because the key is random.
    /// </summary>
    public Digest ComputeKeyId() => new CanonicalWriter("FA/key/v1").Bytes(Span).ToDigest();

    public void Dispose() => _bytes.Dispose();

    public override string ToString() => "secret key";

    private static SecretKey Compute(ReadOnlySpan<byte> key, CanonicalWriter message)
    {
        using (message)
        {
            var derived = new SecretKey();
            HMACSHA256.HashData(key, message.Written, derived._bytes.Span);
            return derived;
        }
    }
}
