//  Hybrid key agreement
//      A P-256 key and an ML-KEM-768 key. Every derived key depends on the secrets of both. So recorded traffic stays
//      closed as long as one of the two is secure.
//  Source:   ECDH (SP 800-56A 5.7.1.2: the x-coordinate); FIPS 203; the combination follows SP 800-56C, section 2.
//  Errors:   a point off the curve is refused before any secret touches it.

using System.Security.Cryptography;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.Keys;

/// <summary>The private half of a hybrid P-256 and ML-KEM key pair. Not thread-safe.</summary>
public sealed class HybridKey : IDisposable
{
    /// <summary>The P-256 scalar, and then the seed of ML-KEM.</summary>
    public const int SeedSize = P256Scalar.Size + MlKem.SeedSize;

    private readonly SecretBuffer _seed = new(SeedSize);
    private readonly ECDiffieHellman _curve;

    /// <param name="seed">As <see cref="Seed"/>. The caller wipes it.</param>
    /// <exception cref="ArgumentException">The bytes are not a seed.</exception>
    public HybridKey(ReadOnlySpan<byte> seed)
    {
        if (seed.Length != SeedSize || !P256Scalar.IsValid(seed[..P256Scalar.Size]))
            throw new ArgumentException("The bytes are not a private key.", nameof(seed));
        seed.CopyTo(_seed.Span);
        _curve = Import(seed[..P256Scalar.Size]);
        var point = P256Point.Of(_curve.ExportParameters(includePrivateParameters: false));
        Public = new HybridPublicKey(new ByteString(point.Span), MlKem.DerivePublicKey(LatticeSeed));
    }

    public HybridPublicKey Public { get; }

    /// <summary>All that must be stored of a key that outlives its process.</summary>
    public ReadOnlySpan<byte> Seed => _seed.Span;

    private ReadOnlySpan<byte> LatticeSeed => _seed[P256Scalar.Size..];

    public static HybridKey Generate(IRandomSource random)
    {
        using var seed = new SecretBuffer(SeedSize);
        P256Scalar.Generate(random, seed[..P256Scalar.Size]);
        random.Fill(seed[P256Scalar.Size..]);
        return new HybridKey(seed.Span);
    }

    /// <summary>The ECDH secret with a peer. Use it only as an input of <see cref="SecretKey.Extract"/>.</summary>
    /// <param name="point">As <see cref="HybridPublicKey.Curve"/>.</param>
    /// <exception cref="ArgumentException">The bytes are not a point of P-256.</exception>
    public SecretKey Agree(ByteString point)
    {
        if (!P256Point.TryParse(point.Span, out var valid))
            throw new ArgumentException("The bytes are not a point of P-256.", nameof(point));
        using var peer = ECDiffieHellman.Create(valid.ToParameters());
        using var publicKey = peer.PublicKey;
        var raw = _curve.DeriveRawSecretAgreement(publicKey);
        var secret = SecretKey.Copy(raw);
        CryptographicOperations.ZeroMemory(raw);
        return secret;
    }

    /// <summary>The secret of <see cref="HybridPublicKey.Encapsulate"/>. A changed ciphertext gives another secret.
    /// </summary>
    /// <exception cref="ArgumentException">The ciphertext has another length.</exception>
    public SecretKey Decapsulate(ByteString ciphertext) => MlKem.Decapsulate(LatticeSeed, ciphertext);

    public void Dispose()
    {
        _seed.Dispose();
        _curve.Dispose();
    }

    public override string ToString() => "private hybrid key";

    private static ECDiffieHellman Import(ReadOnlySpan<byte> scalar)
    {
        var parameters = P256Scalar.ToParameters(scalar);
        try
        {
            return ECDiffieHellman.Create(parameters);
        }
        finally
        {
            P256Scalar.Wipe(parameters);
        }
    }
}

/// <summary>
/// The public half of a <see cref="HybridKey"/>. Bytes received from a peer are validated when they are used.
/// </summary>
/// <param name="Curve">A point of P-256: X || Y, 64 bytes.</param>
/// <param name="Lattice">An ML-KEM-768 encapsulation key: 1,184 bytes.</param>
public sealed record HybridPublicKey(ByteString Curve, ByteString Lattice)
{
    /// <summary>Draws an ML-KEM secret for this key's owner.</summary>
    /// <exception cref="ArgumentException"><see cref="Lattice"/> is not a key.</exception>
    public (ByteString Ciphertext, SecretKey Secret) Encapsulate(IRandomSource random) =>
        MlKem.Encapsulate(Lattice, random);

    public CanonicalWriter WriteTo(CanonicalWriter writer) => writer.Bytes(Curve).Bytes(Lattice);
}
