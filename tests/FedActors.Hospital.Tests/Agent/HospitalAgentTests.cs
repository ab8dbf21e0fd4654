using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Akka.TestKit;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Records;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Tests.Agent;

/// <summary>One hospital with its workers. The test plays the hub, and sees each update before it would be masked.
/// </summary>
public sealed class HospitalAgentTests : ActorTest
{
    private static readonly SmallJob Plan = Plans.Small();
    private static readonly GlobalModel Zeros = GlobalModel.Of(new double[5]);

    private readonly MadeUpStudy _study = new(MadeUpStudy.NameHospitals(3));
    private readonly ModelCaches _models = new();
    private readonly SeenUpdates _updates = new();

    private RoundProtocol.RoundOffered Offer => field ??= _study.Offer(Plan, _models);

    [TearDown]
    public void ForgetKeys() => _study.Dispose();

    // A hospital that restarts can get the offer of a job that has failed, and right after it that of the next job.
    [Test]
    public void Offers_of_two_jobs_that_arrive_together_do_not_keep_the_trainer_preparing_forever()
    {
        var slow = new SlowTrainer(CreateTrainer(), isSlowToPrepare: true);
        var agent = Start(CreateSite(slow));

        agent.Tell(Offer, TestActor);
        agent.Tell(_study.Offer(Plan.Named("next"), _models), TestActor);
        slow.MayGoOn.SetResult();

        FishForMessage<RoundProtocol.UpdateReady>(ready => ready.Id.Job == "next");
    }

    [Test]
    public async Task A_worker_that_an_exception_restarted_prepares_again_for_the_next_round()
    {
        var agent = Start(CreateSite());
        agent.Tell(Offer, TestActor);
        ExpectUpdate();

        var worker = Sys.ActorSelection(agent.Path / "trainer-1");
        worker.Tell(new JobTrainer.Train(Offer with { Model = default }, Round: null!, default), agent);
        await worker.ResolveOne(TimeSpan.FromMinutes(1));
        agent.Tell(new RoundProtocol.RoundClosed(Offer.Id, null), TestActor);
        agent.Tell(Offer with { Id = Offer.Id with { Attempt = 2 } }, TestActor);

        ExpectUpdate();
    }

    // With shared noise, the update for many invented hospitals would have almost no noise.
    [Test]
    public async Task An_update_for_other_hospitals_does_not_answer_a_second_offer_of_the_same_round()
    {
        Start(CreateSite() with { Hospital = Offer.Cohort[1] }).Tell(Offer, TestActor);
        var right = ExpectUpdate();
        var slow = new SlowTrainer(CreateTrainer(), isSlowToPrepare: false);
        var agent = Start(CreateSite(slow));
        var invented = Enumerable.Range(0, 100).Select(k => new HospitalId($"x{k:00}"));

        agent.Tell(Offer with { Cohort = [.. Offer.Cohort, .. invented] }, TestActor);
        await slow.Trains.Task.WaitAsync(TimeSpan.FromMinutes(1));
        agent.Tell(new RoundProtocol.RoundClosed(Offer.Id, null), TestActor);
        agent.Tell(Offer, TestActor);
        slow.MayGoOn.SetResult();

        Assert.That(ExpectUpdate(), Is.EqualTo(right));
    }

    // Otherwise a hub could make all hospitals but one send zeros. Two honest jobs can also start from the same zeros.
    [Test]
    public void A_model_is_read_as_the_offer_says_and_not_as_an_earlier_offer_said()
    {
        var agent = Start(CreateSite());
        agent.Tell(Offer, TestActor);
        var right = ExpectUpdate();

        _models.Open("small").Add(GlobalModel.Of([1]));
        _models.Open("small").Add(GlobalModel.FromBytes(Zeros.ToBytes().AsSpan(), Zeros.Length, ElementType.Float32));
        agent.Tell(Offer with { Id = Offer.Id with { Attempt = 2 } }, TestActor);

        Assert.That(ExpectUpdate(), Is.EqualTo(right));
    }

