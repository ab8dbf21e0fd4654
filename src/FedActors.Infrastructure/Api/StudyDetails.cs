using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>study show</c> and <c>study propose</c>.</summary>
public sealed record StudyDetails : StudyStatus
{
    [JsonConstructor]
    private StudyDetails()
    {
    }

    [SetsRequiredMembers]
    private StudyDetails(StudyStatus study, ImmutableArray<JobStatus> jobs, SignedStudy signed) : base(study)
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

    /// <summary>For the person's program, which checks it and does not print it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public StudyEvidence? Evidence { get; init; }

    /// <summary>Describes a study. The hub does so, and a person's program does so again from the checked evidence.
    /// Nobody has signed the last three parameters.</summary>
    /// <param name="times">When each version was proposed, oldest first.</param>
    /// <param name="away">The hospitals that could not be asked now.</param>
    public static StudyDetails Describe(
        SignedStudy newest, StudyEvidence evidence, IReadOnlyList<DateTimeOffset> times, IEnumerable<string> away,
        ImmutableArray<JobStatus> jobs)
    {
        var versions = evidence.Earlier.Append(newest).Zip(times, (version, at) => new StudyVersion(
            version.Plan.Version, version.Hash, version.Author, at, version.Plan.Reason, version.Plan.Hospitals));
        var status = Describe(newest, evidence.Answers, times[^1], away);
        return new StudyDetails(status, jobs, newest) { Versions = [.. versions], Evidence = evidence };
    }
}

/// <summary>One version of a study.</summary>
public sealed record StudyVersion(
    int Number, Digest Hash, string Author, DateTimeOffset ProposedAt, string Reason,
    ImmutableArray<HospitalId> Hospitals);
