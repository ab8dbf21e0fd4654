namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>job abort|pause|resume</c>.</summary>
/// <param name="New">False if nothing was changed.</param>
public sealed record JobChanged(string Job, bool New) : HubReply;
