using FedActors.Client.Connection;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using FedActors.Runtime.Faults;

namespace FedActors.Client.Consoles;

/// <summary>A console's way to the hub. It lasts for hours, so it finds the leader again after a failure. Thread-safe.
/// </summary>
public sealed class HubLine : IDisposable
{
    private readonly Func<CancellationToken, Task<HubEndpoint>> _connect;
    private readonly Role _role;
    private volatile HubEndpoint _hub;

    /// <param name="first">The line disposes it.</param>
    /// <param name="connect">Connects as the same person again.</param>
    public HubLine(HubEndpoint first, Func<CancellationToken, Task<HubEndpoint>> connect)
    {
        _hub = first;
        _connect = connect;
        _role = first.Person?.Role ?? Caller.Machine.Role;
        Person = first.Person?.Name ?? Caller.Machine.Name;
        Federation = first.Person?.Members.List.Federation ?? "hub";
    }

    public string Person { get; }

    public string Federation { get; }

    /// <summary>Whether the person's role may run this command.</summary>
    public bool Allows<TRequest>() where TRequest : OperatorRequest =>
        OperatorPalette.All.Single(command => command.RequestType == typeof(TRequest)).Roles.Contains(_role);

    /// <summary>Runs a command, and returns its reply.</summary>
    /// <exception cref="FaultException">The hub cannot be reached, or it has refused.</exception>
    public Task<TReply> AskAsync<TReply>(OperatorRequest request, CancellationToken cancel) where TReply : HubReply =>
        UseAsync(hub => OperatorClient.AskAsync<TReply>(hub, request, cancel), cancel);

    /// <summary>Nothing is repeated, because the hub may have carried it out. The next use goes to the new leader.
    /// </summary>
    public async Task<T> UseAsync<T>(Func<HubEndpoint, Task<T>> work, CancellationToken cancel)
    {
        try
        {
            return await work(_hub);
        }
        catch (FaultException e) when (e.ExitCode == ExitCode.CannotConnect
            || e.Faults[0].Number == RuntimeFaults.NodeNotLeading)
        {
            // Other requests may still use the old key, so the garbage collector frees it.
            _hub = await _connect(cancel);
            throw;
        }
    }

    public void Dispose() => _hub.Dispose();
}