    [Test]
    public void A_faulty_job_is_declined_before_the_trainer_sees_it()
    {
        var agent = Start(CreateSite(new SlowTrainer(CreateTrainer(), isSlowToPrepare: true)));
        var faulty = Plan.WithTraining(training => training with { L2 = -1 });

        agent.Tell(Offer with { Job = faulty.Compile() }, TestActor);

        Assert.That(ExpectMsg<RoundProtocol.Declined>().Detail, Does.Contain("l2 is out of range"));
    }

    [Test]
    public void The_same_offer_by_a_restarted_hub_is_answered_without_a_second_update()
    {
        var agent = Start(CreateSite());
        agent.Tell(Offer, TestActor);
        ExpectUpdate();

        var restarted = CreateTestProbe();
        agent.Tell(Offer, restarted);

        restarted.ExpectMsg<RoundProtocol.UpdateReady>();
        Assert.That(_updates.All, Has.Count.EqualTo(1));
    }

    // A hostile hub might send these offers. An ordinary hospital must answer each one in the same way as a hospital
    // with a single patient whose values are enormous.
    [Test]
    public void No_answer_to_an_offer_depends_on_the_patients()
    {
        var small = Plan.WithEvaluation(test => test with { Every = 1, Metric = "log-loss", ByHospitals = true });
        var wild = new PatientTable(["x0", "x1", "x2", "x3"], [1e300, -1e300, 1e-300, 1e300], [1]);
        IActorRef[] agents = [Start(CreateSite()), Start(CreateSite(new TabularTrainer(wild)))];
        int[] caps = [1, 2, 56, 57, 4096];
        double[] rates = [1e-9, 1, 1e6];
        double[] weights = [0, 1, 1e6, 1e9, 1e10, 1e200, double.MaxValue];
        SmallJob[] shapes =
        [
            .. caps.Select(cap => small.WithSums(sums => sums with { WeightCap = cap })),
            .. rates.Select(rate => small.WithTraining(training => training with { LearningRate = rate, LocalSteps = 30 })),
            small.WithTraining(training => training with { L2 = 1e300 }),
            small.WithSums(sums => sums with { Range = 1e-6 }),
            small.WithModel(model => model with { Kind = ModelKind.Mlp, Hidden = [3] }),
        ];
        var kinds = new HashSet<string>();

        foreach (var (number, (shape, weight)) in shapes.SelectMany(_ => weights, ValueTuple.Create).Index())
        {
            var name = $"job{number}";
            var length = shape.Train.Model.Kind == ModelKind.Mlp ? 19 : 5;
            var model = GlobalModel.Of([.. Enumerable.Repeat(weight, length)]);
            _models.Open(name).Add(model);
            var offer = Offer with { Id = new(name, 1, 1), Job = shape.Named(name).Compile(), Model = model.Hash };

            var answers = agents.Select(agent => Describe(agent, offer)).ToList();

            Assert.That(answers[1], Is.EqualTo(answers[0]), $"weights of {weight}, {offer.Job.Settings}");
            kinds.Add(answers[0].Split(' ')[0]);
        }
        Assert.That(kinds, Has.Count.GreaterThan(1), "some offers are trained, some are not");
    }

