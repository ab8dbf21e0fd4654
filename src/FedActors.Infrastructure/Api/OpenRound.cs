using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The attempt that a job is making now.</summary>
/// <param name="NotConnected">The hospitals that are away, and not suspended.</param>
public sealed record OpenRound(
    int Round, int Attempt, string Phase, DateTimeOffset OpenedAt, DateTimeOffset Deadline,
    ImmutableArray<string> Participants, ImmutableArray<string> Trained,
    ImmutableArray<DroppedHospital> Dropped, ImmutableArray<string> NotConnected) : HubReply;
