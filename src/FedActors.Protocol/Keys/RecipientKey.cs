using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Keys;

/// <summary>
/// The public key to which hospitals encrypt progress reports and results for one user. The user signs it and the
/// members file distributes it, so neither the office nor the hub can substitute another.
/// </summary>
public sealed record RecipientKey(HybridPublicKey Key, Signature Signature)
{
    private const int MaxTextLength = 2000;

    public static RecipientKey Sign(HybridPublicKey key, SigningKey owner) => new(key, owner.Sign(ComputeHash(key)));

    /// <summary>Reads <see cref="ToText"/>. Null if the text is not such a key. No signature is checked.</summary>
    public static RecipientKey? Parse(string text)
    {
        if (text.Split('.') is not [var curve, var lattice, var signature] || text.Length > MaxTextLength)
            return null;
        try
        {
            var key = new HybridPublicKey(Decode(curve), Decode(lattice));
            return new RecipientKey(key, new Signature(Decode(signature).Span));
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            return null;
        }

        static ByteString Decode(string part) => ByteString.Wrap(Convert.FromBase64String(part));
    }

    /// <summary>Both keys and the signature in Base64, with dots between them.</summary>
    public string ToText() => string.Join('.',
        Convert.ToBase64String(Key.Curve.Span),
        Convert.ToBase64String(Key.Lattice.Span),
        Convert.ToBase64String(Signature.Span));

    public bool IsSignedBy(SigningPublicKey owner) => owner.Verify(ComputeHash(Key), Signature);

    private static Digest ComputeHash(HybridPublicKey key) =>
        key.WriteTo(new CanonicalWriter("FA/reader/v1")).ToDigest();
}
