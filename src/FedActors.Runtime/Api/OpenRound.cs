using System.Collections.Immutable;

namespace FedActors.Runtime.Api;

/// <summary>The attempt that a job is making now.</summary>
public sealed record OpenRound(
    int Round, int Attempt, string Phase, DateTimeOffset OpenedAt, DateTimeOffset Deadline,
    ImmutableArray<string> Participants, ImmutableArray<string> Trained,
        ImmutableArray<DroppedHospital> Dropped) : HubReply;
