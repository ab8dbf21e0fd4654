namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>hospitals suspend|resume</c>.</summary>
/// <param name="New">False if nothing was changed.</param>
public sealed record HospitalChanged(string Hospital, bool New) : HubReply;
