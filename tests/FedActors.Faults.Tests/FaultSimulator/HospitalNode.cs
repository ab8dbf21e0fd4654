using System.Collections.Immutable;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Releases;
using FedActors.Hospital.SecureAggregation;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>A hospital's node. Its journal, job files, ledger and release record survive a kill.</summary>
internal sealed class HospitalNode : Node, IJobHistoryCache
{
    /// <summary>A copy of a disk without a ledger.</summary>
    /// <param name="Entries">Of the book.</param>
    public sealed record Disk(int Entries, int Releases, MemoryJobStore Files, ImmutableArray<RecordHead> Remembered);

    private readonly SigningKey _key;
    private readonly SimulatedChain _decided;
    private readonly SimulatedChain _released;
    private int _announced;
    private HospitalSite _site;
    private HospitalPrivacyOptions? _told;
    private StudyLog? _toldStudyLog;

    public HospitalNode(FaultSimulator world, HospitalId id, SigningKey key) : base(world)
    {
        Id = id;
        _key = key;
        Journal = new Journal(world.Invariants);
        var scenario = world.Scenario;
        Ledger = new SimulatedLedger(world, $"{id}");
        var random = new SeededSource(world.Time.DrawSeed());
        Roster = world.Identity.Roster;
        var security = new SecureAggregationOptions(key, Roster, random) { Newest = () => Roster };
        Store = new SimulatedStore(world);
        Officer = new Officer(world, id);
        _decided = new SimulatedChain(() => Officer.Events.Count);
        _released = new SimulatedChain(() => Releases.Entries.Count);
        _site = new HospitalSite(id, new MadeUpData(id), security, Scenario.Analyse)
        {
            ReleaseRecord = Releases,
            Store = Store,
            SharedHistory = this,
            StoreResult = (job, outcome) => world.Invariants.CheckResult(job, [.. outcome.Result ?? []]),
            Studies = new HospitalStudies(Officer, new StudyReader(Scenario.Analyse), world.Time),
            ReadPrivacy = () => _site!.Privacy!,
            Privacy = new HospitalPrivacyOptions(ChoosePolicy(scenario), Ledger, null, random, world.Time),
        };
        Officer.Add(new StudyEvent.ScopeRecorded(default, PrivacyScope.Identify(Ledger.Ledger), "", ""));
    }

    /// <summary>Whether the agent has heard that its policy is faulty.</summary>
    public bool IsForbidden { get; private set; }

    public Officer Officer { get; }

    /// <summary>The members, by this hospital's file.</summary>
    public Roster Roster { get; set; }

    /// <summary>How many entries of the book the agent has heard of.</summary>
    public int KnownEntries { get; private set; }

    public HospitalId Id { get; }

    public Journal Journal { get; }

    public SimulatedLedger Ledger { get; }

    public MemoryReleases Releases { get; } = new();

    /// <summary>The entries that an old copy of the disk has taken from the release record.</summary>
    public List<ReleaseEntry> LostReleases { get; } = [];

    /// <summary>The other hospitals' heads on this disk.</summary>
    public ImmutableArray<RecordHead> Remembered { get; private set; } = [];

    public SimulatedStore Store { get; }

    // This hospital shares nothing. The checks only watch it fold.
    JobHistory? IJobHistoryCache.Newest => null;

    public SimulatedConnection Connection { get; private set; } = null!;

    /// <summary>The number of programs that train now.</summary>
    public int RunningScripts => Root?.Children.OfType<Trainer>().Count(trainer => trainer.RunsScript) ?? 0;

    public int OpenJobs => Root!.Children.OfType<Trainer>().Count();

    /// <summary>Whether the hospital has signed the job's result, and has not released it.</summary>
    public bool HoldsBack(string job) =>
        Store.Read(job, JobFileKind.Result) is [var bytes] && OutcomeJson.Read<StoredResult>(bytes)?.Hold is not null;

    public override string ToString() => $"{Id}";

