using System.Collections.Immutable;

namespace FedActors.Actors.Api;

/// <summary>The attempt that a job is making now.</summary>
public sealed record OpenRound(
    int Round, int Attempt, string Phase, DateTimeOffset OpenedAt, DateTimeOffset Deadline,
    ImmutableArray<string> Cohort, ImmutableArray<string> Trained, ImmutableArray<DroppedHospital> Dropped) : HubReply;
