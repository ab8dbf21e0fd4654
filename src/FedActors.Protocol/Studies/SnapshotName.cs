using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.Studies;

/// <summary>The public name of one hospital's data snapshot in a study. It reveals nothing about patients.</summary>
/// <param name="Number">From 1. It grows only when the patients or their values change.</param>
/// <param name="Taken">In UTC.</param>
public sealed record SnapshotName(int Number, DateOnly Taken)
{
    /// <summary>For a simulation.</summary>
    public static SnapshotName None { get; } = new(0, default);

    public CanonicalWriter WriteTo(CanonicalWriter writer) => writer.Int32(Number).Int32(Taken.DayNumber);

    public override string ToString() => Invariant($"snapshot {Number} from {Taken:yyyy-MM-dd}");
}

/// <summary>
/// A hospital's signed statement that a study uses this snapshot, which shows the other hospitals that a planned job
/// may run again.
/// </summary>
public sealed record SignedSnapshot(HospitalId Hospital, SnapshotName Name)
{
    public Signature Signature { get; init; }

    /// <param name="study">Any version.</param>
    public SignedSnapshot SignedBy(SigningKey key, SignedStudy study) =>
        this with { Signature = key.Sign(ComputeHash(study)) };

    /// <inheritdoc cref="SignedBy" path="/param"/>
    public bool HasValidSignature(Roster roster, SignedStudy study) => study.Plan.Hospitals.Contains(Hospital)
        && roster.KeyOf(Hospital)?.VerifyOnce(ComputeHash(study), Signature) == true;

    private Digest ComputeHash(SignedStudy study) =>
        Name.WriteTo(
            new CanonicalWriter("FA/snapshot/v1").Digest(study.Federation).Text(study.Plan.Name).Hospital(Hospital))
            .ToDigest();
}
