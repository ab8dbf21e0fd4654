using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Analyses.Trainers;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Records;
using FedActors.Hub.Adding;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;
using FedActors.Simulation.Federation;

namespace FedActors.Simulation.Tests.Rounds;

/// <summary>Five hospitals whose keys, policies and ledgers outlive hubs and jobs. The test submits the jobs.</summary>
[Category("Slow")]
public abstract class PrivateConsortiumTest(string hocon = "") : ActorTest(hocon)
{
    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;
    private readonly ThrowawayConsortium _consortium = ThrowawayConsortium.Of(Cohort);
    private readonly ModelCaches _models = new();
    private IActorRef _coordinator = ActorRefs.Nobody;
    private JobProtocol.StartJob? _start;

    protected static ImmutableArray<HospitalId> Cohort { get; } = [.. Plans.Sites().Select(site => site.Hospital)];

    protected HospitalLines Lines { get; } = new();

    protected Dictionary<HospitalId, IActorRef> Agents { get; } = [];

    protected Dictionary<HospitalId, PrivacyLedgerFile> Ledgers { get; } = [];

    /// <summary>The hospitals and their training patients.</summary>
    protected virtual Plans.SampleSite[] Sites => Plans.Sites();

    [SetUp]
    public void StartHospitals()
    {
        foreach (var hospital in Cohort)
        {
            Ledgers[hospital] = Create(hospital);
            StartHospital(hospital);
        }
    }

    [TearDown]
    public void RemoveFolder()
    {
        foreach (var ledger in Ledgers.Values)
            ledger.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Starts a job on a new hub that knows no earlier job. Replies go to the test actor.</summary>
    protected void Start(SmallJob plan)
    {
        var study = new PaperStudy(_consortium.Hub);
        var blobs = Sys.ActorOf(Props.Create<MemoryBlobs>(new ConcurrentDictionary<Digest, ImmutableArray<byte>>()));
        var hub = new HubServices(Lines, blobs, _models, TimeProvider.System, study.Hub, Plans.OnlyTraining);
        _coordinator = Sys.ActorOf(Coordinator.Props(hub, $"hub-{plan.Terms.Name}"));
        _start = study.Start(plan.Compile(), Plans.OnlyTraining) with { SubmittedAt = DateTimeOffset.UtcNow };
        Continue();
    }

    /// <summary>Starts the last job again, as the scheduler does after a failed attempt.</summary>
    protected void Continue() => _coordinator.Tell(_start, TestActor);

    protected void ExpectStart()
    {
        ExpectMsg<JobProtocol.JobStarted>();
        ExpectMsg<JobProtocol.ModelDecided>();
    }

    protected static SmallJob Plan(
        string job, bool sharesNoise = true, int rounds = 1, Algorithm algorithm = Algorithm.FedAvg)
    {
        var mode = sharesNoise ? PrivacyMode.PatientDistributed : PrivacyMode.PatientLocal;
        return Plans.Small(rounds, attempts: 2, algorithm: algorithm, name: job)
            .WithTraining(training => training with { LocalSteps = 1 })
            .With(new PrivacyPlan(mode, Epsilon: 2, Delta: 1e-5, MinimumSurvivors: 4));
    }

    /// <summary>Where a hospital's noise comes from.</summary>
    protected virtual IRandomSource RandomOf(HospitalId hospital) => SecureRandomSource.Instance;

    /// <param name="random">The source of the hospital's noise.</param>
    protected HospitalSite CreateSite(HospitalId hospital, PrivacyLedgerFile ledger, IRandomSource random)
    {
        var policy = SimulatedPrivacy.PolicyOf(hospital, 12) with { Scope = "ward" };
        var data = Sites.Single(site => site.Hospital == hospital).ToData();
        return new HospitalSite(hospital, data, _consortium.SecurityOf(hospital, new MemorySpool()), Plans.OnlyTraining)
        {
            Privacy = new SitePrivacy(policy, ledger, null, random, TimeProvider.System),
        };
    }

    protected void StartHospital(HospitalId hospital)
    {
        var site = CreateSite(hospital, Ledgers[hospital], RandomOf(hospital));
        Agents[hospital] = Sys.ActorOf(HospitalAgent.Props(site, _models));
        Lines.Attach(hospital, Agents[hospital]);
    }

    protected PrivacyLedgerFile Create(HospitalId hospital) => PrivacyLedgerFile.Create(
        PathOf(hospital), "ward", new CompositionRule(null, 0), isFlushed: false,
        DateTimeOffset.UnixEpoch.AddTicks(Ledgers.Count));

    protected string PathOf(HospitalId hospital) => Path.Combine(_folder, $"{hospital}.ledger");
}
