//  Additively homomorphic authenticated encryption
//      Each hospital computes a linear MAC (the tag) of its vector, and adds a pseudorandom one-time pad to both. The
//      keys of tag and pad come from the job key, which the hub lacks. So the hub can add vectors, but can neither read
//      nor change their sum.
//  Proof:    SecureAggregation.md, "Confidentiality" and "Integrity"

using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// Hides a secure aggregation's sum from the hub. It derives the tag and pad that encrypt ("seal") a hospital's vector,
/// and decrypts and verifies ("opens") the sum. Each instance is bound to one hospital's view of one attempt.
/// </summary>
public sealed class SumCipher
{
    private readonly SecretKey _jobKey;

    /// <param name="jobKey">It must stay alive while this object is used.</param>
    public SumCipher(SecretKey jobKey, RoundOffer offer, SumShape shape)
    {
        _jobKey = jobKey;
        Shape = shape;
        var thresholds = shape.Thresholds;
        View = jobKey.ComputeMac(new CanonicalWriter("FA/view/v1")
            .Digest(offer.Hash).Digest(shape.Plan).Int32(shape.WordBits).Int32(shape.Words)
            .Int32(thresholds.Corrupt).Int32(thresholds.Quorum).Int32(thresholds.MinSurvivors));
    }

    /// <summary>The number and the width of the words that this seal covers.</summary>
    public SumShape Shape { get; }

    /// <summary>A keyed hash of all that the hospitals must agree on. Without the job key, it reveals nothing.
    /// </summary>
    public Digest View { get; }

    /// <summary>Whether a sum has the hospitals and the length that its offer allows. This reads no word.</summary>
    public bool MatchesOffer(SealedSum sum)
    {
        var offer = sum.Offer;
        var hospitals = sum.ListHospitals();
        var minHospitals = Math.Max(Shape.Thresholds.MinSurvivors, Thresholds.MinHospitals);
        if (!offer.IsGuarded)
            minHospitals = Math.Max(minHospitals, offer.Invited.Length);
        if (hospitals.Length < minHospitals)
            return false;
        if (!HospitalSet.IsSortedSubset(hospitals, offer.Invited))
            return false;
        var vector = sum.Vector;
        return vector.IsWellFormed && vector.WordBits == Shape.WordBits && vector.Words.Bytes.Length == Shape.Bytes;
    }

    /// <summary>Decrypts a sum, and verifies its tag. Returns its words, or null if it is not authentic.</summary>
    public byte[]? Open(SealedSum sum)
    {
        if (!MatchesOffer(sum))
            return null;
        var words = sum.Vector.Words.TakeBytes();
        using var pads = new Masks();
        foreach (var contribution in sum.Contributions)
            pads.Subtract(DerivePad(contribution));
        var tag = pads.Apply(sum.Vector.ReadTag(), words, Shape.WordBits);
        if (AreEqual(tag, ComputeTag(words)))
            return words;
        CryptographicOperations.ZeroMemory(words);
        return null;
    }

    internal UInt128 ComputeTag(ReadOnlyMemory<byte> words)
    {
        using var key = _jobKey.Derive(new CanonicalWriter("FA/tag/v1").Digest(View));
        return LinearTag.ComputeInParallel(key, words, Shape.WordBits);
    }

    internal SecretKey DerivePad(Contribution sender)
    {
        var purpose = new CanonicalWriter("FA/pad/v1").Digest(View).Hospital(sender.Hospital).Bytes(sender.Nonce);
        return _jobKey.Derive(SignedLedgerHead.Write(sender.Note, purpose));
    }

    private static bool AreEqual(UInt128 left, UInt128 right) => CryptographicOperations.FixedTimeEquals(
        MemoryMarshal.AsBytes(new Span<UInt128>(ref left)), MemoryMarshal.AsBytes(new Span<UInt128>(ref right)));
}
