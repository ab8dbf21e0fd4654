using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;

namespace FedActors.TestKit;

/// <summary>What the hub can do with a job key. It follows SecureAggregation.md, and does not use the code of the seal.
/// </summary>
public static class SumForger
{
    /// <summary>A sum in which each invited hospital seems to have sent this vector.</summary>
    public static SealedSum Forge(SecretKey key, RoundOffer offer, SumShape shape, byte[] vector)
    {
        var view = new SumCipher(key, offer, shape).View;
        var nonce = new ByteString(new byte[Contribution.NonceSize]);
        var words = new byte[shape.Bytes];
        using var pads = new Masks();
        foreach (var id in offer.Invited)
        {
            MaskStream.Add(words.AsSpan(0, vector.Length), vector, shape.WordBits);
            pads.Add(key.Derive(new CanonicalWriter("FA/pad/v1").Digest(view).Hospital(id).Bytes(nonce).Flag(false)));
        }
        using var tagKey = key.Derive(new CanonicalWriter("FA/tag/v1").Digest(view));
        var tag = pads.Apply(LinearTag.Compute(tagKey, words, shape.WordBits), words, shape.WordBits);
        var names = offer.Invited.Select(id => new Contribution(id, nonce, Note: null));
        return new SealedSum(offer, [.. names], SealedVector.Of(shape.WordBits, tag, words));
    }
}