    [Test]
    public void The_log_has_one_line_for_a_job_and_its_answer_and_one_for_each_trained_round()
    {
        var log = Listen();
        var agent = Start(CreateSite());
        var other = _study.Offer(Plan.Named("other"), _models);

        foreach (var attempt in (int[])[11, 12])
        {
            agent.Tell(other with { Id = other.Id with { Attempt = attempt } }, TestActor);
            ExpectMsg<RoundProtocol.Declined>();
        }
        foreach (var round in (int[])[1, 2])
        {
            agent.Tell(Offer with { Id = Offer.Id with { Round = round } }, TestActor);
            ExpectUpdate();
        }

        Assert.That(log.ReceiveN(6).Select(line => $"{((Info)line).Message}"), Is.EqualTo((string[])
        [
            "Job other is offered to h1: fedavg, noise: off",
            "h1 declines job other, from other#1.11 on: FA-6042: This is attempt 11 at the round. "
                + "With cohort.attempts = 1, this hospital takes part in at most 10.",
            "Job small is offered to h1: fedavg, noise: off",
            "h1 takes part in job small",
            "h1 trained small#1",
            "h1 trained small#2",
        ]));
    }

    [Test]
    public void The_log_tells_each_charge_and_what_is_left()
    {
        var log = Listen();
        var plan = Plan.With(new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 2, Delta: 1e-5));
        var ledger = PrivacyLedgerFile.InMemory("ward", new CompositionRule(null, 0), DateTimeOffset.UnixEpoch);
        var privacy = new SitePrivacy(MadeUpHub.Lenient, ledger, null, SecureRandomSource.Instance, TimeProvider.System);

        Start(CreateSite() with { Privacy = privacy }).Tell(_study.Offer(plan, _models), TestActor);

        ExpectUpdate();
        Assert.That(log.ReceiveN(3).Select(line => $"{((Info)line).Message}").Last(), Is.EqualTo(
            "h1 charged small#1 to its privacy ledger. 3 of 4 rounds of this job are left. All jobs together have "
                + "spent epsilon 2 of 10"));
    }

    private static TabularTrainer CreateTrainer() => new(Plans.Patients(57, 4, seed: 5));

    private HospitalSite CreateSite(ITrainer? trainer = null) =>
        _study.CreateSite(new TrainerData(trainer ?? CreateTrainer())) with { Unmasked = _updates };

    private IActorRef Start(HospitalSite site) => Sys.ActorOf(HospitalAgent.Props(site, _models));

    private byte[] ExpectUpdate()
    {
        ExpectMsg<RoundProtocol.UpdateReady>();
        return _updates.All.Last();
    }

    private string Describe(IActorRef agent, RoundProtocol.RoundOffered offer)
    {
        agent.Tell(offer, TestActor);
        var answer = ExpectMsg<IWireMessage>();
        return answer is RoundProtocol.UpdateReady ? $"an update of {_updates.All.Last().Length} bytes" : $"{answer}";
    }

    private TestProbe Listen()
    {
        var log = CreateTestProbe();
        Sys.EventStream.SetLogLevel(LogLevel.InfoLevel);
        Sys.EventStream.Subscribe(log, typeof(Info));
        return log;
    }

    private sealed class SeenUpdates : IUnmaskedSums
    {
        public ConcurrentQueue<byte[]> All { get; } = new();

        public void Add(RoundId attempt, HospitalId hospital, int wordBits, ReadOnlySpan<byte> vector) =>
            All.Enqueue(vector.ToArray());
    }

    /// <summary>Waits before it prepares, or else before it trains. It notices no cancellation.</summary>
    private sealed class SlowTrainer(ITrainer trainer, bool isSlowToPrepare) : ITrainer
    {
        public TaskCompletionSource Trains { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource MayGoOn { get; } = new();

        public async ValueTask<Readiness> PrepareAsync(TrainingJob job, CancellationToken stop)
        {
            if (isSlowToPrepare)
                await MayGoOn.Task;
            return await trainer.PrepareAsync(job, stop);
        }

        public async ValueTask<TrainingResult> TrainAsync(
            TrainingTask task, Memory<byte> update, CancellationToken stop)
        {
            Trains.TrySetResult();
            await MayGoOn.Task;
            return await trainer.TrainAsync(task, update, CancellationToken.None);
        }

        public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop) =>
            trainer.PredictAsync(model, stop);

        public ValueTask DisposeAsync() => trainer.DisposeAsync();
    }
}
