using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;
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

    public required SignedStudy Signed { get; init; }

    /// <summary>Whether a proposal has added the study. Null in the reply to <c>study show</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool? New { get; init; }
}
