using System.Collections.Immutable;
using FedActors.Protocol.Machines;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>One journal on a disk that outlives its node. It keeps the same bytes as a real journal.</summary>
internal sealed class Journal(Invariants invariants)
{
    private readonly List<(string Manifest, byte[] Bytes)> _stored = [];
    private (int Events, (string Manifest, byte[] Bytes) State)? _snapshot;

    /// <summary>The stored events, for the checks.</summary>
    public List<object> Events { get; } = [];

    public void Append(ImmutableArray<object> events, SimulatedActor writer)
    {
        writer.Node.World.Time.Note($"{writer} flushes its journal");
        foreach (var @event in events)
        {
            writer.Node.World.Time.Note($"{writer} writes {@event.GetType().Name}");
            _stored.Add(RealFormats.WriteEvent(@event));
            if (writer.Node is HubNode)
                invariants.HubView.Note(_stored[^1].Bytes);
            invariants.CheckEvent(@event, this);
            Events.Add(@event);
        }
    }

    /// <summary>Takes a snapshot now and then: much more often than a real node.</summary>
    public void OfferSnapshot(StateMachine machine, Timeline time)
    {
        if (time.Chance(0.2) && machine.TakeSnapshot() is { } snapshot)
            _snapshot = (_stored.Count, RealFormats.WriteEvent(snapshot));
    }

    /// <summary>Recovers a machine from the snapshot and the later events. Checks that all events give the same.
    /// </summary>
    public StateMachine Recover(Func<StateMachine> create)
    {
        var whole = Replay(create(), _stored);
        if (_snapshot is not var (events, state))
            return whole;
        var quick = Replay(create(), _stored.Skip(events).Prepend(state));
        Invariants.Require(Describe(quick).SequenceEqual(Describe(whole)),
            "Invariant 7: a snapshot gives another state than its journal.");
        return quick;
    }

    private static StateMachine Replay(StateMachine machine, IEnumerable<(string Manifest, byte[] Bytes)> stored)
    {
        foreach (var @event in stored)
            machine.Apply(RealFormats.ReadEvent(@event));
        return machine;
    }

    private static byte[] Describe(StateMachine machine) => RealFormats.WriteEvent(machine.TakeSnapshot()!).Bytes;
}
