using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Analyses.Trainers;
using FedActors.Core.Faults;
using FedActors.Core.Steps;
using FedActors.Hospital.Agent;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Storage;
using FedActors.Simulation.Federation;

namespace FedActors.Simulation.Tests.Rounds;

/// <summary>Runs whole jobs with five in-process hospitals. The test submits the jobs.</summary>
[Category("Slow")]
public sealed class CoordinatorTests : ActorTest
{
    private static readonly Plans.SampleSite[] Sites = Plans.Sites();
    private static readonly ImmutableArray<HospitalId> Roster = [.. Sites.Select(site => site.Hospital)];

    private readonly LocalHospitals _hospitals = new();
    private readonly ModelCaches _models = new();
    private readonly ThrowawayConsortium _consortium = ThrowawayConsortium.Of(Roster);

    private PaperStudy Study => field ??= new PaperStudy(_consortium.Hub);

    [Test]
    public void A_round_whose_supervisor_fails_is_tried_again()
    {
        AttachHospitals(site => site);
        var failures = 0;
        var hub = Hub(_hospitals) with
        {
            Aggregator = () => failures++ == 0 ? throw new InvalidOperationException("Once.") : null,
        };

        var plan = Plans.Small(rounds: 1, attempts: 2);
        var coordinator = Start(hub, plan);

        ExpectStart();
        var failed = ExpectMsg<JobProtocol.AttemptReported>();
        Assert.That((failed.Id.Attempt, failed.Number), Is.EqualTo((1, OwnFaults.Unexpected)));
        ContinueAfterWaiting(coordinator, Order(plan));
        Assert.That(ExpectMsg<JobProtocol.RoundReported>().Record.Id.Attempt, Is.EqualTo(2));
        ExpectMsg<JobProtocol.JobFinished>();
    }

    [Test]
    public void A_job_whose_training_failed_everywhere_goes_on_when_it_is_submitted_again()
    {
        var isBroken = true;
        AttachHospitals(site => site with
        {
            Data = new TrainerData(new WatchedTrainer(site.FindTrainer(), task => isBroken ? throw new IOException() : task)),
        });
        var plan = Plans.Small(rounds: 1);
        var coordinator = Start(Hub(_hospitals), plan);
        ExpectStart();
        Assert.That(ExpectMsg<JobProtocol.JobFailed>().Fault.Number, Is.EqualTo(JobFaults.NotFinite));

        isBroken = false;
        coordinator.Tell(Order(plan), TestActor);

        ExpectStart();
        Assert.That(ExpectMsg<JobProtocol.RoundReported>().Record.Id.Attempt, Is.EqualTo(2));
        ExpectMsg<JobProtocol.JobFinished>();
    }

    [Test]
    public void An_unexpected_coordinator_failure_is_reported_to_the_requester()
    {
        var coordinator = Start(Hub(new Silent()), Plans.Small());
        ExpectStart();

        coordinator.Tell(new SupervisionProtocol.RoundEnded(
            FirstRound(1), Residues: [], Digest.Of([]), Survivors: default, [], DateTimeOffset.UnixEpoch, 0));

        Assert.That(ExpectMsg<JobProtocol.JobFailed>().Fault.Number, Is.EqualTo(OwnFaults.Unexpected));
        // The coordinator also replies if it fails before it has stored the requester.
        coordinator.Tell(Order(Plans.Small()) with { Weights = null! }, TestActor);
        Assert.That(ExpectMsg<JobProtocol.JobFailed>().Fault.Number, Is.EqualTo(OwnFaults.Unexpected));
    }

    [Test]
    public void No_round_opens_without_a_hospital_of_the_study_if_one_hospital_needs_all()
    {
        var hospitals = new Silent { Away = [Roster[2]] };
        var answers = Roster.ToImmutableDictionary(hospital => hospital, hospital =>
            new StudyProtocol.Answer(default, Verdict.Approved) { NeedsAll = hospital == Roster[0] });
        var coordinator = Sys.ActorOf(Coordinator.Props(Hub(hospitals), "job"));

        coordinator.Tell(Order(Plans.Small()) with { Consent = new Consent(Roster, answers) }, TestActor);

        FishForMessage<JobProtocol.JobWaits>(_ => true);
        Assert.That(hospitals.Told, Is.Empty);
    }

