using System.Security.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;

namespace FedActors.Protocol.SecureSum;

//  Key agreement
//      Two hospitals that know each other's public key compute the same 32 bytes. Nobody else can compute them.
//  Source:   ECDH on NIST P-256 (SP 800-56A 5.7.1.2: the x-coordinate),
//            HKDF-SHA256 (RFC 5869) with the session id as salt.
//  Size:     64-byte public keys X || Y, 32-byte secrets.
//  Errors:   a point off the curve, at infinity or of another curve is refused before any secret touches it.
//  Proof:    KeyAgreement.md

/// <summary>An ephemeral P-256 key pair. It exists for one session, only in memory.</summary>
public sealed class EphemeralKey : IDisposable
{
    private readonly SecretBuffer _scalar;
    private readonly ECDiffieHellman _key;

    private EphemeralKey(SecretBuffer scalar)
    {
        _scalar = scalar;
        var parameters = P256Scalar.ToParameters(scalar.Span);
        try
        {
            _key = ECDiffieHellman.Create(parameters);
        }
        finally
        {
            P256Scalar.Wipe(parameters);
        }
        Public = P256Point.Of(_key.ExportParameters(includePrivateParameters: false));
    }

    /// <summary>The public key for the other hospitals.</summary>
    public P256Point Public { get; }

    internal ReadOnlySpan<byte> Scalar => _scalar.Span;

    /// <summary>A new key pair.</summary>
    public static EphemeralKey Draw(IRandomSource random)
    {
        var scalar = new SecretBuffer(P256Scalar.Size);
        P256Scalar.Draw(random, scalar.Span);
        return new EphemeralKey(scalar);
    }

    /// <summary>
    /// Restores the key pair from a private key that was recovered from shares; null if the bytes are not a private
    /// key.
    /// </summary>
    /// <param name="scalar">32 bytes, big-endian. The caller wipes it.</param>
    public static EphemeralKey? FromScalar(ReadOnlySpan<byte> scalar)
    {
        if (!P256Scalar.IsValid(scalar))
            return null;
        var copy = new SecretBuffer(P256Scalar.Size);
        scalar.CopyTo(copy.Span);
        return new EphemeralKey(copy);
    }

    /// <summary>The raw shared secret. It is never used as a key, only as the input of
    /// <see cref="KeySchedule"/>.</summary>
    /// <param name="secret">32 bytes; overwritten.</param>
    public void Agree(PeerKey peer, Span<byte> secret)
    {
        var raw = _key.DeriveRawSecretAgreement(peer.Key);
        raw.CopyTo(secret);
        CryptographicOperations.ZeroMemory(raw);
    }

    /// <summary>The public half for hospitals in the same process.</summary>
    internal PeerKey ToPeerKey() => PeerKey.Of(_key);

    /// <summary>Wipes the private half.</summary>
    public void Dispose()
    {
        _scalar.Dispose();
        _key.Dispose();
    }

    /// <summary>Does not reveal the key.</summary>
    public override string ToString() => "ephemeral key";
}

/// <summary>Another hospital's public key, imported and validated by the platform.</summary>
public sealed class PeerKey : IDisposable
{
    private PeerKey(ECDiffieHellman key) => Key = key.PublicKey;

    internal ECDiffieHellmanPublicKey Key { get; }

    /// <summary>Null if the platform refuses the point.</summary>
    public static PeerKey? Import(P256Point point)
    {
        try
        {
            using var imported = ECDiffieHellman.Create(point.ToParameters());
            return new PeerKey(imported);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    /// <summary>The public half of a key pair of this process. Nothing needs to be validated.</summary>
    internal static PeerKey Of(ECDiffieHellman key) => new(key);

    /// <summary>Frees the platform's object.</summary>
    public void Dispose() => Key.Dispose();
}
