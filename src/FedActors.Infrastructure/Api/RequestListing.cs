using System.Collections.Immutable;
using FedActors.Infrastructure.Membership;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>members pull</c>.</summary>
public sealed record RequestListing(ImmutableArray<JoinRequest> Requests) : HubReply;
