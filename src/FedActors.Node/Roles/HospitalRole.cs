using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Akka.Pattern;
using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Core.Studies;
using FedActors.Data;
using FedActors.Data.Queries;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Hospital.Sessions;
using FedActors.Hospital.Setup;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;
using FedActors.Runtime.Actors;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Logs;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Monitoring;
using FedActors.Runtime.Storage;
using FedActors.Runtime.Transport;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Roles;

/// <summary>A hospital's node: its patients, policy, ledger, agent and connection to the hub.</summary>
internal sealed class HospitalRole : IRole
{
    private readonly NodePlan _plan;
    private readonly HospitalPlan _hospital;
    private readonly MemberIdentity _identity;
    private readonly TimeProvider _clock;
    private readonly HospitalPatients _patients;
    private readonly HospitalPolicy? _firstPolicy;
    // The trainers share the actors' log, so that their lines stay in order.
    private ILoggingAdapter _log = NoLogger.Instance;
    private PolicyWatch? _policy;
    private ReadingWatch? _readings;
    private IActorRef _agent = ActorRefs.Nobody;
    private IHubClient? _hub;
    private JobPreparation? _preparation;
    private MembershipClient? _membership;

    /// <exception cref="FaultException">The patients, the policy or the storage cannot be used.</exception>
    /// <exception cref="OperationCanceledException">The node was stopped while it read the patients.</exception>
    public HospitalRole(
        NodePlan plan, MemberIdentity identity, DataFolder folder, TrainerFactory trainers, TimeProvider clock,
        IHostApplicationLifetime lifetime)
    {
        _plan = plan;
        Contact = new HubContact(plan.Data);
        Started = plan.AsHospital();
        _hospital = Started.Settings;
        _identity = identity;
        _clock = clock;
        // The query can take minutes and writes nothing. So a node that must stop does not wait for it.
        var query = Task.Run(
            () => HospitalPatients.Load(Started, trainers, log: text => _log.Warning("{Text}", text)));
        _patients = query.WaitAsync(lifetime.ApplicationStopping).GetAwaiter().GetResult();
        if (_hospital.Privacy is { } files)
            _firstPolicy = PolicyFile.Read(files.Policy);
        folder.Claim();
        Database = StateDatabase.Open(plan.Storage, plan.Data);
        Book = new StudyBookFile(plan.Data);
        Releases = new ReleaseFile(plan.Data, clock);
        ClockWatch = new ClockWatch(plan.Data, clock);
    }

    /// <summary>The node file as it was at the start.</summary>
    public HospitalNode Started { get; }

    public StateDatabase Database { get; }

    public StudyBookFile Book { get; }

    public ReleaseFile Releases { get; }

    /// <summary>Null before the actors have started.</summary>
    public RecordKeeper? Keeper { get; private set; }

    public ClockWatch ClockWatch { get; }

    /// <summary>The hospital's policy as it is now, and its ledger. Null if it has none.</summary>
    public SitePrivacy? Privacy => _policy?.Read();

    /// <summary>What the check of each dataset found at the node's start.</summary>
    public ImmutableArray<CheckedDataset> Datasets => _patients.Loaded.Datasets;

    /// <summary>Whether the hub answers.</summary>
    public HubContact Contact { get; }

    private HospitalId Id => new(_identity.Name);

    public void Configure(AkkaConfigurationBuilder akka)
    {
        akka.AddHocon(AkkaLogger.QuotaConfig, HoconAddMode.Prepend);
        akka.AddHocon(Database.PersistenceConfig().WithFallback(HospitalJournal.Config), HoconAddMode.Prepend);
        if (_hospital.Cluster is { } cluster)
            HubCluster.Join(akka, cluster, _identity, hospitalsAt: null, _clock);
    }

    public Task StartAsync(ActorSystem system)
    {
        _log = system.Log;
        _log.Info("{Patients}", _patients.Remember(_plan.Data));
        foreach (var note in _patients.Loaded.Notes)
            _log.Warning("{Note}", note);
        foreach (var dataset in _patients.Loaded.Datasets)
        {
            foreach (var fault in dataset.Faults)
                _log.Error("New studies cannot use dataset {Dataset}: {Fault}", dataset.Name, fault);
        }
        if (Book.Read().Damage is { } damage)
            _log.Error("{Fault}", damage);
        if (_hospital.Privacy is { } files)
            _policy = new PolicyWatch(files.Policy, OpenLedger(_firstPolicy!, files.Ledger), _log);
        if (Book.Read().FindUnreconciled(Privacy?.Ledger?.Ledger.ReconciledAt ?? -1) is { } unreconciled)
            _log.Error("{Fault}", unreconciled);
        if (Book.Read().FindOldCopy(_clock.GetUtcNow()) is { } oldCopy)
            _log.Error("{Fault}", oldCopy);
        var addresses = _hospital.ChooseHubs(_identity.Members.List.Hubs);
        var https = new HubClient(_identity, addresses, _hospital.Proxy, _clock, _hospital.Cluster is not null);
        _preparation = new JobPreparation(this, https, _clock, _log);
        _preparation.Start();
        _agent = StartAgent(system);
        var connection = Connect(system, _agent, https);
        system.ActorOf(MembersWatch.Props(_identity, connection), "members");
        return Task.CompletedTask;
    }

