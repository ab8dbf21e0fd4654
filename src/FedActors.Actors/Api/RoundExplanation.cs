using System.Collections.Immutable;

namespace FedActors.Actors.Api;

/// <summary>The reply to <c>rounds explain</c>.</summary>
/// <param name="Stage">As <see cref="JobStatus.Stage"/>.</param>
/// <param name="Warning">What is wrong with the whole job; null if nothing is.</param>
public sealed record RoundExplanation(
    string Job, string Stage, int Round, CommittedRound? Committed, OpenRound? Open,
    ImmutableArray<FailedAttempt> FailedAttempts, string? Warning) : HubReply;
