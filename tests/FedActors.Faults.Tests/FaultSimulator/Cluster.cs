using System.Collections.Immutable;
using FedActors.Hub.Cluster;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>Stands for Akka's cluster singleton: it gives the turn to one of the hub's two nodes.</summary>
internal sealed class Cluster
{
    private readonly FaultSimulator _world;
    private bool _isChanging;
    private int _turns;

    public Cluster(FaultSimulator world)
    {
        _world = world;
        Nodes = [new HubNode(world, "hub1"), new HubNode(world, "hub2")];
        Chosen = Nodes[0];
    }

    public ImmutableArray<HubNode> Nodes { get; }

    /// <summary>The node that got the turn last.</summary>
    public HubNode Chosen { get; private set; }

    private Timeline Time => _world.Time;

    public HubNode FindOther(HubNode node) => Nodes.Single(other => other != node);

    public void Start()
    {
        foreach (var node in Nodes)
            node.Start();
        GiveTurn(Chosen);
    }

    /// <summary>The cluster needs some time to notice that its leader is dead.</summary>
    public void OnKilled(HubNode node)
    {
        if (node != Chosen)
            return;
        _isChanging = true;
        var turn = _turns;
        Time.After(Time.UpTo(4), () => ChooseAfter(turn));
    }

    /// <summary>Asks the leader to resign, and then gives the turn to any node.</summary>
    public void HandOver()
    {
        if (_isChanging)
            return;
        Time.Note($"FAULT: {Chosen} must resign");
        _isChanging = true;
        var node = Chosen;
        var turn = _turns;
        node.Leader.Post(new LeaderProtocol.Resign(), new Callback(node, "singleton", _ =>
        {
            Time.Note($"{node} has resigned");
            Invariants.Require(node.Root is null && node.Gateway.Lead is null, $"{node} has resigned, but still runs.");
            node.HasTurn = false;
            ChooseAfter(turn);
        }));
    }

    /// <summary>Gives the turn to the other node. The leader is cut off, and dies only later.</summary>
    public void Split()
    {
        var former = Chosen;
        if (_isChanging || FindOther(former) is not { IsUp: true, HasTurn: false } next)
            return;
        Time.Note($"FAULT: {former} is replaced, and does not know it");
        GiveTurn(next);
        var process = former.Leader;
        Time.After(Time.UpTo(10), () =>
        {
            if (process.IsAlive)
                former.Kill("by its cluster");
        });
    }

    private void ChooseAfter(int turn)
    {
        if (turn != _turns)
            return;
        if (Nodes.Where(node => node is { IsUp: true, HasTurn: false }).ToList() is [_, ..] free)
            GiveTurn(Time.Choose(free));
        else
            Time.After(TimeSpan.FromSeconds(0.5), () => ChooseAfter(turn));
    }

    private void GiveTurn(HubNode node)
    {
        _isChanging = false;
        _turns++;
        Chosen = node;
        node.HasTurn = true;
        node.Leader.Post(new LeaderProtocol.Lead(), null);
    }
}
