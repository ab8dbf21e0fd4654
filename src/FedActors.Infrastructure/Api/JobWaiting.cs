namespace FedActors.Infrastructure.Api;

/// <summary>A job has no open round, for this reason.</summary>
public sealed record JobWaiting(string Job, bool Waiting, string Reason) : HubReply;
