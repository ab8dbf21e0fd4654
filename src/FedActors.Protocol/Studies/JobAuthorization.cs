using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Studies;

/// <summary>
/// Evidence that a hospital may run a job: a named user has signed it, within a study that the hospital has approved.
/// </summary>
/// <param name="Study">The version that the job names.</param>
/// <param name="Snapshot">The SHA-256 of the study's rows. It never leaves the hospital.</param>
public sealed record JobAuthorization(SignedStudy Study, SignedJob SignedJob, Digest Snapshot)
{
    /// <summary>The terms that the researcher signed.</summary>
    public JobTerms Terms => SignedJob.Terms;

    /// <summary>The public name of these rows.</summary>
    public SnapshotName SnapshotName { get; init; } = SnapshotName.None;

    /// <summary>The people who may read the result now. An amendment can have changed them.</summary>
    public ImmutableArray<string> Readers { get; init; } = Study.Plan.People;

    /// <summary>The hospital's revision of the analysis, if it is newer than the signed one; otherwise null.</summary>
    public int? Revision { get; init; }

    /// <summary>
    /// Whether both authorizations of a job cover the same data and the same readers. If not, a party that began
    /// under one of them must not continue under the other.
    /// </summary>
    public bool HasSameSnapshotAndReaders(JobAuthorization other) =>
        Snapshot == other.Snapshot && Readers.SequenceEqual(other.Readers);
}
