using System.Collections.Immutable;
using FedActors.Runtime.Membership;

namespace FedActors.Runtime.Api;

/// <summary>The reply to <c>members pull</c>.</summary>
public sealed record RequestListing(ImmutableArray<JoinRequest> Requests) : HubReply;
