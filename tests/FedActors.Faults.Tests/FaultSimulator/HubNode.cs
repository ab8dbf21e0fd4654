using System.Collections.Immutable;
using FedActors.Hub.Blobs;
using FedActors.Hub.Cluster;
using FedActors.Hub.Coordinators;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Scheduling;
using FedActors.Hub.SecureAggregators;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.SecureSum;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>The hub's database. All leaders share it, and only the newest one may write.</summary>
internal sealed class HubDatabase(Invariants invariants)
{
    private readonly Dictionary<string, Journal> _journals = [];
    private readonly Dictionary<Digest, ImmutableArray<byte>> _blobs = [];
    private readonly HashSet<(string Owner, Digest Name)> _owned = [];

    public long Term { get; set; }

    public int CountBlobs() => _blobs.Count;

    public Journal Open(string id)
    {
        _journals.TryAdd(id, new Journal(invariants));
        return _journals[id];
    }

    public ImmutableArray<byte>? Find(Digest name) => _blobs.TryGetValue(name, out var bytes) ? bytes : null;

    public void Put(BlobProtocol.Put put)
    {
        Prune(put.Owner with { Needed = put.Owner.Needed.Add(put.Name) });
        _owned.Add((put.Owner.Journal, put.Name));
        _blobs[put.Name] = [.. put.Bytes.Span];
        invariants.HubView.Note(put.Bytes.Span);
    }

    public void Prune(BlobProtocol.OwnedBlobs kept)
    {
        foreach (var (owner, name) in _owned.Where(one => one.Owner == kept.Journal).ToArray())
        {
            if (!kept.Needed.Contains(name))
                Remove(owner, name);
        }
    }

    private void Remove(string owner, Digest name)
    {
        _owned.Remove((owner, name));
        if (_owned.All(one => one.Name != name))
            _blobs.Remove(name);
    }
}

/// <summary>One node of the hub. A leader that was replaced without its knowledge keeps running for a while.</summary>
internal sealed class HubNode(FaultSimulator world, string name) : Node(world)
{
    private HubContext _context = null!;

    /// <summary>Whether the node was told to lead, and has neither resigned nor died since.</summary>
    public bool HasTurn { get; set; }

    public SimulatedLeader Leader { get; private set; } = null!;

    public SimulatedGateway Gateway { get; private set; } = null!;

    /// <summary>The last lead of this node; null before the first.</summary>
    public Lead? Lead { get; private set; }

    /// <summary>The blob store of the last lead.</summary>
    public Mailbox? Blobs { get; private set; }

    public override bool MayWrite => Lead?.Term == World.Database.Term;

    public override string ToString() => name;

    /// <summary>Starts the blob store and the scheduler.</summary>
    public void Begin(Lead lead)
    {
        Invariants.Require(Root is null, $"{this} runs two schedulers.");
        Lead = lead;
        _context = new HubContext(lead, World.Identity) { HospitalsHaveDisks = World.Scenario.PutsBackDisk };
        Blobs = new BlobStore(this);
        StartRoot();
    }

    public override void CarryOut(SimulatedActor actor, Effect effect)
    {
        switch (effect)
        {
            case Effect.TellHospital told when Lead!.IsGone(told.Hospital):
                actor.Post(new Signal.Undelivered(told.Hospital, told.Message), actor);
                break;
            case Effect.TellHospital told:
                World.Invariants.CheckReceiver(told, this);
                World.Network.PassDown(actor, World.Hospitals[told.Hospital], told.Message);
                break;
            case SchedulerMachine.StartCoordinator start:
                var journal = SchedulerMachine.NameJournal(start.Job);
                StartChild(actor, start, () => new CoordinatorMachine(_context, journal), journal);
                break;
            case CoordinatorMachine.StartSupervisor start:
                if (start.IsMeasured)
                    CheckMetrics(start.Offer.Id, start.Offer.Invited);
                var attempt = start.Offer.IsGuarded ? SupervisorMachine.NameJournal(start.Offer) : null;
                StartChild(actor, start, () => new SupervisorMachine(_context), attempt);
                break;
            case StartAggregator start:
                StartChild(actor, start, () => new AggregatorMachine(), journal: null);
                break;
            case SchedulerMachine.SetSuspended suspended:
                Lead!.Suspend(suspended.Hospitals);
                break;
            case SchedulerMachine.CountAttempt { Committed: { } counted }:
                CheckMetrics(counted.Id, counted.Included);
                break;
            case not (SchedulerMachine.CountAttempt or AllowFiles):
                throw new InvalidOperationException($"The simulated hub cannot carry out {effect}.");
        }
    }

    private void CheckMetrics(RoundId round, ImmutableArray<HospitalId> hospitals) => Invariants.Require(
        !hospitals.Intersect(World.Scenario.Reviewers).Any(),
        $"The metrics of {this} show a round of {round.Job}, although an officer reviews its result.");

    protected override SimulatedActor CreateRoot() => new(
        this, "scheduler", parent: null,
        () => new SchedulerMachine(_context),
        World.Database.Open("scheduler"));

    protected override void StartActors()
    {
        Gateway = new SimulatedGateway(this);
        Leader = new SimulatedLeader(this);
        Leader.Post(new LeaderMachine.StartLeader(), null);
    }

    protected override void StopActors()
    {
        HasTurn = false;
        Gateway.Stop();
        Leader.Stop();
        World.Cluster.OnKilled(this);
    }

    protected override TimeSpan DrawDowntime() => World.Time.UpTo(4);

    private void StartChild(
        SimulatedActor parent, Effect.StartChild start, Func<StateMachine> create, string? journal)
    {
        var name = parent.Parent is null ? start.Child.Name : $"{parent.Name}/{start.Child.Name}";
        var child =
            new SimulatedActor(this, name, parent, create, journal is null ? null : World.Database.Open(journal));
        parent.Adopt(start.Child, child);
    }

    private sealed class BlobStore(HubNode hub) : Mailbox(hub, "blobs", hub.Leader)
    {
        private HubDatabase Database => hub.World.Database;

        protected override void Receive(object message, Mailbox? sender)
        {
            if (Answer(message) is { } answer)
                sender?.Post(answer, this);
            Later(Time.UpTo(0.01), Finish);
        }

        private object? Answer(object message)
        {
            switch (message)
            {
                case BlobProtocol.Get get when Database.Find(get.Name) is { } bytes:
                    return new BlobProtocol.Found(get.Name, [.. bytes.AsSpan()]);
                case BlobProtocol.Get get:
                    return new BlobProtocol.Missing(get.Name);
                case BlobProtocol.Put put when !hub.MayWrite || hub.World.Strikes(hub.World.Faults.WriteFailure):
                    Time.Note($"FAULT: a write of {this} fails");
                    return new BlobProtocol.BlobFailed(put.Name, "The disk is full.");
                case BlobProtocol.Put put:
                    Database.Put(put);
                    return new BlobProtocol.Stored(put.Name);
                case BlobProtocol.Prune prune when hub.MayWrite:
                    foreach (var owner in prune.Owners)
                        Database.Prune(owner);
                    return null;
                default:
                    return null;
            }
        }
    }
}
