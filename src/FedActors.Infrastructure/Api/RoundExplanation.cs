using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>rounds explain</c>.</summary>
/// <param name="Stage">As <see cref="JobStatus.Stage"/>.</param>
/// <param name="UnfinishedStart">As <see cref="JobStatus.UnfinishedStart"/>.</param>
public sealed record RoundExplanation(
    string Job, string Stage, int Round, CommittedRound? Committed, OpenRound? Open,
    ImmutableArray<FailedAttempt> FailedAttempts, string? UnfinishedStart) : HubReply
{
    /// <inheritdoc cref="JobStatus.Warning"/>
    public string? Warning { get; init; }

    /// <summary>Why the job waits, whom it lacks, or how it ended. May be empty.</summary>
    public required string Reason { get; init; }

    /// <summary>All hospitals, as they are now.</summary>
    public required ImmutableArray<HospitalStatus> Hospitals { get; init; }

    /// <summary>How long an open round waits for an absent hospital.</summary>
    public required double TimeoutSeconds { get; init; }

    /// <summary>Why the hospitals have ended the job. It comes from their encrypted result.</summary>
    [JsonIgnore]
    public string? DecryptedReason { get; init; }
}