    [Test]
    public async Task Attempts_at_a_round_are_limited_also_when_the_hub_restarts_until_the_job_is_submitted_again()
    {
        var (hospitals, submitted) = (new Silent(), DateTimeOffset.UtcNow);
        var hub = Hub(hospitals);
        var start = Order(Plans.Small(attempts: 2)) with { SubmittedAt = submitted };
        var coordinator = Sys.ActorOf(Coordinator.Props(hub, "job"));
        coordinator.Tell(start, TestActor);
        ExpectStart();
        FailAttempt(coordinator, 1);
        ExpectMsg<JobProtocol.AttemptReported>();
        ExpectMsg<JobProtocol.JobWaits>();
        await coordinator.GracefulStop(TimeSpan.FromSeconds(10));

        coordinator = Sys.ActorOf(Coordinator.Props(hub, "job"));
        coordinator.Tell(start, TestActor);
        ExpectStart();
        FailAttempt(coordinator, 2);
        ExpectMsg<JobProtocol.AttemptReported>();
        Assert.That(ExpectMsg<JobProtocol.JobFailed>().Fault.Fix, Does.Contain("submit the same job file again"));

        var again = start with { SubmittedAt = DateTimeOffset.UtcNow };
        coordinator.Tell(again, TestActor);
        ExpectStart();
        FailAttempt(coordinator, 3);
        ExpectMsg<JobProtocol.AttemptReported>();
        ContinueAfterWaiting(coordinator, again);
        AwaitCondition(() => hospitals.Asked(4).Length > 0, TimeSpan.FromSeconds(10), TimeSpan.FromMilliseconds(10));
    }

    [Test]
    public void A_job_goes_on_with_the_hospitals_that_are_members_when_its_next_round_begins()
    {
        var hospitals = new Silent();
        var plan = Plans.Small(attempts: 2);
        var coordinator = Start(Hub(hospitals), plan);
        ExpectStart();
        AwaitCondition(() => hospitals.Asked(1).Length == Roster.Length, TimeSpan.FromSeconds(10),
            TimeSpan.FromMilliseconds(10));

        ImmutableArray<HospitalId> members = Roster.RemoveAt(0);
        hospitals.Members = members;
        FailAttempt(coordinator, 1);
        ExpectMsg<JobProtocol.AttemptReported>();
        ExpectMsg<JobProtocol.JobWaits>();
        coordinator.Tell(Order(plan) with { Roster = members }, TestActor);

        ExpectStart();
        AwaitCondition(() => hospitals.Asked(2).Length == members.Length, TimeSpan.FromSeconds(10),
            TimeSpan.FromMilliseconds(10));
        Assert.That(hospitals.Asked(2), Is.EqualTo(members));
    }

    // The round's deadlines are a minute and more.
    [TestCase(typeof(RoundProtocol.RoundOffered))]
    [TestCase(typeof(SecureAggregationProtocol.RoundOpen))]
    [TestCase(typeof(SecureAggregationProtocol.Inbox))]
    [TestCase(typeof(SecureAggregationProtocol.Survivors))]
    public void A_secure_round_ends_before_its_deadline_without_a_hospital_that_is_lost_at(Type question)
    {
        AttachHospitals(site => site);

        Start(Hub(new Losing(_hospitals, Roster[3], question)),
            Plans.Small(rounds: 1, attempts: 1));

        ExpectStart();
        ExpectMsg<JobProtocol.RoundReported>(TimeSpan.FromSeconds(30));
    }

    [Test]
    public void No_attempt_begins_while_too_few_hospitals_are_there()
    {
        var hospitals = new Silent { Away = [.. Roster[1..]] };

        Start(Hub(hospitals), Plans.Small(attempts: 1));

        ExpectStart();
        Assert.That(ExpectMsg<JobProtocol.JobWaits>().Reason, Does.Contain($"{Roster[1]} (away)"));
        Assert.That(hospitals.Told, Is.Empty);
    }

