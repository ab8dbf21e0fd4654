using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>job list</c>.</summary>
public sealed record JobListing(ImmutableArray<JobStatus> Jobs) : HubReply;
