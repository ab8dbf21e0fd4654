namespace FedActors.Infrastructure.Api;

/// <summary>
/// What the hub answers to a command. Each reply has its own record in this folder. Its properties are the keys of the
/// command's <c>--json</c> output, so a new name changes a documented format.
/// </summary>
public abstract record HubReply;
