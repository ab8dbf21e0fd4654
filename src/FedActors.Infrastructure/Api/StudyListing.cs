using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>study list</c>.</summary>
public sealed record StudyListing(ImmutableArray<StudyStatus> Studies) : HubReply;
