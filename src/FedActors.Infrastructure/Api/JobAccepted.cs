namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>job submit</c>.</summary>
/// <param name="New">False if nothing was changed.</param>
public sealed record JobAccepted(string Job, bool Accepted, bool New, string? Notice) : HubReply;
