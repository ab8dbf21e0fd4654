using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>An attempt at a round that produced no sum.</summary>
/// <param name="Code">The code of the fault.</param>
public sealed record FailedAttempt(
    string Job, int Round, int Attempt, string Code, string Reason, ImmutableArray<DroppedHospital> Dropped) : HubReply;
