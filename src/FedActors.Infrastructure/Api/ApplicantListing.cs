using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>members waiting</c>: whose join requests are waiting for the office.</summary>
public sealed record ApplicantListing(ImmutableArray<string> Names) : HubReply;