    /// <summary>The data officer breaks or repairs the policy file. The agent hears of it before its next message.
    /// </summary>
    public void ChangePolicy(bool isFaulty)
    {
        var fault = new Fault(InputFaults.UnknownKey, "A test.", "", "");
        World.Time.Note($"{this} has a {(isFaulty ? "faulty" : "sound")} policy");
        _site = _site.With(_site.Privacy! with { PolicyFault = isFaulty ? fault : null });
    }

    public Disk CopyDisk() => new(Officer.Events.Count, Releases.Entries.Count, Store.Copy(), Remembered);

    public void PutBack(Disk copy)
    {
        Officer.GoBackTo(copy.Entries);
        LostReleases.AddRange(Releases.Entries.Skip(copy.Releases));
        Releases.Entries.RemoveRange(copy.Releases, Releases.Entries.Count - copy.Releases);
        _decided.Shorten();
        _released.Shorten();
        Store.PutBack(copy.Files);
        Remembered = copy.Remembered;
    }

    /// <summary>Stands for the node's watch of its records.</summary>
    public void AnnounceGrowth()
    {
        var entries = Officer.Events.Count + Releases.Entries.Count;
        if (entries != _announced)
            Root?.Post(new HospitalMachine.RecordsGrown(), null);
        _announced = entries;
    }

    public override object AddNews(object input)
    {
        if (!ReferenceEquals(_toldStudyLog, Officer.Read()))
            input = new HospitalMachine.StudyLogChanged(_toldStudyLog = Officer.Read(), input);
        KnownEntries = Officer.Events.Count;
        if (ReferenceEquals(_told, _site.Privacy))
            return input;
        _told = _site.Privacy;
        IsForbidden = _told!.PolicyFault is not null;
        return new HospitalMachine.PolicyChanged(_told, input);
    }

    JobHistory IJobHistoryCache.Begin(Func<JobHistory> begin)
    {
        var first = begin();
        World.Accomplice.Follow(first);
        return first;
    }

    JobHistory? IJobHistoryCache.Update(JobHistory before, SealedSum sum, Func<ReadOnlyMemory<byte>?> open)
    {
        if (open() is not { } words)
            return null;
        var next = before.Update(sum, words);
        if (next is not null)
            World.Accomplice.Follow(next);

        // The session catches every exception, so the check is a move of its own.
        World.Time.After(TimeSpan.Zero, () => World.Invariants.CheckUpdate(this, before, sum, next));
        return next;
    }

    public override void CarryOut(SimulatedActor actor, Effect effect)
    {
        switch (effect)
        {
            case HospitalMachine.StartExecutor start:
                actor.Adopt(start.Child, new Trainer(this, start.Child.Name, actor));
                break;
            case HospitalMachine.StartAggregationWorker start:
                actor.Adopt(start.Child, new Sessions(this, start.Child.Name, actor));
                break;
            case HospitalMachine.StartInbox start:
                actor.Adopt(start.Child, new Inbox(this, actor));
                break;
            default:
                throw new InvalidOperationException($"The simulated hospital cannot carry out {effect}.");
        }
    }

    protected override SimulatedActor CreateRoot()
    {
        _told = null;
        _toldStudyLog = null;
        return new(this, "agent", parent: null, () => new HospitalMachine(_site), Journal);
    }

    protected override void StartActors()
    {
        if (World.Scenario.PutsBackDisk)
            _site = _site with { RollbackDetector = CreateKeeper() };
        StartRoot();
        var random = new SeededSource(World.Time.DrawSeed());
        Connection = new SimulatedConnection(
            this, () => new ConnectionMachine(Id, _key, () => Roster, random, checkExpiry: () => null));
        Connection.Post(new ConnectionMachine.StartConnection(), null);
    }

    protected override void StopActors()
    {
        Connection.Stop();
        foreach (var hub in World.Cluster.Nodes)
            hub.Lead?.Up[Id].Excuse();
    }

    protected override TimeSpan DrawDowntime() => World.Time.UpTo(World.Time.Choose(1, 1, 15));

