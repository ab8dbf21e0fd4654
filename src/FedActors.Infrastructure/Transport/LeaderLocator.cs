using System.Collections.Immutable;
using FedActors.Infrastructure.Hocon;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Leader discovery for every caller of a hub: messages, files, commands, notebooks and consoles. Thread-safe.
/// <list type="number">
/// <item>A search probes all nodes at once. The first one that says that it leads is remembered.</item>
/// <item>A failed call only starts a new search. So a late failure cannot lead away from the right node.</item>
/// <item>A frozen or disconnected leader ends no call. So a waiting call keeps probing the other nodes, and is
/// cancelled when one of them leads with a higher term.</item>
/// </list>
/// </summary>
/// <param name="listNodes">Returns the addresses of the hub's nodes, at least one.</param>
/// <param name="probe">Asks one node. It must end by itself, and explains a failure in its exception.</param>
public sealed class LeaderLocator(
    Func<ImmutableArray<HostPort>> listNodes, Func<HostPort, Task<NodeStatus>> probe, TimeProvider clock)
{
    /// <summary>How long a probe should wait for its answer.</summary>
    public static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(15);

    /// <summary>How often a waiting call probes the other nodes.</summary>
    public static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<HostPort, Task<NodeStatus>> _probes = [];
    private TaskCompletionSource<Target> _search = CreateSearch();
    private Target? _leader;

    /// <summary>Whether to probe even a hub of one node. A cluster member needs that node's status.</summary>
    public bool AlwaysProbes { get; init; }

    /// <summary>The hub's nodes, beginning with the last known leader. For requests that any node can answer.</summary>
    public ImmutableArray<HostPort> ListNodes()
    {
        lock (_gate)
            return [.. listNodes().OrderByDescending(node => node == _leader?.Address)];
    }

    /// <summary>
    /// Begins a call to the leader. If no node leads, the call goes to one that answers. If none answers, this throws
    /// the first probe's exception.
    /// </summary>
    public async Task<LeaderCall> BeginAsync(CancellationToken cancellationToken)
    {
        if (listNodes() is [var only] && !AlwaysProbes)
            return new LeaderCall(only, new NodeStatus(Term: 0, Cluster: null), null, default, cancellationToken);
        var probeTimer = clock.CreateTimer(_ => ProbeOthers(), null, ProbeInterval, ProbeInterval);
        try
        {
            var target = await SearchAsync().WaitAsync(cancellationToken);
            return new LeaderCall(target.Address, target.Status, probeTimer, target.Replaced.Token, cancellationToken);
        }
        catch
        {
            probeTimer.Dispose();
            throw;
        }
    }

    /// <summary>A call has failed, or its node does not lead any more. The next call searches again.</summary>
    public void Invalidate()
    {
        lock (_gate)
        {
            if (_search.Task.IsCompleted)
                _search = CreateSearch();
        }
    }

    private static TaskCompletionSource<Target> CreateSearch() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task<Target> SearchAsync()
    {
        Task<Target> search;
        lock (_gate)
            search = _search.Task;
        if (search.IsCompleted)
            return await search;

        var nodes = listNodes();
        var probes = nodes.Select(ProbeAsync).ToList();
        await Task.WhenAny(search, Task.WhenAll(probes));
        if (search.IsCompleted)
            return await search;

        var answeringIndex = Math.Max(0, probes.FindIndex(status => status.IsCompletedSuccessfully));
        return new Target(nodes[answeringIndex], await probes[answeringIndex], new CancellationTokenSource());
    }

    private void ProbeOthers()
    {
        HostPort? leader;
        lock (_gate)
            leader = _search.Task.IsCompleted ? _leader!.Address : null;
        foreach (var node in listNodes().Where(node => node != leader))
            _ = ProbeAsync(node);
    }

    // All callers share one probe for each node, so probes of a frozen node do not pile up.
    private Task<NodeStatus> GetOrStartProbe(HostPort node)
    {
        lock (_gate)
        {
            if (_probes.GetValueOrDefault(node) is not { IsCompleted: false })
                _probes[node] = Task.Run(() => probe(node));
            return _probes[node];
        }
    }

    private async Task<NodeStatus> ProbeAsync(HostPort node)
    {
        var status = await GetOrStartProbe(node);
        if (status.Term is not null && Accept(node, status) is { } formerLeader)
            await formerLeader.Replaced.CancelAsync();
        return status;
    }

    // Returns the former leader, if this node has replaced it.
    private Target? Accept(HostPort node, NodeStatus status)
    {
        lock (_gate)
        {
            var formerLeader = _leader;
            if (_search.Task.IsCompleted && status.Term <= formerLeader!.Status.Term)
                return null;
            var isSameNode = node == formerLeader?.Address;
            _leader = new Target(node, status, isSameNode ? formerLeader!.Replaced : new CancellationTokenSource());
            Invalidate();
            _search.SetResult(_leader);
            return isSameNode ? null : formerLeader;
        }
    }

    private sealed record Target(HostPort Address, NodeStatus Status, CancellationTokenSource Replaced);
}
