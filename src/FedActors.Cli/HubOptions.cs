using System.CommandLine;
using FedActors.Client.Connection;
using FedActors.Runtime.Membership;
using static FedActors.Client.Connection.HubEndpoint;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary>The options <c>--identity</c> and <c>--node</c> of a command that talks to the hub.</summary>
internal sealed class HubOptions
{
    private const string UsualNode = "127.0.0.1:7072";

    private readonly Option<string?> _identity = Optional<string?>("--identity", "DIR",
        $"Your identity folder from 'fedactors join'. Default: the environment variable {IdentityVariable}.");

    private readonly Option<string?> _node = Optional<string?>("--node", "HOST:PORT",
        "On the hub's machine, without an identity: the hub's management endpoint. Default: the environment variable "
            + $"{NodeVariable}, or {UsualNode}.");

    /// <summary>Adds both options to a command.</summary>
    public HubOptions(Command command)
    {
        command.Add(_identity);
        command.Add(_node);
    }

    /// <summary>An option wins over a variable, and an identity wins over the loopback port.</summary>
    /// <exception cref="Protocol.Faults.FaultException">The person is not admitted, or the hub is away.</exception>
    public async Task<HubEndpoint> ConnectAsync(ParseResult parsed, Terminal terminal, CancellationToken cancel)
    {
        if (parsed.GetValue(_identity) is { } folder)
            return await ConnectAsync(folder, terminal, cancel);
        if (parsed.GetValue(_node) is { } node)
            return HubEndpoint.AtLoopback(node);
        if (terminal.Variable(IdentityVariable) is { Length: > 0 } usual)
            return await ConnectAsync(usual, terminal, cancel);
        return HubEndpoint.AtLoopback(terminal.Variable(NodeVariable) is { Length: > 0 } named ? named : UsualNode);
    }

    private static Task<HubEndpoint> ConnectAsync(string folder, Terminal terminal, CancellationToken cancel)
    {
        var notebook = terminal as NotebookTerminal;
        var keys = notebook?.Keys ?? Passphrase.CreateKeyFiles(terminal);
        return HubEndpoint.ConnectAsync(new IdentityFolder(folder) { Keys = keys },
            terminal.ToProxy(), notebook?.Connection, terminal.ToProgress(), cancel);
    }
}
