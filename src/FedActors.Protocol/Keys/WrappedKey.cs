using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.Keys;

/// <summary>
/// A key encrypted for one user. Anyone can create a wrapped key, so the content that it protects needs a signature.
/// </summary>
/// <param name="Reader">The <see cref="SigningPublicKey.Hash"/> of the person's signing key.</param>
/// <param name="Point">The sender's P-256 key, which serves only this wrapped key.</param>
/// <param name="Ciphertext">The ML-KEM ciphertext.</param>
/// <param name="Content">The encrypted key.</param>
public sealed record WrappedKey(Digest Reader, ByteString Point, ByteString Ciphertext, ByteString Content)
{
    /// <summary>A wrapped key for each person who has a valid reader key.</summary>
    public static ImmutableArray<WrappedKey> WrapForAll(
        SecretKey content, IEnumerable<Person> readers, IRandomSource random) =>
        [.. readers.Select(reader => Wrap(content, reader, random)).OfType<WrappedKey>()];

    public long CountBytes() => (long)Digest.Size + Point.Length + Ciphertext.Length + Content.Length;

    /// <summary>The key in the wrapped key. Null if the wrapped key was changed, or is for another key.</summary>
    public SecretKey? Unwrap(HybridKey reader)
    {
        try
        {
            using var curveSecret = reader.Agree(Point);
            using var latticeSecret = reader.Decapsulate(Ciphertext);
            using var key = DeriveKey(reader.Public, curveSecret, latticeSecret);
            return Cipher.DecryptKey(key, Content);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    // One person's malformed key must not keep a result from the others.
    private static WrappedKey? Wrap(SecretKey content, Person reader, IRandomSource random)
    {
        if (reader.Reader is not { } signed || !signed.IsSignedBy(reader.Key))
            return null;
        try
        {
            using var own = HybridKey.Generate(random);
            using var curveSecret = own.Agree(signed.Key.Curve);
            var encapsulated = signed.Key.Encapsulate(random);
            using var latticeSecret = encapsulated.Secret;
            var wrappedKey =
                new WrappedKey(reader.Key.Hash, own.Public.Curve, encapsulated.Ciphertext, Content: default);
            using var key = wrappedKey.DeriveKey(signed.Key, curveSecret, latticeSecret);
            return wrappedKey with { Content = Cipher.Encrypt(key, content.Span, random) };
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private SecretKey DeriveKey(HybridPublicKey reader, SecretKey curveSecret, SecretKey latticeSecret)
    {
        var salt = reader.WriteTo(new CanonicalWriter("FA/reader-box/v1")).Bytes(Point).Bytes(Ciphertext).ToDigest();
        var secrets = new CanonicalWriter("FA/secrets/v1").Bytes(curveSecret.Span).Bytes(latticeSecret.Span);
        return SecretKey.Extract(salt, secrets);
    }
}
