using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>hospitals list</c>.</summary>
public sealed record HospitalListing(ImmutableArray<HospitalStatus> Hospitals) : HubReply;
