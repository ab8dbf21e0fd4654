using System.Collections.Immutable;
using System.Globalization;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Releases;

/// <summary>The type of an entry in the release record.</summary>
public enum ReleaseKind
{
    /// <summary>A vector that the hospital computed from its patients.</summary>
    Vector = 1,

    /// <summary>The hospital's signature of a job's result.</summary>
    Signature = 2,

    /// <summary>The hospital deleted a snapshot.</summary>
    Deletion = 3,

    /// <summary>The record comes from a backup or an old copy, so entries may be missing before this one.</summary>
    Gap = 4,

    /// <summary>The hospital has rejected a sum that failed its check.</summary>
    Rejection = 5,

    /// <summary>A dataset's profile, which all members may read.</summary>
    Profile = 6,
}

/// <summary>The noise of one release, from which anyone can recompute its privacy loss.</summary>
/// <param name="Multiplier">The standard deviation of the noise, divided by the most that one patient adds.</param>
/// <param name="Sums">The noisy sums that the release follows from.</param>
/// <param name="Patients">Those that the sums read: <c>training</c>, <c>held-out</c> or <c>all</c>.</param>
public sealed record ReleaseNoise(double Multiplier, double SamplingRate, long Sums, string Patients)
{
    public static ReleaseNoise Describe(StepNoise noise, PatientSets sets) =>
        new(noise.Multiplier, noise.Privacy.SamplingRate, noise.SumsPerRound, EnumText.Of(sets));
}

/// <summary>
/// An entry in a hospital's release record. It contains no patient values, and fields that do not apply are null.
/// </summary>
/// <param name="Person">Who signed the job, who deleted the snapshot, or who restored the node.</param>
/// <param name="Job">The job's name within its study. Empty for a deletion.</param>
/// <param name="Snapshot">The SHA-256 of the study's rows.</param>
public sealed record ReleaseEntry(ReleaseKind Kind, string Person, string Study, string Job, string Snapshot)
{
    private const int EpsilonDigits = 4;

    public int? Round { get; init; }

    public int? Attempt { get; init; }

    /// <summary>The columns that the job reads.</summary>
    public ImmutableArray<string> Columns { get; init; } = [];

    /// <inheritdoc cref="Core.Steps.Step.Name"/>
    public string? Step { get; init; }

    /// <inheritdoc cref="JobAuthorization.Revision"/>
    public int? Revision { get; init; }

    /// <summary>The job's privacy mode; <c>off</c> without noise.</summary>
    public string? Noise { get; init; }

    /// <summary>The length of the vector, with its padding.</summary>
    public long? Bytes { get; init; }

    /// <summary>The hash of the state that the vector answers. Exports leave it out, because it could confirm a guess
    /// of a sum.</summary>
    public string? State { get; init; }

    /// <summary>The other hospitals that the hub invited to the sum. For a rejection: all hospitals that the sum names,
    /// if a sum of the round may have these.</summary>
    public ImmutableArray<string> Partners { get; init; } = [];

    /// <summary>The bound for all vectors of the job together, rounded up. Null without noise.</summary>
    public double? Epsilon { get; init; }

    /// <summary>The delta of that bound.</summary>
    public double? Delta { get; init; }

    /// <summary>Null without noise, if no patient was read, and in entries from before FedActors 6.0.</summary>
    public ReleaseNoise? Mechanism { get; init; }

    /// <summary>Why a snapshot was deleted, or what a signature says.</summary>
    public string? Note { get; init; }

