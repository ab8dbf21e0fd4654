using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Settings;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Federation;
using FedActors.TestKit.Tables;

namespace FedActors.Faults.Tests.Rounds;

/// <summary>Five hospitals whose keys, policies and ledgers outlive hubs and jobs. The test submits the jobs.</summary>
[Category("Slow")]
public abstract class PrivateConsortiumTest(string hocon = "") : ActorTest(hocon)
{
    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;
    private readonly EphemeralKeys _keys = EphemeralKeys.Create(Participants);
    private readonly Dictionary<HospitalId, MemoryJobStore> _stores = Participants.ToDictionary(
        one => one, _ => new MemoryJobStore());
    private JobAuthorization? _authorization;

    protected static ImmutableArray<HospitalId> Participants { get; } =
        [.. TestPlans.Sites().Select(site => site.Hospital)];

    protected HospitalLines Lines { get; } = new();

    protected Dictionary<HospitalId, IActorRef> Agents { get; } = [];

    protected Dictionary<HospitalId, PrivacyLedgerFile> Ledgers { get; } = [];

    /// <summary>Everything that the test's actor got during the last job.</summary>
    protected List<object> Told { get; } = [];

    /// <summary>The hospitals and their training patients.</summary>
    protected virtual TestPlans.SampleSite[] Sites => TestPlans.Sites();

    [SetUp]
    public void StartHospitals()
    {
        foreach (var hospital in Participants)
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

    /// <summary>Restarts the hospitals, and runs a job on a new hub that knows no earlier job.</summary>
    protected List<CommittedSum> Run(SmallJob plan)
    {
        var study = new PaperStudy(_keys.Hub);
        _authorization = study.Allow(plan);
        foreach (var hospital in Participants)
        {
            StopHospital(hospital);
            StartHospital(hospital);
        }
        var blobs = Sys.ActorOf(Props.Create<MemoryBlobs>(new ConcurrentDictionary<Digest, ImmutableArray<byte>>()));
        var hub = new HubServices(Lines, blobs, TimeProvider.System, new HubContext(Lines, study.Hub));
        var coordinator = Sys.ActorOf(Coordinator.Props(hub, $"hub-{plan.Terms.Name}"));
        var start = PaperStudy.Start(_authorization);
        Told.Clear();
        while (Told.LastOrDefault() is not (JobProtocol.JobFinished or JobProtocol.JobFailed))
        {
            if (Told.LastOrDefault() is null or JobProtocol.JobWaits)
                coordinator.Tell(start, TestActor);
            Told.Add(ExpectMsg<object>(TimeSpan.FromMinutes(2)));
        }
        Assert.That(Told[^1], Is.InstanceOf<JobProtocol.JobFinished>());
        return [.. Told.OfType<JobProtocol.RoundReported>().Select(round => round.Record)];
    }

    /// <summary>The weights that the first hospital has signed for the last job.</summary>
    protected Digest ReadModel() =>
        Digest.Of(_stores[Participants[0]].Read(_authorization!.Terms.FullName, JobFileKind.Model)![0]);

    protected void StopHospital(HospitalId hospital) => Agents[hospital].GracefulStop(TimeSpan.FromMinutes(1)).Wait();

    protected static SmallJob Plan(
        string job, bool sharesNoise = true, int rounds = 1, Algorithm algorithm = Algorithm.FedAvg)
    {
        var mode = sharesNoise ? PrivacyMode.PatientDistributed : PrivacyMode.PatientLocal;
        return TestPlans.Small(rounds, attempts: 2, algorithm: algorithm, name: job)
            .WithTraining(training => training with { LocalSteps = 1 })
            .With(new PrivacyPlan(mode, Epsilon: 2, Delta: 1e-5, MinimumSurvivors: 4));
    }

    /// <summary>Where a hospital's noise comes from.</summary>
    protected virtual IRandomSource RandomOf(HospitalId hospital) => SecureRandomSource.Instance;

    /// <param name="random">The source of the hospital's noise.</param>
    protected HospitalSite CreateSite(HospitalId hospital, PrivacyLedgerFile ledger, IRandomSource random)
    {
        var policy = SimulatedPrivacy.CreatePolicy(hospital, 12) with { Scope = "ward" };
        var data = Sites.Single(site => site.Hospital == hospital).ToData();
        return new HospitalSite(hospital, data, _keys.GetSecureAggregationOptions(hospital), TestPlans.OnlyTraining)
        {
            Privacy = new HospitalPrivacyOptions(policy, ledger, null, random, TimeProvider.System),
            FixedAuthorization = _authorization,
            Store = _stores[hospital],
        };
    }

    protected void StartHospital(HospitalId hospital)
    {
        var site = CreateSite(hospital, Ledgers[hospital], RandomOf(hospital));
        Agents[hospital] = Sys.ActorOf(HospitalAgent.Props(site));
        Lines.Attach(hospital, Agents[hospital]);
    }

    protected PrivacyLedgerFile Create(HospitalId hospital) => PrivacyLedgerFile.Create(
        PathOf(hospital), "ward", new CompositionRule(null, 0), isFlushed: false,
        DateTimeOffset.UnixEpoch.AddTicks(Ledgers.Count));

    protected string PathOf(HospitalId hospital) => Path.Combine(_folder, $"{hospital}.ledger");
}
