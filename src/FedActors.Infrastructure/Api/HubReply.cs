namespace FedActors.Infrastructure.Api;

/// <summary>
/// The base type for the hub's replies to commands, each of which has its own record in this folder. A reply's
/// properties are the keys in the command's <c>--json</c> output, so renaming one changes a documented format.
/// </summary>
public abstract record HubReply;
