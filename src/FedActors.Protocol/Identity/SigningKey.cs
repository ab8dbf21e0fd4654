using System.Security.Cryptography;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.Identity;

/// <summary>
/// A hospital's or the coordinator's signing key: ECDSA P-256 with SHA-256. The private key stays inside the platform's
/// key object and is never exposed. Thread-safe.
/// </summary>
public sealed class SigningKey : IDisposable
{
    private readonly Lock _gate = new();
    private readonly ECDsa _key;
    private bool _isSimulated;

    private SigningKey(ECDsa key)
    {
        _key = key;
        Public = SigningPublicKey.Of(P256Point.Of(key.ExportParameters(includePrivateParameters: false)));
    }

    public SigningPublicKey Public { get; }

    /// <summary>Creates a new key from <paramref name="random"/>.</summary>
    /// <param name="isSimulated">Whether everybody who checks its signatures is in this process. <see cref="Public"/>
    /// then recognises the last ones, which takes less time than to verify them.</param>
    public static SigningKey Create(IRandomSource random, bool isSimulated = false)
    {
        Span<byte> scalar = stackalloc byte[P256Scalar.Size];
        try
        {
            P256Scalar.Generate(random, scalar);
            var key = FromScalar(scalar);
            key._isSimulated = isSimulated;
            return key;
        }
        finally
        {
            CryptographicOperations.ZeroMemory(scalar);
        }
    }

    /// <param name="scalar">32 bytes, big-endian, in [1, order of P-256). The caller wipes it.</param>
    /// <exception cref="ArgumentException">The number is not a P-256 private key.</exception>
    public static SigningKey FromScalar(ReadOnlySpan<byte> scalar)
    {
        if (!P256Scalar.IsValid(scalar))
            throw new ArgumentException("Not a P-256 private key.", nameof(scalar));
        var parameters = P256Scalar.ToParameters(scalar);
        try
        {
            return new SigningKey(ECDsa.Create(parameters));
        }
        finally
        {
            P256Scalar.Wipe(parameters);
        }
    }

    /// <summary>Uses a key from a key store or a key file.</summary>
    /// <param name="key">The new site key owns and disposes it.</param>
    /// <exception cref="ArgumentException">The key is not a P-256 key.</exception>
    public static SigningKey Wrap(ECDsa key) => new(key);

    /// <summary>Signs <paramref name="statement"/>, the SHA-256 of a canonical encoding.</summary>
    public Signature Sign(Digest statement)
    {
        Span<byte> hash = stackalloc byte[Digest.Size];
        statement.CopyTo(hash);
        Span<byte> signature = stackalloc byte[Signature.Size];
        lock (_gate)
            if (!_key.TrySignHash(hash, signature, DSASignatureFormat.IeeeP1363FixedFieldConcatenation, out _))
                throw new CryptographicException("The platform did not create a signature.");
        var made = new Signature(signature);
        if (_isSimulated)
            Public.CacheValidSignature(statement, made);
        return made;
    }

    public void Dispose() => _key.Dispose();

    public override string ToString() => $"private key of {Public}";
}