    [Test]
    public async Task A_job_keeps_its_two_newest_models_until_it_is_done_and_then_only_the_last()
    {
        AttachHospitals(site => site);
        var folder = Directory.CreateTempSubdirectory("fedactors-");
        var database = SqliteDatabase.Open(Path.Combine(folder.FullName, "state.db"));
        var hub = Hub(_hospitals) with { Blobs = Sys.ActorOf(BlobStore.Props(database)) };

        var stopping = Study.Start(Plans.Small(rounds: 6).Compile(), job => new StoppedAnalysis(Plans.OnlyTraining(job), 4));
        var coordinator = Sys.ActorOf(Coordinator.Props(hub, "job"));
        coordinator.Tell(stopping, TestActor);
        var models = Reported(4);
        ExpectMsg<JobProtocol.JobFailed>();
        AssertKept(2);

        await coordinator.GracefulStop(TimeSpan.FromSeconds(10));
        coordinator = Start(hub, Plans.Small(rounds: 6));
        models.AddRange(Reported(2));
        ExpectMsg<JobProtocol.JobFinished>();
        AssertKept(1);
        coordinator.Tell(new JobProtocol.ModelWanted(), TestActor);
        Assert.That(ExpectMsg<BlobProtocol.Found>().Name, Is.EqualTo(models[^1]));

        await hub.Blobs.GracefulStop(TimeSpan.FromSeconds(10));
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        folder.Delete(recursive: true);

        List<Digest> Reported(int rounds)
        {
            ExpectStart();
            return [.. Enumerable.Range(0, rounds).Select(_ => ExpectMsg<JobProtocol.RoundReported>().Record.Model)];
        }

        void AssertKept(int count)
        {
            foreach (var model in models)
                hub.Blobs.Tell(new BlobProtocol.Get(model), TestActor);
            Assert.That(models.Select(_ => ExpectMsg<object>() is BlobProtocol.Found),
                Is.EqualTo(models.Select((_, round) => round >= models.Count - count)));
        }
    }

    private static RoundId FirstRound(int attempt) => new($"{OpenStudy.Usual}.small", 1, attempt);

    private static void FailAttempt(IActorRef coordinator, int attempt) =>
        coordinator.Tell(new SupervisionProtocol.RoundFailed(FirstRound(attempt), HubFaults.TooFewHospitals, "Few.", []));

    private void AttachHospitals(Func<HospitalSite, HospitalSite> change)
    {
        foreach (var sample in Sites)
        {
            var security = _consortium.SecurityOf(sample.Hospital, new MemorySpool());
            var site = new HospitalSite(sample.Hospital, sample.ToData(), security, Plans.OnlyTraining);
            _hospitals.Attach(site.Hospital, Sys.ActorOf(HospitalAgent.Props(change(site), _models)));
        }
    }

    private IActorRef Start(HubServices hub, SmallJob plan)
    {
        var coordinator = Sys.ActorOf(Coordinator.Props(hub, "job"));
        coordinator.Tell(Order(plan), TestActor);
        return coordinator;
    }

    private void ExpectStart()
    {
        ExpectMsg<JobProtocol.JobStarted>();
        ExpectMsg<JobProtocol.ModelDecided>();
    }

    // As the scheduler does after a failed attempt.
    private void ContinueAfterWaiting(IActorRef coordinator, JobProtocol.StartJob start)
    {
        ExpectMsg<JobProtocol.JobWaits>();
        coordinator.Tell(start, TestActor);
        ExpectStart();
    }

    private JobProtocol.StartJob Order(SmallJob plan) => Study.Start(plan.Compile(), Plans.OnlyTraining);

    private HubServices Hub(IHospitalDirectory hospitals) => new(
        hospitals, Sys.ActorOf(Props.Create<MemoryBlobs>(new ConcurrentDictionary<Digest, ImmutableArray<byte>>())),
        _models, TimeProvider.System, Study.Hub, Plans.OnlyTraining);

    /// <summary>Disconnects one hospital when it is sent a message of the given type.</summary>
    private sealed class Losing(IHospitalDirectory others, HospitalId lost, Type question) : IHospitalDirectory
    {
        private volatile bool _isLost;

        public ImmutableArray<HospitalId> Members => others.Members;

        public bool IsGone(HospitalId hospital) => hospital == lost && _isLost;

        public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
        {
            _isLost |= hospital == lost && message.GetType() == question;
            return IsGone(hospital) || others.TryTell(hospital, message, sender);
        }
    }

    private sealed class Silent : IHospitalDirectory
    {
        public ConcurrentQueue<(HospitalId Hospital, IWireMessage Message)> Told { get; } = new();

        public ImmutableArray<HospitalId> Members { get; set; } = Roster;

        public ImmutableHashSet<HospitalId> Away { get; init; } = [];

        public string? ExplainAbsence(HospitalId hospital) => Away.Contains(hospital) ? "away" : null;

        public HospitalId[] Asked(int attempt) => [.. Told
            .Where(told => told.Message is RoundProtocol.RoundOffered offer && offer.Id.Attempt == attempt)
            .Select(told => told.Hospital).Order()];

        public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
        {
            Told.Enqueue((hospital, message));
            return true;
        }
    }
}
