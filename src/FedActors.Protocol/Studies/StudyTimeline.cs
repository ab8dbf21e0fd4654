using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Studies;

/// <summary>When things have happened to a study at one hospital. The hospital signs it, so the study's report needs
/// no date of the hub. All days are in UTC, by the hospital's clock. Nothing here depends on a patient.</summary>
/// <param name="Today">The day of the signature. It shows how old a replayed timeline is.</param>
/// <param name="Versions">Oldest first.</param>
/// <param name="Approvals">Oldest first. A renewal of the data is an approval too.</param>
/// <param name="Jobs">Those that have begun to read patients.</param>
public sealed record StudyTimeline(
    DateOnly Today, ImmutableArray<ReceivedVersion> Versions, ImmutableArray<GivenApproval> Approvals,
    ImmutableArray<BegunJob> Jobs)
{
    /// <param name="job">STUDY.JOB.</param>
    public bool HasBegun(string job) => Jobs.Any(begun => begun.Name == job);

    /// <summary>Each of the hospital's snapshots, with the day of its first approval.</summary>
    public IEnumerable<SnapshotName> ListSnapshots() =>
        Approvals.DistinctBy(approval => approval.Snapshot).Select(
            first => new SnapshotName(first.Snapshot, first.Day));

    internal void WriteTo(CanonicalWriter writer)
    {
        writer.Int32(Today.DayNumber).Int32(Versions.Length).Int32(Approvals.Length).Int32(Jobs.Length);
        foreach (var version in Versions)
            writer.Digest(version.Hash).Int32(version.Day.DayNumber);
        foreach (var approval in Approvals)
            writer.Int32(approval.Version).Int32(approval.Snapshot).Int32(approval.Day.DayNumber);
        foreach (var job in Jobs)
        {
            writer.Text(job.Name).Int32(job.Day.DayNumber).Int32(job.Version).Int32(job.Snapshot);
            writer.Flag(job.IsPlanned).Flag(job.IsApprovedByName);
        }
    }
}

/// <summary>A version of a study has reached a hospital.</summary>
/// <param name="Hash">As <see cref="SignedStudy.Hash"/>.</param>
public sealed record ReceivedVersion(Digest Hash, DateOnly Day);

/// <summary>A data officer has approved a version of a study, on a snapshot.</summary>
/// <param name="Snapshot">As <see cref="SnapshotName.Number"/>.</param>
public sealed record GivenApproval(int Version, int Snapshot, DateOnly Day);

/// <summary>A job has begun to read a hospital's patients.</summary>
/// <param name="Name">STUDY.JOB.</param>
/// <param name="Version">The newest version that the hospital knew at that moment.</param>
/// <param name="Snapshot">As <see cref="SnapshotName.Number"/>.</param>
public sealed record BegunJob(string Name, DateOnly Day, int Version, int Snapshot)
{
    /// <summary>Whether it is a run of a planned job.</summary>
    public bool IsPlanned { get; init; }

    /// <summary>Whether the data officer has approved this job on its own.</summary>
    public bool IsApprovedByName { get; init; }
}
