using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Akka.Actor;
using FedActors.Client.Faults;
using FedActors.Client.Verification;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Site;
using FedActors.Hub.Blobs;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Federation;

/// <summary>Runs a hub and its hospitals in one process, with the same actors as real nodes. A simulated researcher
/// proposes a study, and submits the job to the <see cref="JobScheduler"/>. Both are pre-approved at every
/// hospital.</summary>
internal sealed class InProcessFederation : IAsyncDisposable
{
    private const string MemoryJournal = "akka.persistence.journal.inmem";

    // Above this size, a collection is forced after each round. Otherwise several rounds of garbage would accumulate.
    private const int LargeSumBytes = 1 << 21;

    private readonly FederationSetup _setup;
    private readonly IReadOnlyDictionary<HospitalId, IHospitalData> _patients;
    private readonly StudyReader _reader;
    private readonly SimulatedStudy _study;
    private readonly EphemeralKeys _keys;
    private readonly bool _usesMasks;
    private readonly SharedJobHistory _sharedHistory;
    private readonly TaskCompletionSource<SchedulerEvent.JobEnded> _jobEnded =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ActorSystem _system;
    private readonly ConcurrentDictionary<HospitalId, IActorRef> _agents = [];
    private readonly SimulatedHospitals _hospitals;
    private IActorRef _jobFollower = ActorRefs.Nobody;
    private IActorRef _scheduler = ActorRefs.Nobody;
    private int _restarts;

    private InProcessFederation(
        CompiledJob job, IReadOnlyDictionary<HospitalId, IHospitalData> hospitals, FederationSetup setup)
    {
        var context = JobContext.Read(job);
        _setup = setup with { Analyses = WarmStartModel.Continue(context, setup.Analyses) };
        _patients = hospitals;
        ImmutableArray<HospitalId> roster = [.. hospitals.Keys.Order()];
        _reader = new StudyReader(_setup.Analyses);
        _study = new SimulatedStudy(WithLongDeadlines(context), roster, _reader);
        _keys = EphemeralKeys.Create(roster, _study.Researcher);
        _usesMasks = setup.Masks ?? FederationSetup.UsesMasks(roster.Length);
        _sharedHistory =
            new SharedJobHistory(_study.JobName, setup.Storage.Hospitals, history => _jobFollower.Tell(history));
        _hospitals = new SimulatedHospitals(_agents, _study, haveStudyLogs: _usesMasks, setup.Outages, Restart);
        _system = SimulationSystem.Create(setup.Storage.Hub);
        foreach (var hospital in roster)
            _agents[hospital] = StartHospital(hospital, $"hospital-{hospital.FileName}");
    }

    /// <summary>Starts the hospitals. They wait for <see cref="RunAsync"/>.</summary>
    /// <param name="job">Outside any study. It needs no dataset. If it starts from an earlier job, its
    /// <see cref="CompiledJob.Start"/> names that model.</param>
    /// <param name="hospitals">The patients of each hospital. The federation disposes them.</param>
    /// <exception cref="FaultException">The job has faults.</exception>
    public static InProcessFederation Start(
        CompiledJob job, IReadOnlyDictionary<HospitalId, IHospitalData> hospitals, FederationSetup? setup = null) =>
        new(job, hospitals, setup ?? new FederationSetup());

