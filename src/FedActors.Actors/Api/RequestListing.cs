using System.Collections.Immutable;
using FedActors.Actors.Membership;

namespace FedActors.Actors.Api;

/// <summary>The reply to <c>members pull</c>.</summary>
public sealed record RequestListing(ImmutableArray<JoinRequest> Requests) : HubReply;
