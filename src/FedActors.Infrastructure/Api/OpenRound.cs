using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>A job's current attempt at a round.</summary>
/// <param name="NotConnected">The hospitals that are away, and not suspended.</param>
public sealed record OpenRound(
    int Round, int Attempt, string Phase, DateTimeOffset OpenedAt, DateTimeOffset Deadline,
    ImmutableArray<string> Participants, ImmutableArray<string> Trained,
    ImmutableArray<DroppedHospital> Dropped, ImmutableArray<string> NotConnected) : HubReply;
