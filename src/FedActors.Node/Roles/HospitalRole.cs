using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Akka.Pattern;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Results;
using FedActors.Core.Studies;
using FedActors.Datasets;
using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Actors;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;
using FedActors.Runners.Patients;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Roles;

/// <summary>A hospital's node: its patients, policy, ledger, agent and connection to the hub.</summary>
internal sealed class HospitalRole : INodeRole
{
    private readonly NodeOptions _options;
    private readonly HospitalOptions _hospital;
    private readonly MemberIdentity _identity;
    private readonly TimeProvider _clock;
    private readonly HospitalPatients _patients;
    private readonly HospitalPolicy? _initialPolicy;
    private readonly ReadinessCheck _checkReadiness;
    // Scripts and runners share the actors' log, so that their lines stay in order.
    private ILoggingAdapter _log = NoLogger.Instance;
    private PolicyWatcher? _policy;
    private IncidentRecorder? _incidentRecorder;
    private IActorRef _agent = ActorRefs.Nobody;
    private IHubClient? _hub;
    private JobPreparation? _preparation;
    private MembershipClient? _membership;

    /// <exception cref="FaultException">The patients, the policy or the storage cannot be used.</exception>
    /// <exception cref="OperationCanceledException">The node was stopped while it read the patients.</exception>
    public HospitalRole(
        NodeOptions options, MemberIdentity identity, DataFolder folder, DatasetLoader loadDatasets, TimeProvider clock,
        IHostApplicationLifetime lifetime, ReadinessCheck checkReadiness)
    {
        _checkReadiness = checkReadiness;
        _options = options;
        Connectivity = new HubConnectivity(options.Data);
        Started = options.AsHospital();
        _hospital = Started.Settings;
        _identity = identity;
        _clock = clock;
        // The query can take minutes and writes nothing. So a node that must stop does not wait for it.
        var query = Task.Run(
            () => HospitalPatients.Load(Started, loadDatasets, log: text => _log.Warning("{Text}", text)));
        _patients = query.WaitAsync(lifetime.ApplicationStopping).GetAwaiter().GetResult();
        if (_hospital.Privacy is { } files)
            _initialPolicy = PolicyFile.Read(files.Policy);
        folder.Claim();
        Database = StateDatabase.Open(options.Storage, options.Data);
        StudyLog = new StudyLogFile(options.Data);
        Releases = new ReleaseFile(options.Data, clock);
        ClockWatch = new ClockMonitor(options.Data, clock);
        OptOuts = new OptOutFile(Started);
    }

    /// <summary>The node file as it was at the start.</summary>
    public HospitalNode Started { get; }

    public StateDatabase Database { get; }

    public StudyLogFile StudyLog { get; }

    public ReleaseFile Releases { get; }

    /// <summary>Null before the actors have started.</summary>
    public RollbackDetector? RollbackDetector { get; private set; }

    public ClockMonitor ClockWatch { get; }

    public OptOutFile OptOuts { get; }

    /// <summary>The hospital's policy as it is now, and its ledger. Null if it has none.</summary>
    public HospitalPrivacyOptions? Privacy => _policy?.Read();

    /// <summary>What the check of each dataset found at the node's start.</summary>
    public ImmutableArray<CheckedDataset> Datasets => _patients.Loaded.Datasets;