    /// <summary>The entry for the vector that answers an offer.</summary>
    public static ReleaseEntry DescribeVector(
        HospitalId hospital, JobAuthorization authorization, RoundOffer offer, RoundTask round)
    {
        var run = round.Run;
        var entry = Begin(ReleaseKind.Vector, authorization) with
        {
            Round = offer.Id.Round,
            Attempt = offer.Id.Attempt,
            Columns = run.Limits.Columns,
            Step = round.Step.Name,
            Revision = authorization.Revision,
            Noise = EnumText.Of(run.Context.Privacy.Mode),
            Bytes = (long)round.PaddedWords * round.Encoding.ValueBytes,
            State = $"{round.State.Hash}",
            Partners = [.. offer.Invited.Where(other => other != hospital).Select(other => $"{other}")],
        };
        if (!run.Context.HasNoise)
            return entry;
        if (run.Limits.ExcludedHospitals.Contains($"{hospital}"))
            return entry with { Epsilon = 0, Delta = 0, Note = "Only noise: the job excludes this hospital." };
        var mechanism = round.Step.Noise is { } noise ? ReleaseNoise.Describe(noise, round.Step.Sets) : null;
        return entry.WithCost(run.ComputePrivacyCost()) with { Mechanism = mechanism };
    }

    /// <summary>The entry for a dataset's profile.</summary>
    public static ReleaseEntry DescribeProfile(DatasetProfile profile, string officer, StepNoise noise) =>
        new ReleaseEntry(ReleaseKind.Profile, officer, Study: "", Job: "", Snapshot: "")
        {
            Columns = [.. profile.Columns.Select(column => column.Name)],
            Noise = EnumText.Of(noise.Privacy.Mode),
            Mechanism = ReleaseNoise.Describe(noise, PatientSets.All),
            Note = $"the profile of dataset {profile.Dataset}",
        }.WithCost(profile.Cost);

    /// <summary>The entry for the hospital's signature of a result.</summary>
    /// <param name="statement">What the signature says, in words.</param>
    public static ReleaseEntry DescribeSignature(JobAuthorization authorization, string statement) =>
        Begin(ReleaseKind.Signature, authorization) with { Note = statement };

    /// <summary>The entry that tells the officer of a rejected sum.</summary>
    public static ReleaseEntry DescribeRejection(
        JobAuthorization authorization, RoundId id, ImmutableArray<HospitalId> hospitals) =>
        Begin(ReleaseKind.Rejection, authorization) with
        {
            Round = id.Round,
            Attempt = id.Attempt,
            Partners = [.. hospitals.Select(hospital => $"{hospital}")],
            Note = $"{SumFaults.SecaggBadSum.Code()}: The hub sent a false sum for aggregation {id.Round}, which the "
                + "hospital did not use. Tell the federation's office.",
        };

    /// <summary>The entry for a deleted snapshot.</summary>
    /// <param name="officer">Empty if the node deleted the snapshot by itself.</param>
    public static ReleaseEntry DescribeDeletion(string study, Digest snapshot, string reason, string officer) =>
        new(ReleaseKind.Deletion, officer, study, Job: "", $"{snapshot}") { Note = reason };

    /// <summary>The entry that follows those of a backup.</summary>
    public static ReleaseEntry DescribeGap(DateTimeOffset backupAt, string person) =>
        new(ReleaseKind.Gap, person, Study: "", Job: "", Snapshot: "")
        {
            Note = string.Create(CultureInfo.InvariantCulture,
                $"The node was restored from its backup of {backupAt.UtcDateTime:yyyy-MM-dd HH:mm} UTC. ")
                + "Anything that left the hospital after that backup is missing from this log.",
        };

    /// <summary>The entry that follows those of an old copy of the disk.</summary>
    /// <param name="loss">What is missing, in sentences.</param>
    public static ReleaseEntry DescribeGap(string loss) =>
        new(ReleaseKind.Gap, Person: "", Study: "", Job: "", Snapshot: "")
        {
            Note = $"The node has started from an old copy of its disk. {loss}",
        };

    private ReleaseEntry WithCost(PrivacyBudget cost) => this with
    {
        Epsilon = double.Parse(NumberText.RoundUp(cost.Epsilon, EpsilonDigits), CultureInfo.InvariantCulture),
        Delta = cost.Delta,
    };

    private static ReleaseEntry Begin(ReleaseKind kind, JobAuthorization authorization) =>
        new(kind, authorization.SignedJob.Author, authorization.Study.Plan.Name, authorization.Terms.Name,
            $"{authorization.Snapshot}");
}
