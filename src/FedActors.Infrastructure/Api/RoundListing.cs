using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>rounds list</c>.</summary>
public sealed record RoundListing(
    string Job, ImmutableArray<CommittedRound> Rounds, ImmutableArray<FailedAttempt> FailedAttempts) : HubReply;
