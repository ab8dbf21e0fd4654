namespace FedActors.Infrastructure.Api;

/// <summary>Explains why a job has no open round.</summary>
public sealed record JobWaiting(string Job, bool Waiting, string Reason) : HubReply;