    /// <summary>Whether the hub answers.</summary>
    public HubConnectivity Connectivity { get; }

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
        LogDatasetStatus();
        if (StudyLog.Read().Damage is { } damage)
            _log.Error("{Fault}", damage);
        if (_hospital.Privacy is { } files)
            _policy = new PolicyWatcher(files.Policy, OpenLedger(_initialPolicy!, files.Ledger), _log);
        if (StudyLog.Read().FindReconciliationFault(Privacy?.Ledger?.Ledger.ReconciledAt ?? -1) is { } unreconciled)
            _log.Error("{Fault}", unreconciled);
        if (StudyLog.Read().FindRollbackFault(_clock.GetUtcNow()) is { } oldCopy)
            _log.Error("{Fault}", oldCopy);
        var addresses = _hospital.ChooseHubs(_identity.Members.List.Hubs);
        var https = new HubClient(_identity, addresses, _hospital.Proxy, _clock, _hospital.Cluster is not null);
        _preparation = new JobPreparation(this, https, _clock, _log);
        _preparation.Start();
        _agent = StartAgent(system);
        var connection = Connect(system, _agent, https);
        system.ActorOf(MembersFileWatcher.Props(_identity, connection), "members");
        if (_hospital.Cluster is not null)
            system.ActorOf(NodeMonitor.Props(_checkReadiness), HubCluster.MonitorName);
        return Task.CompletedTask;
    }

    /// <summary>A new version or a restore has ended an approval at this hospital.</summary>
    public event Action? StudyEnded;

    /// <summary>Gives the witnesses the newest head of the records.</summary>
    public void AnnounceRecordHeads() => _agent.Tell(new HospitalMachine.RecordsGrown());

    public async ValueTask DisposeAsync()
    {
        _incidentRecorder?.Close();
        if (_preparation is not null)
            await _preparation.DisposeAsync();
        _hub?.Dispose();
        _membership?.Dispose();
        await _patients.Loaded.Data.DisposeAsync();
        Privacy?.Ledger?.Dispose();
    }

    private void LogDatasetStatus()
    {
        _log.Info("{Patients}", _patients.SaveStartRecord(_options.Data));
        foreach (var note in _patients.Loaded.Notes)
            _log.Warning("{Note}", note);
        foreach (var dataset in _patients.Loaded.Datasets)
        {
            foreach (var fault in dataset.Faults)
                _log.Error("New studies cannot use dataset {Dataset}: {Fault}", dataset.Name, fault);
        }
    }

    private IActorRef StartAgent(ActorSystem system)
    {
        var security = new SecureAggregationOptions(_identity.SiteKey, _identity.Roster, SecureRandomSource.Instance)
        {
            Newest = () => _identity.Roster,
        };
        var store = new JobFolder(Path.Combine(_options.Data, JobFolder.Name));
        _incidentRecorder = new IncidentRecorder(StudyLog, store, _clock, line => MachineHost.Write(_log, line));
        _incidentRecorder.Start();
        var customAnalyses = new CustomAnalysisFolder(_options.Data);
        customAnalyses.Rewrite(_options.Analyses, StudyLog.Read().Studies.SelectMany(study => study.ListAllJobs()));
        var site = new HospitalSite(Id, _patients.Loaded.Data, security, _options.Analyses.Create)
        {
            Privacy = Privacy,
            ReadPrivacy = _policy is null ? null : _policy.Read,
            Studies = new HospitalStudies(StudyLog, new StudyReader(_options.Analyses.Create), _clock)
            {
                ListDatasets = ListDatasets,
                HashOptOuts = OptOuts.ReadHash,
                LacksPatientIds = LacksPatientIds,
                Trial = new RequestCostCheck(_options.Analyses, ThreadClock.Limit),
                OnAdmitted = jobs => customAnalyses.AddPlans(_options.Analyses, jobs),
                OnEnded = () => StudyEnded?.Invoke(),
                OnAsked = OnAsked,
                FindObstacle = _preparation!.FindObstacle,
            },
            ReadFile = new FileStore(_options.Data).Read,
            Store = store,
            Incidents = _incidentRecorder,
            Updates = _hospital.Limits,
            ProgramsAtOnce = _hospital.ProgramsAtOnce,
            ReleaseRecord = OpenReleases(),
            StoreResult = KeepResult,
        };
        ReportUnfinishedJobs(site, store);
        RollbackDetector = CreateRollbackDetector(site);
        site = site with { RollbackDetector = RollbackDetector };
        // The agent stops if its journal is full or unavailable. It is then restarted, and recovers from the journal.
        var restarts = Backoff.OnStop(
            HospitalAgent.Props(site), ActorNames.HospitalAgent, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1),
            randomFactor: 0.2, maxNrOfRetries: -1);
        return system.ActorOf(BackoffSupervisor.Props(restarts), "hospital");
    }

    private void OnAsked(ImmutableArray<Digest> requests)
    {
        _preparation!.OnAsked(requests);
        new EndedJobsFile(_options.Data).Update(StudyLog.Read(), requests);
    }

    private RollbackDetector CreateRollbackDetector(HospitalSite site)
    {
        var witnessFile = new WitnessFile(_options.Data, text => _log.Warning("{Trouble}", text));
        return new RollbackDetector(site, StudyLog, Releases, witnessFile.Read(), line => MachineHost.Write(_log, line))
        {
            Save = witnessFile.TryWrite,
            OnWitnessed = entries => StudyLog.Witnessed.TryWrite(entries),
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
            Connectivity = Connectivity,
            ReportTime = ClockWatch.Compare,
            FetchMembers = cancellationToken => FetchMembersAsync(https.Leader.ListNodes(), cancellationToken),
            CheckExpiry = () => _identity.Members.CheckExpiry(_clock.GetUtcNow()),
        };
        return system.ActorOf(HubConnection.Props(settings, agent), "connection");
    }

    private static void Join(ActorSystem system, HubClusterOptions cluster)
    {
        system.ActorOf(JoinDeadline.Props(cluster.StableAfter), "join");
        system.ActorOf(SplitBrainResolver.Props(cluster.StableAfter), "resolver");
        HubCluster.Of(system)!.JoinSeedNodes(cluster.Nodes.Select(HubCluster.GetAddress));
    }

    // The node may have been updated since these jobs began. A job keeps its keys until its last result.
    private void ReportUnfinishedJobs(HospitalSite site, JobFolder store)
    {
        var studyLog = StudyLog.Read();
        var authorizer = new JobAuthorizer(site.Studies!.Reader, studyLog, site.GatherFacts());
        var jobs = studyLog.Studies.SelectMany(study => study.Jobs);
        foreach (var job in jobs.Where(job => File.Exists(store.NameFile(job.Name, JobFileKind.Keys))))
        {
            if (authorizer.Evaluate(job.Hash) is { Verdict: not Verdict.Approved } answer)
                _log.Warning("Job {Job} is unfinished, and this hospital will not continue it: {Reason}",
                    job.Name, answer);
            else if (authorizer.CreateAuthorization(job).Revision is { } revision)
                _log.Info("Job {Job} is unfinished, and this hospital now has revision {Revision} of its analysis",
                    job.Name, revision);
            else
                _log.Info("Job {Job} is unfinished, and can continue with FedActors {Version} at this hospital",
                    job.Name, SoftwareVersion.Text);
        }
    }

    private void KeepResult(string job, JobOutcome outcome)
    {
        try
        {
            new ResultStore(_options.Data).Save(job, outcome);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log.Warning("This hospital could not save its copy of the result of job {Job}: {Reason}", job, e.Message);
        }
    }

    // The node starts anyway. It declines each round until the record can be written again.
    private ReleaseFile OpenReleases()
    {
        try
        {
            Releases.RequireWritable();
        }
        catch (FaultException e)
        {
            _log.Error("Nothing can leave this hospital: {Fault}", e.Faults[0]);
        }
        return Releases;
    }

    // Only one node of the hub may have the new file so far.
    private async Task FetchMembersAsync(ImmutableArray<HostPort> nodes, CancellationToken cancellationToken)
    {
        var knownVersion = _identity.Roster.Version;
        for (var first = 0; first < nodes.Length && _identity.Roster.Version == knownVersion; first++)
            await _membership!.RefreshAsync(_identity, nodes[first..], cancellationToken);
    }

    // If the ledger cannot be opened, the hospital declines each job with differential privacy. Jobs without noise are
    // not affected.
    private HospitalPrivacyOptions OpenLedger(HospitalPolicy policy, string path)
    {
        var ledger = PrivacyLedgerFile.Open(path, policy.Scope, isFlushed: true, out var refusal);
        if (refusal is not null)
            _log.Error("Every job with differential privacy will be declined: {Refusal} {Fix} The ledger is {Ledger}",
                refusal, refusal.Fix, path);
        if (ledger is not null)
            RecordLedgerInStudyLog(ledger.Ledger, path);
        // Each snapshot says whether its dataset has this column.
        return new HospitalPrivacyOptions(
            policy, ledger, refusal, SecureRandomSource.Instance, _clock, PatientSource.PatientColumn);
    }

    // Records the scope of the hospital's first ledger automatically. A later change of scope needs an officer's
    // decision.
    private void RecordLedgerInStudyLog(PrivacyLedger ledger, string path)
    {
        var first = new StudyEvent.ScopeRecorded(_clock.GetUtcNow(), PrivacyScope.Identify(ledger), "", "");
        try
        {
            StudyLog.Write(studyLog => studyLog.Scope is null ? first : null);
            if (StudyLog.Read().Scope?.Scope.FindChange(ledger) is { } change)
                _log.Error("{Fault}", change);
            // Copy reconciliations to the study log. The command that makes them runs while the node is stopped, and
            // has no access to the node file.
            foreach (var entry in ledger.ReconciledAt < 0 ? [] : new LedgerMaintenance(path).ListReconciliations())
                StudyLog.Write(log => log.Reconciliations.Contains(entry.Record) ? null : entry);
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
        foreach (var dataset in ReadDatasets().Where(dataset => !IsStillUnidentified(dataset)))
        {
            if (TryRead(dataset.ReadDictionary) is not { } dictionary)
                continue;
            var stored = StudyLog.Read().GetProfile(dataset.Name).Released;
            var profile = stored is null ? null : stored with { Hospital = _identity.Name };
            offered.Add(new OfferedDataset(dataset.Name, dictionary.Entries) { Profile = profile });
        }
        return offered.ToImmutable();
    }

    private ImmutableArray<DatasetOptions> ReadDatasets() =>
        TryRead(() => Started.ReadAgain().Settings)?.Datasets ?? _hospital.Datasets;

    // This depends only on the query's columns, so the list of datasets says nothing about a patient.
    private bool IsStillUnidentified(DatasetOptions dataset) =>
        !dataset.Source.HasOneRowPerPatient && FailedAtStart(dataset, DataFaults.PatientsUnidentified);

    // A declaration counts for nothing if the rows contradict it.
    private bool LacksPatientIds(StudyEntry study) => UnidentifiedSnapshot.Find(Started, study,
        () => ReadDatasets().Where(dataset => !FailedAtStart(dataset, DataFaults.PatientIdRepeats))) is not null;

    private bool FailedAtStart(DatasetOptions dataset, FaultNumber number) =>
        _hospital.Datasets.Any(first => first.Name == dataset.Name && first.Source.Query == dataset.Source.Query)
        && Datasets.Any(check => check.Name == dataset.Name && check.Faults.Any(fault => fault.Number == number));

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
