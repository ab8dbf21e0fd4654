using System.CommandLine;
using FedActors.Cli.Commands.Notebooks;
using FedActors.Cli.Output;
using FedActors.Client.Connection;
using FedActors.Infrastructure.Membership;
using static FedActors.Cli.Shell.CommandOptions;
using static FedActors.Client.Connection.HubEndpoint;

namespace FedActors.Cli.Commands.Options;

/// <summary>The options <c>--identity</c> and <c>--node</c> of a command that talks to the hub.</summary>
internal sealed class HubOptions
{
    private const string DefaultNode = "127.0.0.1:7072";

    private readonly Option<string?> _identity = Optional<string?>("--identity", "DIR",
        $"Your identity folder from 'fedactors join'. Default: the environment variable {IdentityVariable}.");

    private readonly Option<string?> _node = Optional<string?>("--node", "HOST:PORT",
        "On the hub's machine, without an identity: the hub's management endpoint. Default: the environment variable "
            + $"{NodeVariable}, or {DefaultNode}. Accounts other than the hub's need {ManagementToken.Variable}.");

    /// <summary>Adds both options to a command.</summary>
    public HubOptions(Command command)
    {
        command.Add(_identity);
        command.Add(_node);
    }

    /// <summary>An option wins over a variable, and an identity wins over the loopback port.</summary>
    /// <exception cref="Protocol.Faults.FaultException">The person is not admitted, or the hub is away.</exception>
    public async Task<HubEndpoint> ConnectAsync(
        ParseResult parsed, Terminal terminal, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_identity) is { } folder)
            return await ConnectAsync(folder, terminal, cancellationToken);
        var token = terminal.Variable(ManagementToken.Variable);
        if (parsed.GetValue(_node) is { } node)
            return HubEndpoint.AtLoopback(node, token);
        if (terminal.Variable(IdentityVariable) is { Length: > 0 } defaultValue)
            return await ConnectAsync(defaultValue, terminal, cancellationToken);
        var named = terminal.Variable(NodeVariable);
        return HubEndpoint.AtLoopback(string.IsNullOrEmpty(named) ? DefaultNode : named, token);
    }

    private static Task<HubEndpoint> ConnectAsync(string folder, Terminal terminal, CancellationToken cancellationToken)
    {
        var notebook = terminal as NotebookTerminal;
        var keys = notebook?.Keys ?? Passphrase.CreateKeyFiles(terminal);
        return HubEndpoint.ConnectAsync(new IdentityFolder(folder) { Keys = keys },
            terminal.ToProxy(), notebook?.Connection, terminal.ToProgress(), cancellationToken);
    }
}
