using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting.Logging;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hub.Adding;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Logs;
using FedActors.Simulation.Faults;
using Microsoft.Extensions.Logging;

namespace FedActors.Simulation;

/// <summary>
/// A hub and its hospitals in one process: the same Coordinator, RoundSupervisor, SecureAggregator and HospitalAgents
/// that a federation of nodes runs.
/// </summary>
public sealed class InProcessFederation : IAsyncDisposable
{
    // For a model with more weights than this, garbage is collected after every commit.
    private const int LargeModel = 1 << 17;

    // A simulation has no heartbeats, so it needs no dedicated threads. These would spin while they wait for work.
    private const string Dispatchers = """
        fedactors.training-dispatcher { type = Dispatcher, executor = thread-pool-executor, throughput = 1 }
        fedactors.masking-dispatcher { type = Dispatcher, executor = thread-pool-executor, throughput = 1 }
        fedactors.aggregation-dispatcher { type = Dispatcher, executor = thread-pool-executor }
        fedactors.storage-dispatcher { type = Dispatcher, executor = thread-pool-executor }
        """;

    private static readonly Lazy<Task> WarmingUp = new(() => Task.Run(TrainOneRoundAsync));

    private readonly ActorSystem _system;
    private readonly IActorRef _coordinator;
    private readonly ImmutableArray<IActorRef> _hospitals;
    private readonly ImmutableArray<IHospitalData> _trainers;
    private readonly string _ledgers;

    private InProcessFederation(
        ActorSystem system, IActorRef coordinator, ImmutableArray<IActorRef> hospitals,
        ImmutableArray<IHospitalData> trainers, string? ledgers) =>
        (_system, _coordinator, _hospitals, _trainers, _ledgers) =
            (system, coordinator, hospitals, trainers, ledgers ?? "");

    /// <inheritdoc cref="Start(JobPlan, IReadOnlyCollection{KeyValuePair{HospitalId, ITrainer}}, SimulationStorage, PatientTable?, SimulatedPrivacy?)"/>
    /// <param name="patients">Each hospital with its training patients, already prepared.</param>
    public static InProcessFederation Start(
        JobPlan plan, IReadOnlyCollection<KeyValuePair<HospitalId, PatientTable>> patients, SimulationStorage storage,
        PatientTable? judged, SimulatedPrivacy? privacy = null) => Start(
            plan, [.. patients.Select(pair => KeyValuePair.Create(pair.Key, (ITrainer)new TabularTrainer(pair.Value)))],
            storage, judged, privacy);

    /// <summary>Starts hospitals that only train, for a job that leaves nothing open.</summary>
    public static InProcessFederation Start(
        JobPlan plan, IReadOnlyCollection<KeyValuePair<HospitalId, ITrainer>> trainers, SimulationStorage storage,
        PatientTable? judged, SimulatedPrivacy? privacy = null) => Start(plan, TrainingRounds.Alone,
            trainers.ToDictionary(pair => pair.Key, IHospitalData (pair) => new TrainerData(pair.Value)),
            storage, judged, privacy);

