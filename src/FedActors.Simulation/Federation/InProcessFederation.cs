using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Akka.Actor;
using FedActors.Client.Faults;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Federation;

/// <summary>
/// A hub and its hospitals in one process, with the actors of real nodes. A made-up researcher proposes a study, and
/// submits the job to the <see cref="JobScheduler"/>. The hospitals' officers have approved both.
/// </summary>
public sealed class InProcessFederation : IAsyncDisposable
{
    private const string MemoryJournal = "akka.persistence.journal.inmem";

    // Masked vectors wait in files if all hospitals' copies of the model together are larger.
    private const int LargeModelBytes = 1 << 19;

    private readonly FederationSetup _setup;
    private readonly IReadOnlyDictionary<HospitalId, IHospitalData> _patients;
    private readonly SimulatedStudy _study;
    private readonly ThrowawayConsortium _consortium;
    private readonly UnmaskedSums? _unmasked;
    private readonly ModelCaches _models = new();
    private readonly TaskCompletionSource<JobEnding> _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ActorSystem _system;
    private readonly Dictionary<HospitalId, IActorRef> _agents;
    private IActorRef _scheduler = ActorRefs.Nobody;

    private InProcessFederation(
        CompiledJob job, IReadOnlyDictionary<HospitalId, IHospitalData> hospitals, FederationSetup setup)
    {
        var context = JobContext.Read(job);
        _setup = setup with { Analyses = EarlierModel.Continue(context, setup.Analyses) };
        _patients = hospitals;
        ImmutableArray<HospitalId> roster = [.. hospitals.Keys.Order()];
        _study = new SimulatedStudy(WithLongDeadlines(context), roster);
        _consortium = ThrowawayConsortium.Of(roster, _study.Researcher);
        var usesMasks = setup.Masks ?? FederationSetup.UsesMasks(roster.Length);
        _unmasked = usesMasks ? null : new UnmaskedSums();

        var reader = new StudyReader(_setup.Analyses);
        var run = reader.ReadJob(_study.Study, _study.Job.Job, "job").Run;
        _system = SimulationSystem.Create(setup.Storage.Hub);
        _agents = roster.ToDictionary(hospital => hospital, hospital => StartHospital(hospital, run, reader));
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
        CancellationToken cancel = default)
    {
        await using var federation = Start(job, hospitals, setup);
        return await federation.RunAsync(_ => { }, cancel);
    }

    /// <summary>Completes when every hospital has started. Only benchmarks need to wait for this.</summary>
    public Task StandAsync(CancellationToken cancel) =>
        Task.WhenAll(_agents.Values.Select(hospital => hospital.Ask<ActorIdentity>(new Identify(null), cancel)));

    /// <summary>Starts the hub, submits the job, and waits until it is done. The job continues from the end of the
    /// journal. Call this once.</summary>
    /// <param name="watch">Receives the coordinator's reports, one at a time. The first is
    /// <see cref="JobProtocol.JobStarted"/>, also if an earlier run has finished the job. It comes again after a failed
    /// attempt.</param>
    /// <exception cref="FaultException">The journal holds another job, or the job cannot continue.</exception>
    public async Task<FinishedJob> RunAsync(Action<JobProtocol.IJobMessage> watch, CancellationToken cancel)
    {
        await using var cancellation = cancel.Register(() => _end.TrySetCanceled(cancel));
        _scheduler = StartHub();
        ImmutableArray<IActorRef> actors = [_scheduler, .. _agents.Values];
        Action<JobProtocol.IJobMessage> collect = CollectGarbage;
        var follower = _system.ActorOf(Props.Create<JobFollower>(actors, watch + collect, _end), "follower");
        _scheduler.Tell(new SchedulerProtocol.Follow(), follower);

        var before = await FindJobAsync();
        await SubmitAsync();
        if (before is { Stage: JobStage.Done })
            return await FetchAsync(before, watch);
        var (ended, finished, rounds) = await _end.Task;
        if (finished is null)
            throw new FaultException(_setup.Privacy.Explain(ended.Fault!));
        return new FinishedJob(finished.Result, finished.State.Weights, rounds) { State = finished.State };
    }

    /// <summary>Also ends the hospitals' programs.</summary>
    public async ValueTask DisposeAsync()
    {
        await _system.Terminate();
        foreach (var patients in _patients.Values)
            await patients.DisposeAsync();
    }

    // Hospitals of one process cannot go away. On a busy machine they may be slow, and must not drop out for that.
    private static JobContext WithLongDeadlines(JobContext job)
    {
        var terms = job.Terms;
        var cohort = terms.Cohort with { Deadline = Lengthen(terms.Cohort.Deadline) };
        return job with { Terms = terms with { Cohort = cohort, PhaseDeadline = Lengthen(terms.PhaseDeadline) } };

        static TimeSpan Lengthen(TimeSpan time) => time > TimeSpan.FromDays(1) ? time : TimeSpan.FromDays(1);
    }

