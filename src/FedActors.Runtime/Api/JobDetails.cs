using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;

namespace FedActors.Runtime.Api;

/// <summary>The reply to <c>job show</c>.</summary>
public sealed record JobDetails : JobStatus
{
    [JsonConstructor]
    private JobDetails()
    {
    }

    [SetsRequiredMembers]
    public JobDetails(JobStatus job) : base(job)
    {
    }

    /// <summary>The committed rounds of all steps. Null for a researcher, while the result is under review.</summary>
    public int? CommittedRounds { get; init; }

    /// <summary>Null if <see cref="CommittedRounds"/> is.</summary>
    public int? FailedAttempts { get; init; }

    /// <summary>The hash of the newest model. Null before the first round, and for all but researchers.</summary>
    public string? WeightsSha256 { get; init; }

    /// <summary>The round of training whose model the job keeps.</summary>
    public int ModelRound { get; init; }

    /// <summary>The result's warnings, one on each line; null if it has none.</summary>
    public string? Warning { get; init; }
}
