//  The seal of a sum
//      Each hospital adds a tag to its vector, and a pad to both. Tag and pad come from the job key, which the hub
//      lacks. So the hub can add vectors, but can neither read nor change their sum.
//  Proof:    BlindSums.md, "Confidentiality" and "Integrity"

using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>Seals vectors and opens sums, for one hospital's own view of one attempt.</summary>
public sealed class Seal
{
    private readonly SecretKey _jobKey;

    /// <param name="jobKey">It must stay alive while this object is used.</param>
    public Seal(SecretKey jobKey, Offer offer, SumShape shape)
    {
        _jobKey = jobKey;
        Shape = shape;
        var limits = shape.Thresholds;
        View = jobKey.Authenticate(new CanonicalWriter("FA/view/v1")
            .Digest(offer.Hash).Digest(shape.Plan).Int32(shape.WordBits).Int32(shape.Words)
            .Int32(limits.Corrupt).Int32(limits.Quorum).Int32(limits.MinSurvivors));
    }

    /// <summary>The number and the width of the words that this seal covers.</summary>
    public SumShape Shape { get; }

    /// <summary>Names everything that the hospitals must agree on. Without the job key, it reveals nothing.</summary>
    public Digest View { get; }

    /// <summary>Whether a sum has the hospitals and the length that its offer allows. This reads no word.</summary>
    public bool Fits(SealedSum sum)
    {
        var offer = sum.Offer;
        var hospitals = sum.ListHospitals();
        var least = Math.Max(Shape.Thresholds.MinSurvivors, Thresholds.LeastHospitals);
        if (!offer.IsGuarded)
            least = Math.Max(least, offer.Invited.Length);
        var vector = sum.Vector;
        return hospitals.Length >= least && HospitalSet.IsSortedSubset(hospitals, offer.Invited)
            && vector.IsWellFormed && vector.WordBits == Shape.WordBits && vector.Words.Bytes.Length == Shape.Bytes;
    }

    /// <summary>The words of the true sum. Null for any other sum.</summary>
    public byte[]? Open(SealedSum sum)
    {
        if (!Fits(sum))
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

    internal SecretKey DerivePad(Contribution of)
    {
        var purpose = new CanonicalWriter("FA/pad/v1").Digest(View).Hospital(of.Hospital).Bytes(of.Nonce);
        return _jobKey.Derive(SignedLedgerHead.Write(of.Note, purpose));
    }

    private static bool AreEqual(UInt128 one, UInt128 other) => CryptographicOperations.FixedTimeEquals(
        MemoryMarshal.AsBytes(new Span<UInt128>(ref one)), MemoryMarshal.AsBytes(new Span<UInt128>(ref other)));
}