    private IActorRef StartHospital(HospitalId hospital, AnalysisRun run, StudyReader reader)
    {
        var isLarge = run.Model is { IsDecided: true } model && model.Bytes * _patients.Count > LargeModelBytes;
        var spool = isLarge ? _setup.Storage.SpoolOf(hospital) : new MemorySpool();
        var security = _consortium.SecurityOf(hospital, spool);
        var site = new HospitalSite(hospital, _patients[hospital], security, _setup.Analyses)
        {
            Unmasked = _unmasked,
            Privacy = _setup.Privacy.Of(hospital),
            AllowsStart = start => start == run.NameStart(),
        };
        if (_unmasked is null)
        {
            var book = _study.Approve(security.Roster, site.Privacy, TimeProvider.System.GetUtcNow());
            site = site with { Studies = new SiteStudies(book, reader, TimeProvider.System) };
        }
        return _system.ActorOf(HospitalAgent.Props(site, _models, MemoryJournal), $"hospital-{hospital.FileName}");
    }

    private IActorRef StartHub()
    {
        var blobs = _system.ActorOf(BlobStore.Props(_setup.Storage.Hub), "blobs");
        var hospitals = new SimulatedHospitals(_agents, _study, haveBooks: _unmasked is null);
        var hub = new HubServices(hospitals, blobs, _models, TimeProvider.System, _consortium.Hub, CreateAtHub)
        {
            FirstPause = TimeSpan.Zero,
        };
        if (_unmasked is { } sums)
            hub = hub with { CreateAggregator = _ => sums.CreateAggregator() };
        return _system.ActorOf(JobScheduler.Props(hub), SimulationSystem.Scheduler);
    }

    private IAnalysis CreateAtHub(JobContext job)
    {
        var analysis = _setup.Analyses(job);
        if (_setup.Judged is { } patients)
            analysis = new HeldOutEvaluation(analysis, patients);
        return _unmasked is null ? analysis : new UnmaskedAnalysis(analysis);
    }

    // A commit leaves some 30 bytes of garbage for each weight, in large arrays. The collector itself would free them
    // only after several rounds.
    private void CollectGarbage(JobProtocol.IJobMessage report)
    {
        if (report is JobProtocol.RoundReported reported && reported.Record.BytesDown / _agents.Count > LargeModelBytes)
            GC.Collect(2, GCCollectionMode.Forced, blocking: true);
    }

    private async Task SubmitAsync()
    {
        await AskAsync<SchedulerProtocol.Accepted>(new SchedulerProtocol.Propose(_study.Study));
        var submit = new SchedulerProtocol.Submit(_study.Job, "job") { WithWeights = _setup.Start is not null };
        await AskAsync<SchedulerProtocol.Accepted>(submit);
        if (await FindJobAsync() is not { AwaitsWeights: true })
            return;
        var weights = ImmutableCollectionsMarshal.AsArray(_setup.Start!.ToBytes())!;
        await AskAsync<BlobProtocol.Stored>(new SchedulerProtocol.KeepStart(_study.JobName, new MemoryStream(weights)));
        await AskAsync<SchedulerProtocol.Accepted>(new SchedulerProtocol.StartKept(_study.JobName));
    }

    private async Task<ScheduledJob?> FindJobAsync()
    {
        var view = await AskAsync<SchedulerProtocol.View>(new SchedulerProtocol.ViewWanted());
        return view.Jobs.Select(one => one.Job).FirstOrDefault(job => job.Name == _study.JobName);
    }

    private async Task<FinishedJob> FetchAsync(ScheduledJob job, Action<JobProtocol.IJobMessage> watch)
    {
        var question = new SchedulerProtocol.Ask(job.Name, new JobProtocol.RecordsWanted());
        var records = await AskAsync<JobProtocol.JobRecords>(question);
        ImmutableArray<RoundRecord> rounds = [.. records.Committed.Select(UnmaskedAnalysis.AddBytes)];
        watch(new JobProtocol.JobStarted(job.Name, rounds));

        var stored = await AskAsync<BlobProtocol.Found>(new SchedulerProtocol.ResultWanted(job.Name));
        var finished = new FinishedJob(JobResult.Parse(stored.Bytes.AsSpan()), GlobalModel.None, rounds);
        if (job.Model is null)
            return finished;
        var model = await AskAsync<BlobProtocol.Found>(question with { Question = new JobProtocol.ModelWanted() });
        var bytes = ImmutableCollectionsMarshal.AsArray(model.Bytes)!;
        return finished with { Weights = GlobalModel.Unread(bytes, model.Name) };
    }

    // A scheduler that has stopped never answers.
    private async Task<TAnswer> AskAsync<TAnswer>(object question)
    {
        var asking = _scheduler.Ask<object>(question, Timeout.InfiniteTimeSpan);
        if (await Task.WhenAny(asking, _end.Task) != asking)
            await _end.Task;
        return await asking switch
        {
            TAnswer answer => answer,
            SchedulerProtocol.Refused refused => throw Explain(refused),
            _ => throw new FaultException(new Fault(FileFaults.BlobDamaged,
                "The journal cannot keep or give a model or a result.", "state.db",
                "See that the disk has room. If the journal is damaged, start over with --fresh.")),
        };
    }

    // The user has chosen no name of a study. Hers is taken only if the folder holds another run.
    private static FaultException Explain(SchedulerProtocol.Refused refused)
    {
        if (!refused.Faults[0].Number.IsAnyOf(JobFaults.StudyNameTaken, HubFaults.JobNameTaken))
            return new FaultException(refused.Faults);
        return new FaultException(new Fault(ClientFaults.OutputHoldsAnotherJob,
            "The journal holds a run of another job, or with other settings or other patients.", "state.db",
            "Give another --out, or --fresh to start over there. To train a finished model further, use "
                + "job.start-from."));
    }
}
