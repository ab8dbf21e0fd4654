using System.Collections.Immutable;
using FedActors.Actors.Storage;

namespace FedActors.Actors.Api;

/// <summary>The reply to <c>audit list</c>.</summary>
public sealed record TrailListing(ImmutableArray<TrailEntry> Entries) : HubReply;
