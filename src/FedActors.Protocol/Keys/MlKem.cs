//  ML-KEM-768
//      A key encapsulation that is believed to withstand quantum computers.
//  Source:   FIPS 203, as BouncyCastle implements it. The tests check NIST's vectors.
//  Size:     public key 1,184 bytes, ciphertext 1,088 bytes, secret 32 bytes.
//  Errors:   a changed ciphertext gives another secret, and no error.
//  Limit:    the library's copies of a private key cannot be wiped. They live only during one call.

using System.Security.Cryptography;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Randomness;
using Org.BouncyCastle.Crypto.Kems;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Security;

namespace FedActors.Protocol.Keys;

/// <summary>
/// Wraps ML-KEM key encapsulation, and is the only code that uses BouncyCastle. A private key is stored as its seed.
/// </summary>
internal static class MlKem
{
    /// <summary>The bytes of d and z of FIPS 203.</summary>
    public const int SeedSize = 64;

    public const int CiphertextSize = 1088;

    private static MLKemParameters Parameters => MLKemParameters.ml_kem_768;

    public static ByteString DerivePublicKey(ReadOnlySpan<byte> seed) =>
        ByteString.Wrap(Expand(seed).GetPublicKeyEncoded());

    /// <summary>Draws a secret for the owner of a key.</summary>
    /// <exception cref="ArgumentException">The bytes are not a public key.</exception>
    public static (ByteString Ciphertext, SecretKey Secret) Encapsulate(ByteString publicKey, IRandomSource random)
    {
        var key = MLKemPublicKeyParameters.FromEncoding(Parameters, publicKey.Span.ToArray());
        var encapsulator = new MLKemEncapsulator(Parameters);
        encapsulator.Init(new ParametersWithRandom(key, new LibraryRandom(random)));
        var ciphertext = new byte[CiphertextSize];
        using var secret = new SecretBuffer(SecretKey.Size);
        encapsulator.Encapsulate(ciphertext, secret.Span);
        return (ByteString.Wrap(ciphertext), SecretKey.Copy(secret.Span));
    }

    /// <exception cref="ArgumentException">The ciphertext has another length.</exception>
    public static SecretKey Decapsulate(ReadOnlySpan<byte> seed, ByteString ciphertext) =>
        Decapsulate(Expand(seed), ciphertext);

    /// <inheritdoc cref="Decapsulate(ReadOnlySpan{byte}, ByteString)"/>
    public static SecretKey Decapsulate(MLKemPrivateKeyParameters key, ByteString ciphertext)
    {
        var decapsulator = new MLKemDecapsulator(Parameters);
        decapsulator.Init(key);
        using var secret = new SecretBuffer(SecretKey.Size);
        decapsulator.Decapsulate(ciphertext.Span, secret.Span);
        return SecretKey.Copy(secret.Span);
    }

    private static MLKemPrivateKeyParameters Expand(ReadOnlySpan<byte> seed)
    {
        var copy = seed.ToArray();
        try
        {
            return MLKemPrivateKeyParameters.FromSeed(Parameters, copy);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(copy);
        }
    }

    // The library draws from the same source as all other code.
    private sealed class LibraryRandom(IRandomSource random) : SecureRandom(null)
    {
        public override void NextBytes(byte[] buf) => random.Fill(buf);

        public override void NextBytes(byte[] buf, int off, int len) => random.Fill(buf.AsSpan(off, len));

        public override void NextBytes(Span<byte> buffer) => random.Fill(buffer);
    }
}
