using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>audit list</c>.</summary>
public sealed record TrailListing(ImmutableArray<TrailEntry> Entries) : HubReply;