    private RollbackDetector CreateKeeper() => new(_site, _decided, _released, Remembered, log: _ => { })
    {
        Save = heads =>
        {
            if (World.Strikes(World.Faults.WriteFailure))
                return false;
            Remembered = heads;
            return true;
        },
    };

    private HospitalPolicy ChoosePolicy(Scenario scenario) => new(
        $"{Id}", [PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed], scenario.Budget,
        PerJob: scenario.Budget, new CompositionRule(null, 0), MadeUpData.PatientsEach, MinimumHospitals: 1,
        MinimumPatients: 0, PrivacyRange.MinNoiseMultiplier, MaximumSamplingRate: 1,
        MaximumRounds: Id == scenario.Hospitals[0] ? Scenario.MaxRounds : 1000, MinimumSurvivors: 3,
        AssumedColluders: 1)
    {
        ReviewsResults = scenario.Reviewers.Contains(Id),
    };

    // The ledger is charged when the work begins. The answer comes later, if the node still lives.
    private sealed class Trainer(HospitalNode hospital, string name, SimulatedActor agent)
        : Mailbox(hospital, name, agent)
    {
        private readonly StepExecutor _trainer = new(hospital._site, _ => { });
        private StepExecutor.RunStep? _task;

        public bool RunsScript => _task is { IsDryRun: false, HasVector: false, Round.Run.Limits.RunsScript: true };

        protected override void Receive(object message, Mailbox? sender)
        {
            if (message is StepExecutor.CloseExecutor)
                Stop();
            if (message is not StepExecutor.RunStep task)
            {
                Finish();
                return;
            }
            _task = task;
            var charges = hospital.Ledger.Charges;
            var result = _trainer.RunAsync(task).AsTask().Result;
            charges = hospital.Ledger.Charges - charges;
            Invariants.Require(charges == 0 || !task.IsDryRun, $"{hospital} paid for a question.");
            if (result is StepExecutor.Computed trained)
                hospital.World.Invariants.CheckUpdate(hospital, task, trained.Update, charges);
            if (result is StepExecutor.Computed && hospital.World.DiesAtWrite())
            {
                hospital.World.Kill(hospital, "after a write of its release record");
                return;
            }

            var longest = result is StepExecutor.Computed { Update: not null }
                ? hospital.World.Scenario.LongestWork(task.Round.Run)
                : 0.1;
            Later(TimeSpan.FromSeconds(longest / 2) + Time.UpTo(longest / 2), () =>
            {
                _task = null;
                // A trainer may notice too late that its round is over.
                var isCancelled = task.CancellationToken.IsCancellationRequested && Time.Chance(0.5);
                Parent!.Post(isCancelled ? new StepExecutor.Cancelled(task) : result, this);
                Finish();
            });
        }
    }

    private sealed class Inbox(HospitalNode hospital, SimulatedActor agent) : Mailbox(hospital, "studies", agent)
    {
        private readonly StudyInbox _inbox = new(hospital._site, _ => { });

        protected override void Receive(object message, Mailbox? sender) => Later(Time.UpTo(0.03), () =>
        {
            if (message is RollbackDetector.Turn turn)
                sender!.Post(hospital._site.RollbackDetector!.Exchange(turn.Shown), this);
            else if (_inbox.Receive((StudyProtocol.IStudyQuestion)message) is { } answer)
                sender!.Post(answer, this);
            Finish();
        });
    }

    private sealed class Sessions(HospitalNode hospital, string name, SimulatedActor agent)
        : Mailbox(hospital, name, agent)
    {
        protected override void Receive(object message, Mailbox? sender) => Later(Time.UpTo(0.03), () =>
        {
            var writes = hospital.Store.Writes;
            var outcome = ((AggregationTask)message).Run();
            if (hospital.Store.Writes > writes && hospital.World.DiesAtWrite())
            {
                hospital.World.Kill(hospital, "after a write of a job's file");
                return;
            }
            Parent!.Post(outcome, this);
            Finish();
        });
    }
}
