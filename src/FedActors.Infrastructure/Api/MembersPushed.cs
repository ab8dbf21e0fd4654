namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>members push</c>.</summary>
/// <param name="New">False if nothing was changed.</param>
public sealed record MembersPushed(int Version, bool New) : HubReply;