    /// <summary>A new version or a restore has ended an approval at this hospital.</summary>
    public event Action? StudyEnded;

    /// <summary>Gives the witnesses the newest head of the records.</summary>
    public void Announce() => _agent.Tell(new HospitalMachine.RecordsGrown());

    public async ValueTask DisposeAsync()
    {
        _readings?.Close();
        if (_preparation is not null)
            await _preparation.DisposeAsync();
        _hub?.Dispose();
        _membership?.Dispose();
        await _patients.Loaded.Data.DisposeAsync();
        Privacy?.Ledger?.Dispose();
    }

    private IActorRef StartAgent(ActorSystem system)
    {
        var security = new SiteSecurity(_identity.SiteKey, _identity.Roster, SecureRandomSource.Instance)
        {
            Newest = () => _identity.Roster,
        };
        var store = new JobFolder(Path.Combine(_plan.Data, JobFolder.Name));
        _readings = new ReadingWatch(Book, store, _clock, line => MachineHost.Write(_log, line));
        _readings.Start();
        var site = new HospitalSite(Id, _patients.Loaded.Data, security, _plan.Analyses.Create)
        {
            Privacy = Privacy,
            ReadPrivacy = _policy is null ? null : _policy.Read,
            Studies = new SiteStudies(Book, new StudyReader(_plan.Analyses.Create), _clock)
            {
                ListDatasets = ListDatasets,
                Trial = new TrialReader(_plan.Analyses, ThreadClock.Limit),
                OnEnded = () => StudyEnded?.Invoke(),
                OnAsked = _preparation!.OnAsked,
                FindObstacle = _preparation.FindObstacle,
            },
            ReadFile = new FileStore(_plan.Data).Read,
            Store = store,
            Readings = _readings,
            Updates = _hospital.Limits,
            ProgramsAtOnce = _hospital.ProgramsAtOnce,
            Releases = OpenReleases(),
            KeepResult = KeepResult,
        };
        ReportUnfinishedJobs(site, store);
        Keeper = CreateKeeper(site);
        site = site with { Keeper = Keeper };
        // The agent stops if its journal is full or unavailable. It is then restarted, and recovers from the journal.
        var restarts = Backoff.OnStop(
            HospitalAgent.Props(site), MainActors.HospitalAgent, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1),
            randomFactor: 0.2, maxNrOfRetries: -1);
        return system.ActorOf(BackoffSupervisor.Props(restarts), "hospital");
    }

    private RecordKeeper CreateKeeper(HospitalSite site)
    {
        var others = new WitnessFile(_plan.Data, text => _log.Warning("{Trouble}", text));
        return new RecordKeeper(site, Book, Releases, others.Read(), line => MachineHost.Write(_log, line))
        {
            Save = others.TryWrite,
            OnWitnessed = entries => Book.Witnessed.TryWrite(entries),
        };
    }

    private IActorRef Connect(ActorSystem system, IActorRef agent, HubClient https)
    {
        var cluster = _hospital.Cluster;
        _hub = cluster is null ? https : new ClusterHubClient(https, system, () => Join(system, cluster));
        _membership = new MembershipClient(_identity, _hospital.Proxy, _clock);
        var settings = new HubConnection.ConnectionSettings(
            Id, _identity.SiteKey, () => _identity.Roster, _hub, SecureRandomSource.Instance, _clock)
        {
            Contact = Contact,
            HearTime = ClockWatch.Compare,
            FetchMembers = stop => FetchMembersAsync(https.Leader.ListNodes(), stop),
            CheckExpiry = () => _identity.Members.CheckExpiry(_clock.GetUtcNow()),
        };
        return system.ActorOf(HubConnection.Props(settings, agent), "connection");
    }

    private static void Join(ActorSystem system, ClusterPlan cluster)
    {
        system.ActorOf(JoinDeadline.Props(cluster.StableAfter), "join");
        HubCluster.Of(system)!.JoinSeedNodes(cluster.Nodes.Select(HubCluster.AddressOf));
    }

    // The node may have been updated since these jobs began. A job keeps its keys until its last result.
    private void ReportUnfinishedJobs(HospitalSite site, JobFolder store)
    {
        var book = Book.Read();
        var judge = new StudyJudge(site.Studies!.Reader, book, site.GatherFacts());
        var jobs = book.Studies.SelectMany(study => study.Jobs);
        foreach (var job in jobs.Where(job => File.Exists(store.NameFile(job.Name, KeptFile.Keys))))
        {
            if (judge.Judge(job.Hash) is { Verdict: not Verdict.Approved } answer)
                _log.Warning("Job {Job} is unfinished, and this hospital does not go on with it: {Reason}",
                    job.Name, answer);
            else
                _log.Info("Job {Job} is unfinished, and can go on with FedActors {Version} at this hospital",
                    job.Name, SoftwareVersion.Text);
        }
    }

    private void KeepResult(string job, JobOutcome outcome)
    {
        try
        {
            new KeptResults(_plan.Data).Keep(job, outcome);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log.Warning("This hospital cannot keep its copy of the result of job {Job}: {Reason}", job, e.Message);
        }
    }

    // The node starts anyway. It declines each round until the record can be written again.
    private ReleaseFile OpenReleases()
    {
        try
        {
            Releases.Check();
        }
        catch (FaultException e)
        {
            _log.Error("Nothing can leave this hospital: {Fault}", e.Faults[0]);
        }
        return Releases;
    }

    // Only one node of the hub may have the new file so far.
    private async Task FetchMembersAsync(ImmutableArray<HostPort> nodes, CancellationToken stop)
    {
        var known = _identity.Roster.Version;
        for (var first = 0; first < nodes.Length && _identity.Roster.Version == known; first++)
            await _membership!.RefreshAsync(_identity, nodes[first..], stop);
    }

    // If the ledger cannot be opened, the hospital declines each job with noise. Jobs without noise are not affected.
    private SitePrivacy OpenLedger(HospitalPolicy policy, string path)
    {
        var ledger = PrivacyLedgerFile.Open(path, policy.Scope, isFlushed: true, out var refusal);
        if (refusal is not null)
            _log.Error("Every job with noise is declined: {Refusal} {Fix} The ledger is {Ledger}",
                refusal, refusal.Fix, path);
        if (ledger is not null)
            NoteLedger(ledger.Ledger, path);
        // Each snapshot says whether its dataset has this column.
        return new SitePrivacy(
            policy, ledger, refusal, SecureRandomSource.Instance, _clock, PatientSource.PatientColumn);
    }

    // Only a hospital's first ledger needs no decision.
    private void NoteLedger(PrivacyLedger ledger, string path)
    {
        var first = new StudyEvent.ScopeRecorded(_clock.GetUtcNow(), PrivacyScope.Identify(ledger), "", "");
        try
        {
            Book.Write(book => book.Scope is null ? first : null);
            if (Book.Read().Scope?.Scope.FindChange(ledger) is { } change)
                _log.Error("{Fault}", change);
            // A reconciliation needs a stopped node, and knows no node file. It reaches the log through the book.
            foreach (var entry in ledger.ReconciledAt < 0 ? [] : new LedgerCare(path).ListReconciliations())
                Book.Write(book => book.Reconciliations.Contains(entry.Record) ? null : entry);
        }
        catch (FaultException e)
        {
            _log.Error("{Fault}", e.Faults[0]);
        }
    }

    // A new dataset needs no restart. Only the hospital's own log says why a file cannot be read.
    private ImmutableArray<OfferedDataset> ListDatasets()
    {
        var offered = ImmutableArray.CreateBuilder<OfferedDataset>();
        foreach (var dataset in TryRead(() => Started.ReadAgain().Settings)?.Datasets ?? _hospital.Datasets)
        {
            if (TryRead(dataset.ReadDictionary) is { } dictionary)
                offered.Add(new OfferedDataset(dataset.Name, dictionary.Entries));
        }
        return offered.ToImmutable();
    }

    private T? TryRead<T>(Func<T?> read) where T : class
    {
        try
        {
            return read();
        }
        catch (FaultException e)
        {
            _log.Warning("The list of datasets may be incomplete: {Fault}", e.Faults[0]);
            return null;
        }
    }
}