    /// <summary>Runs a job from its submission to its result.</summary>
    /// <inheritdoc cref="Start" path="/param"/>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public static async Task<FinishedJob> AnalyseAsync(
        CompiledJob job, IReadOnlyDictionary<HospitalId, IHospitalData> hospitals, FederationSetup? setup = null,
        CancellationToken cancellationToken = default)
    {
        await using var federation = Start(job, hospitals, setup);
        return await federation.RunAsync(_ => { }, cancellationToken);
    }

    /// <summary>Completes when every hospital has started. Only benchmarks need to wait for this.</summary>
    public Task WaitUntilStartedAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(
            _agents.Values.Select(hospital => hospital.Ask<ActorIdentity>(new Identify(null), cancellationToken)));

    /// <summary>Starts the hub, submits the job, and waits until it is done. The job continues from the end of the
    /// journal. Call this once.</summary>
    /// <param name="onProgress">Receives the progress events, one at a time.</param>
    /// <exception cref="FaultException">The journal holds another job, or the job cannot continue.</exception>
    public async Task<FinishedJob> RunAsync(Action<FederationProgress> onProgress, CancellationToken cancellationToken)
    {
        await using var cancellation = cancellationToken.Register(() => _jobEnded.TrySetCanceled(cancellationToken));
        Action<FederationProgress> collect = CollectGarbage;
        _jobFollower = _system.ActorOf(Props.Create<JobFollower>(onProgress + collect, _jobEnded), "follower");
        _scheduler = StartHub();
        _jobFollower.Tell(new JobFollower.WatchAll([_scheduler, .. _agents.Values]));
        _scheduler.Tell(new SchedulerProtocol.Follow(), _jobFollower);

        var wasDone = await FindJobAsync() is { Stage: JobStage.Done };
        await SubmitAsync();
        var fault = wasDone ? null : (await _jobEnded.Task).Fault;
        var request = new SchedulerProtocol.Ask(_study.JobName, new JobProtocol.RecordsRequested());
        var records = await AskAsync<JobProtocol.JobRecords>(request);
        if (fault is not null && fault.Number != SumFaults.EndedBySum)
            throw new FaultException(_setup.Privacy.Explain(DecryptFault(fault, records.Progress)));

        var finished = await DecryptResultAsync(records);

        // If the journal already held the result, no hospital has processed an aggregate or reported a start.
        if (_sharedHistory.Newest is null)
            onProgress(new FederationProgress.Started(finished.Rounds));
        return finished with { State = _sharedHistory.Newest?.State };
    }

    /// <summary>Also ends the hospitals' programs.</summary>
    public async ValueTask DisposeAsync()
    {
        await _system.Terminate();
        foreach (var patients in _patients.Values)
            await patients.DisposeAsync();
    }

    // On a busy machine, the hospitals of one process may be slow. They must not drop out for that.
    private static JobContext WithLongDeadlines(JobContext job)
    {
        var terms = job.Terms;
        var participation = terms.Participation with { Deadline = AtLeastOneDay(terms.Participation.Deadline) };
        terms = terms with { Participation = participation, PhaseDeadline = AtLeastOneDay(terms.PhaseDeadline) };
        return job with { Terms = terms };

        static TimeSpan AtLeastOneDay(TimeSpan time) => time > TimeSpan.FromDays(1) ? time : TimeSpan.FromDays(1);
    }

    private IActorRef StartHospital(HospitalId hospital, string actorName)
    {
        var security = _keys.GetSecureAggregationOptions(hospital);
        var site = new HospitalSite(hospital, _patients[hospital], security, CreateAnalysis)
        {
            Store = _setup.Storage.Hospitals,
            SharedHistory = _sharedHistory,
            Privacy = _setup.Privacy.FindOptions(hospital),
            ReadFile = (_, _) => ImmutableCollectionsMarshal.AsArray(_setup.Start?.ToBytes() ?? default),
            // People simulate a job to try their code out. So its first failure ends the run.
            OnFailed = fault => _jobEnded.TrySetException(new FaultException(fault)),
        };
        if (_usesMasks)
        {
            var studyLog =
                _study.CreateApprovedStudyLog(hospital, security.Roster, site.Privacy, TimeProvider.System.GetUtcNow());
            var studies = new HospitalStudies(studyLog, _reader, TimeProvider.System);
            site = site with { Studies = studies, ReleaseRecord = _hospitals };
        }
        else
        {
            var authorization = new JobAuthorization(_study.Study, _study.SignedJob, Snapshot: default);
            site = site with { FixedAuthorization = authorization };
        }
        var props = HospitalAgent.Props(site, MemoryJournal, _usesMasks ? null : () => new NoProtection());
        return _system.ActorOf(props, actorName);
    }

    private void Restart(HospitalId hospital)
    {
        var crashed = _agents[hospital];
        var restarted = StartHospital(hospital, $"restart-{Interlocked.Increment(ref _restarts)}");
        _jobFollower.Tell(new JobFollower.Replaced(crashed, restarted));
        _system.Stop(crashed);
        _agents[hospital] = restarted;
    }

    private IActorRef StartHub()
    {
        var blobs = _system.ActorOf(BlobStore.Props(_setup.Storage.Hub), "blobs");
        var context = new HubContext(_hospitals, _keys.Hub)
        {
            FirstPause = TimeSpan.Zero,
            KeptSumBytes = 0,
            HospitalsUseMasks = _usesMasks,
            HospitalsMayReturn = false,
        };
        var hub = new HubServices(_hospitals, blobs, TimeProvider.System, context);
        return _system.ActorOf(JobScheduler.Props(hub), SimulationSystem.Scheduler);
    }

    private IAnalysis CreateAnalysis(JobContext job)
    {
        var analysis = _setup.Analyses(job);
        if (_setup.GetTestSet is { } patients)
            analysis = new HeldOutEvaluation(analysis, patients);
        return _usesMasks ? analysis : new UnmaskedAnalysis(analysis);
    }

    private void CollectGarbage(FederationProgress progress)
    {
        if (progress is FederationProgress.RoundEnded ended && ended.Round.BytesDown / _patients.Count > LargeSumBytes)
            GC.Collect(2, GCCollectionMode.Forced, blocking: true);
    }

    private async Task SubmitAsync()
    {
        await AskAsync<SchedulerProtocol.CommandAccepted>(new SchedulerProtocol.Propose(_study.Study));
        await AskAsync<SchedulerProtocol.CommandAccepted>(new SchedulerProtocol.Submit(_study.SignedJob, "job"));
    }

    private async Task<ScheduledJob?> FindJobAsync()
    {
        var view = await AskAsync<SchedulerProtocol.View>(new SchedulerProtocol.ViewRequested());
        return view.Jobs.Select(jobView => jobView.Scheduled).FirstOrDefault(job => job.Name == _study.JobName);
    }

    private Fault DecryptFault(Fault fault, ImmutableArray<EncryptedProgress> progress)
    {
        using var reader = SimulatedStudy.CreateReaderKey();
        var inbox = new ProgressInbox(_study.SignedJob.Hash);
        inbox.Open(progress, reader, _keys.Hub.Roster);
        return inbox.Reveal(fault);
    }

    // Decrypts the result as the researcher would. No signature is verified, because the result never left this
    // process.
    private async Task<FinishedJob> DecryptResultAsync(JobProtocol.JobRecords records)
    {
        var released = records.Result!;
        var content = await LoadAsync(released.Result.Content);
        using var reader = SimulatedStudy.CreateReaderKey();
        released = released with { Result = released.Result with { Content = content } };
        var decrypted = released.Open(_study.Researcher.Key.Hash, reader)!.Value;
        using var key = decrypted.Key;
        var outcome = JobOutcome.Parse(decrypted.Outcome)!;
        if (outcome.Fault is { } fault)
            throw new FaultException(fault);

        var weights = _sharedHistory.Newest?.State.Weights ?? GlobalModel.None;
        if (_sharedHistory.Newest is null
            && ResultPart.Model.Decrypt(key, (await LoadAsync(released.Model)).Bytes) is { } bytes)
            weights = GlobalModel.WithUnknownLayout(bytes, Digest.Of(bytes));
        var rounds = outcome.Rounds.Zip(records.Committed, (round, committed) => round.Complete(committed));
        return new FinishedJob(JobResult.Parse(outcome.Result), weights, [.. rounds]);
    }

    private async Task<Payload> LoadAsync(Payload payload)
    {
        if (payload.IsInMemory)
            return payload;
        var blob = await AskAsync<BlobProtocol.Found>(new SchedulerProtocol.BlobRequested(payload.FileHash!.Value));
        return Payload.Of(ByteString.Wrap(blob.Bytes.AsMemory()));
    }

    // A scheduler that has stopped never answers.
    private async Task<TAnswer> AskAsync<TAnswer>(object request)
    {
        var pendingReply = _scheduler.Ask<object>(request, Timeout.InfiniteTimeSpan);
        if (await Task.WhenAny(pendingReply, _jobEnded.Task) != pendingReply)
            await _jobEnded.Task;
        return await pendingReply switch
        {
            TAnswer answer => answer,
            SchedulerProtocol.CommandRefused refused => throw CreateRefusalFault(refused),
            _ => throw new FaultException(new Fault(FileFaults.BlobDamaged,
                "The journal could not store or retrieve a model or a result.", "state.db",
                "Check that the disk has free space. If the journal is damaged, start over with --fresh.")),
        };
    }

    // The study's name is fixed in a simulation. So a name conflict means that the output folder holds another run.
    private static FaultException CreateRefusalFault(SchedulerProtocol.CommandRefused refused)
    {
        if (!refused.Faults[0].Number.IsAnyOf(JobFaults.StudyNameTaken, HubFaults.JobNameTaken))
            return new FaultException(refused.Faults);
        return new FaultException(new Fault(ClientFaults.OutputHoldsAnotherJob,
            "The journal contains a run of a different job, or one with different settings or patients.", "state.db",
            "Specify a different folder with --out, or add --fresh to start over. To train a finished model further, "
                + "use job.start-from."));
    }
}
