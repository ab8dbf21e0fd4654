using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Runtime.Api;

/// <summary>The reply to <c>study show</c> and <c>study propose</c>.</summary>
public sealed record StudyDetails : StudyStatus
{
    [JsonConstructor]
    private StudyDetails()
    {
    }

    [SetsRequiredMembers]
    public StudyDetails(StudyStatus study, ImmutableArray<JobStatus> jobs, SignedStudy signed) : base(study)
    {
        Jobs = jobs;
        Signed = signed;
    }

    public required ImmutableArray<JobStatus> Jobs { get; init; }

    /// <summary>The newest version.</summary>
    public required SignedStudy Signed { get; init; }

    /// <summary>Oldest first.</summary>
    public ImmutableArray<StudyVersion> Versions { get; init; } = [];

    /// <summary>Whether a proposal has added the study. Null in the reply to <c>study show</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool? New { get; init; }

    /// <summary>The version that a job names.</summary>
    public StudyVersion? FindVersion(JobStatus job) =>
        Versions.FirstOrDefault(version => $"{version.Hash}" == job.StudyHash);
}

/// <summary>One version of a study.</summary>
public sealed record StudyVersion(
    int Number, Digest Hash, string Author, DateTimeOffset ProposedAt, string Reason,
    ImmutableArray<HospitalId> Hospitals);