    /// <summary>Runs a job in memory, from its first round to its result.</summary>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public static async Task<JobProtocol.JobFinished> AnalyseAsync(
        JobPlan plan, AnalysisFactory analyses, IReadOnlyDictionary<HospitalId, IHospitalData> hospitals,
        SimulatedPrivacy? privacy = null, GlobalModel? start = null, CancellationToken cancel = default)
    {
        JobProtocol.JobFinished? finished = null;
        await using var federation = Start(plan, analyses, hospitals, SimulationStorage.InMemory, null, privacy);
        await federation.RunAsync(plan, PlanHash.Of(plan), [.. hospitals.Keys],
            message => finished = message as JobProtocol.JobFinished, cancel, start);
        return finished!;
    }

    /// <summary>Starts the actors. They wait for the job.</summary>
    /// <param name="plan">Sets the model and whether sums are secure.</param>
    /// <param name="trainers">Each hospital with its patients.</param>
    /// <param name="judged">Held-out patients for the evaluation of models; null for no evaluation.</param>
    /// <param name="privacy">The hospitals' policies and ledgers; null for a job without noise.</param>
    public static InProcessFederation Start(
        JobPlan plan, AnalysisFactory analyses, IReadOnlyDictionary<HospitalId, IHospitalData> trainers,
        SimulationStorage storage, PatientTable? judged, SimulatedPrivacy? privacy = null)
    {
        var config = ConfigurationFactory.ParseString(Dispatchers).WithFallback(AkkaLogger.Config)
            .WithFallback(storage.PersistenceConfig()).WithFallback(Reference.Config);
        var logs = LoggerFactory.Create(logging => LogFormatter.AddTo(logging, LogFormat.Text));
        var setup = BootstrapSetup.Create().WithConfig(config).And(new LoggerFactorySetup(logs));
        var system = ActorSystem.Create("fedactors", setup);
        // This writes the last lines of the log.
        system.RegisterOnTermination(logs.Dispose);
        var (hospitals, models) = (new LocalHospitals(), new ModelCaches());
        var agents = ImmutableArray.CreateBuilder<IActorRef>(trainers.Count);
        var consortium = plan.SecureAggregation.Enabled
            ? ThrowawayConsortium.Of([.. trainers.Select(pair => pair.Key)])
            : null;
        var isLarge = (long)plan.UpdateLength * trainers.Count > LargeModel;
        foreach (var (hospital, trainer) in trainers)
        {
            // After a restart, the hospitals have new keys and mask their updates again. So only the size of the masked
            // updates decides where they wait.
            var security = consortium?.SecurityOf(
                hospital, isLarge ? storage.SpoolOf(hospital) : new MemorySpool());
            // With plain sums and no noise, a hospital has nothing to remember. Its journal can stay in memory.
            var journal = security is null ? SimulationStorage.MemoryJournal : storage.HospitalJournal;
            var own = plan.Training.KeepsOwnState ? storage.OwnOf(hospital) : null;
            var site = new HospitalSite(hospital, trainer, security, own)
            {
                Analyses = analyses,
                Privacy = privacy?.Of(hospital),
                AllowsStart = start => start == plan.NameStart(),
            };
            var started = system.ActorOf(HospitalAgent.Props(site, models, journal), $"hospital-{hospital.FileName}");
            hospitals.Attach(hospital, started);
            agents.Add(started);
        }
        var blobs = system.ActorOf(BlobStore.Props(storage.Hub), "blobs");
        var evaluator = judged is null
            ? ActorRefs.Nobody
            : system.ActorOf(ModelEvaluator.Props(judged), "evaluator");
        var hub = new HubServices(hospitals, blobs, models, TimeProvider.System, evaluator, consortium?.Hub)
        {
            Analyses = analyses,
        };
        var coordinator = system.ActorOf(Coordinator.Props(hub), "coordinator");
        return new InProcessFederation(
            system, coordinator, agents.ToImmutable(), [.. trainers.Select(pair => pair.Value)], privacy?.Folder);
    }

    /// <summary>The first round in a process spends half a second loading code. This call trains a made-up round on
    /// another thread, once, so that the caller can read the patients meanwhile.</summary>
    public static void WarmUp() => _ = WarmingUp.Value;

    private static async Task TrainOneRoundAsync()
    {
        var (patients, patience) = (new PatientTable(["x"], [1], [1]), TimeSpan.FromMinutes(1));
        ImmutableArray<HospitalId> roster = [new("a"), new("b"), new("c")];
        var plan = new JobPlan(
            "warm-up", Seed: 1, roster.Length, new ModelPlan(ModelKind.LogisticRegression, patients.FeatureNames),
            new TrainingPlan(Algorithm.FedAvg, Rounds: 1, LocalSteps: 1, LearningRate: 0.1, BatchSize: null, L2: 0),
            new CohortRules(roster.Length, 1, patience, [], 0, 1),
            new SecureAggregationPlan(Enabled: true, RingBits: 32, Range: 8, WeightCap: 4096, patience),
            new PrivacyPlan(PrivacyMode.Off), new EvaluationPlan(1, Metric.Auroc));
        await using var federation = Start(
            plan, [.. roster.Select(one => KeyValuePair.Create(one, patients))], SimulationStorage.InMemory, null);
        await federation.RunAsync(plan, PlanHash.Of(plan), roster, _ => { }, CancellationToken.None);
    }

    /// <summary>Completes when every hospital has started. Only benchmarks need to wait for this.</summary>
    public Task StandAsync(CancellationToken cancel) =>
        Task.WhenAll(_hospitals.Select(hospital => hospital.Ask<ActorIdentity>(new Identify(null), cancel)));

    /// <summary>Trains until every round is committed. Continues from the end of the journal.</summary>
    /// <param name="identity">The hash of the plan and the data. A run can continue only with the same hash.</param>
    /// <param name="watch">Receives the messages about every step, one at a time.</param>
    /// <param name="initial">The initial parameters; null to derive them from the seed.</param>
    /// <exception cref="FaultException">The journal holds another job, or the job cannot continue.</exception>
    public async Task<ImmutableArray<RoundRecord>> RunAsync(
        JobPlan plan, Digest identity, ImmutableArray<HospitalId> roster, Action<JobProtocol.IJobMessage> watch,
        CancellationToken cancel, GlobalModel? initial = null)
    {
        var done = new TaskCompletionSource<ImmutableArray<RoundRecord>>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        await using var _ = cancel.Register(() => done.TrySetCanceled(cancel));
        var start = new JobProtocol.StartJob(plan, identity, roster, initial ?? GlobalModel.None);
        _system.ActorOf(Props.Create<Submitter>(start, _coordinator, _hospitals, _ledgers, watch, done), "submitter");
        return await done.Task;
    }

    /// <summary>Also ends the trainers.</summary>
    public async ValueTask DisposeAsync()
    {
        await _system.Terminate();
        foreach (var trainer in _trainers)
            await trainer.DisposeAsync();
    }

    /// <summary>Starts the job and receives its messages. Parent: the run. Children: none.</summary>
    private sealed class Submitter : ReceiveActor
    {
        private const string FixOfLedgers =
            "This folder keeps the spent privacy budget of the simulated patients, even with --fresh. If too little "
                + "is left, lower the cost of the job. To start with a full budget, remove the folder or give another "
                + "--out.";

        private readonly List<RoundRecord> _records = [];

        public Submitter(
            JobProtocol.StartJob start, IActorRef coordinator, ImmutableArray<IActorRef> hospitals, string ledgers,
            Action<JobProtocol.IJobMessage> watch, TaskCompletionSource<ImmutableArray<RoundRecord>> done)
        {
            Receive<JobProtocol.IJobMessage>(message =>
            {
                watch(message);
                switch (message)
                {
                    case JobProtocol.JobStarted started:
                        _records.AddRange(started.Committed);
                        break;
                    case JobProtocol.RoundReported reported:
                        _records.Add(reported.Record);
                        // A commit leaves some 30 bytes of garbage for each weight, in large arrays. Without this call,
                        // the collector would free them only after several rounds.
                        if (reported.Record.BytesDown / start.Roster.Length > LargeModel * sizeof(float))
                            GC.Collect(2, GCCollectionMode.Forced, blocking: true);
                        break;
                    case JobProtocol.JobFinished:
                        done.TrySetResult([.. _records]);
                        break;
                    case JobProtocol.JobRefused refused:
                        done.TrySetException(new FaultException(new Fault(SimulationFaults.OutputHoldsAnotherJob,
                            refused.Reason, "state.db", "Give another --out, or --fresh to start over there. "
                                + "To train a finished model further, use job.start-from.")));
                        break;
                    case JobProtocol.JobFailed { Fault: var fault }:
                        done.TrySetException(Explain(fault, ledgers));
                        break;
                }
            });
            Receive<Terminated>(stopped =>
                done.TrySetException(new FaultException(new Fault(FileFaults.JournalFailed,
                    $"The {stopped.ActorRef.Path.Name} stopped: its journal cannot be read or written.", "",
                    "See that the folder is writable, has room, and that no other program holds state.db; "
                        + "then run the same command again."))));
            Context.Watch(coordinator);
            foreach (var hospital in hospitals)
                Context.Watch(hospital);
            coordinator.Tell(start);
        }

        private static FaultException Explain(Fault fault, string ledgers)
        {
            if (fault.Number.IsAnyOf(AnalysisFaults.GroupTooSmall, AnalysisFaults.TableTooLarge, PrivacyFaults.CohortBelowPolicy))
                return new FaultException(fault);
            if (fault.Number.IsRefusal())
                return new FaultException(fault with { Where = ledgers, Fix = FixOfLedgers });
            return new FaultException(fault.Number.IsAboutInput() ? ExitCode.BadInput : ExitCode.Failed, fault);
        }
    }
}
