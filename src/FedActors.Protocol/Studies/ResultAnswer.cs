using System.Text.Json;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.Studies;

/// <summary>A hospital's verdict on a result. The numeric values are covered by signatures.</summary>
public enum ResultVerdict
{
    /// <summary>The hospital signs nothing.</summary>
    Unsigned = 1,

    /// <summary>The hospital computed the same result and the same model from the job's secure sums.</summary>
    Computed = 2,

    /// <summary>The hospital computed another result or another model.</summary>
    Differs = 5,
}

/// <summary>One hospital's answer to a <see cref="ResultClaim"/>.</summary>
/// <param name="Detail">Why the hospital signs nothing, or where its own result differs. Otherwise empty.</param>
/// <param name="Link">The link of this signature in the hospital's release record. So others keep that record's head.
/// </param>
public sealed record ResultAnswer(
    HospitalId Hospital, ResultVerdict Verdict, string Detail, Digest Link, Signature Signature)
{
    /// <summary>The hospital's data in this result.</summary>
    public SnapshotName Snapshot { get; init; } = SnapshotName.None;

    /// <summary>The hospital's version of FedActors, as it says itself; empty if it signs nothing.</summary>
    public string Version { get; init; } = "";

    public static ResultAnswer WithoutSignature(HospitalId hospital, string reason) =>
        new(hospital, ResultVerdict.Unsigned, reason, Link: default, Signature: default);

    /// <summary>Says in words what a verdict attests. The hospital is the subject of the sentence.</summary>
    public static string Describe(ResultVerdict verdict) => verdict switch
    {
        ResultVerdict.Computed => "computed this result",
        ResultVerdict.Differs => "computed a different result",
        _ => "has not signed",
    };

    /// <summary>Reads <see cref="ToBytes"/>; null if the bytes are not an answer.</summary>
    public static ResultAnswer? Parse(ReadOnlySpan<byte> bytes) => SignatureFile.TryParse<ResultAnswer>(bytes);

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, SignatureFile.Json);

    public ResultAnswer Sign(ResultClaim claim, SigningKey key) =>
        this with { Signature = key.Sign(Hash(claim.ComputeHash())) };

    /// <summary>Whether this hospital of the roster and of the study has signed exactly this answer.</summary>
    public bool HasValidSignature(ResultClaim claim, Roster roster) =>
        HasValidSignature(claim.Study, claim.ComputeHash(), roster);

    /// <inheritdoc cref="HasValidSignature(ResultClaim, Roster)"/>
    public bool HasValidSignature(SignedStudy study, Digest claim, Roster roster) =>
        study.Plan.Hospitals.Contains(Hospital) && roster.KeyOf(Hospital)?.Verify(Hash(claim), Signature) == true;

    private Digest Hash(Digest claim) => Snapshot.WriteTo(new CanonicalWriter("FA/result-answer/v3"))
        .Digest(claim).Hospital(Hospital).Int32((int)Verdict).Text(Detail).Digest(Link).Text(Version).ToDigest();
}
