using System.Collections.Immutable;
using FedActors.Hub.Adding;
using FedActors.Hub.Jobs;
using FedActors.Hub.Rounds;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;

namespace FedActors.Simulation.Tests.FaultSimulator;

/// <summary>The hub's database. All leaders share it, and only the newest one may write.</summary>
internal sealed class HubDatabase(Invariants invariants)
{
    private readonly Dictionary<string, Journal> _journals = [];
    private readonly Dictionary<Digest, ImmutableArray<byte>> _blobs = [];
    private readonly HashSet<(string Owner, Digest Name)> _owned = [];

    public int Epoch { get; set; }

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

/// <summary>One leader of the hub, from its claim until it is killed. A replaced leader keeps running until the
/// database refuses one of its writes.</summary>
internal sealed class HubNode : Node, IHospitalView
{
    private readonly HubContext _context;

    public HubNode(FaultSimulator world) : base(world)
    {
        Epoch = ++world.Database.Epoch;
        Blobs = new BlobStore(this);
        _context = new HubContext(this, world.Identity);
    }

    public int Epoch { get; }

    public Mailbox Blobs { get; }

    public override bool MayWrite => Epoch == World.Database.Epoch;

    public ImmutableArray<HospitalId> Members => World.Scenario.Hospitals;

    public ImmutableHashSet<HospitalId> Suspended { get; private set; } = [];

    public TimeSpan Patience => TimeSpan.FromSeconds(5);

    public string? ExplainAbsence(HospitalId hospital)
    {
        if (Suspended.Contains(hospital))
            return "suspended";
        if (hospital == World.Accomplice.Revoked)
            return "revoked";
        return World.Hospitals[hospital].Root is null ? "away" : null;
    }

    public bool IsGone(HospitalId hospital) => Suspended.Contains(hospital) || hospital == World.Accomplice.Revoked
        || World.Time.Elapsed - World.Hospitals[hospital].DownSince > Patience;

    public override string ToString() => $"hub{Epoch}";

    public override void Kill(string when)
    {
        Blobs.Stop();
        base.Kill(when);
    }

    public override void CarryOut(SimulatedActor actor, Effect effect)
    {
        switch (effect)
        {
            case Effect.TellHospital told when IsGone(told.Hospital):
                actor.Post(new Signal.Undelivered(told.Hospital, told.Message), actor);
                break;
            case Effect.TellHospital told:
                World.Invariants.CheckReceiver(told, this);
                World.Network.SendDown(actor, World.Hospitals[told.Hospital], told.Message);
                break;
            case SchedulerMachine.StartCoordinator start:
                var journal = SchedulerMachine.NameJournal(start.Job);
                StartChild(actor, start, () => new CoordinatorMachine(_context, journal), journal);
                break;
            case CoordinatorMachine.StartSupervisor start:
                var attempt = start.Offer.IsGuarded ? SupervisorMachine.NameJournal(start.Offer) : null;
                StartChild(actor, start, () => new SupervisorMachine(_context), attempt);
                break;
            case StartAggregator start:
                StartChild(actor, start, () => new AggregatorMachine(), journal: null);
                break;
            case SchedulerMachine.SetSuspended suspended:
                Suspended = suspended.Hospitals;
                break;
            case not (SchedulerMachine.CountAttempt or AllowFiles):
                throw new InvalidOperationException($"The simulated hub cannot carry out {effect}.");
        }
    }

    protected override SimulatedActor CreateRoot() => new(
        this, "scheduler", parent: null,
        () => new SchedulerMachine(_context),
        World.Database.Open("scheduler"));

    protected override void Restart() => World.Time.After(World.Time.UpTo(4), () =>
    {
        if (MayWrite)
            World.StartLeader();
    });

    private void StartChild(
        SimulatedActor parent, Effect.StartChild start, Func<StateMachine> create, string? journal)
    {
        var name = parent.Parent is null ? start.Child.Name : $"{parent.Name}/{start.Child.Name}";
        var child = new SimulatedActor(this, name, parent, create, journal is null ? null : World.Database.Open(journal));
        parent.Adopt(start.Child, child);
    }

    private sealed class BlobStore(HubNode hub) : Mailbox(hub, "blobs", parent: null)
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
                    return new BlobProtocol.Failed(put.Name, "The disk is full.");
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
