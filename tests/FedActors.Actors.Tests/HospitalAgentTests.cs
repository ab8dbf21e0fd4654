using Akka.Actor;
using Akka.Event;
using Akka.TestKit;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Numerics;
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
using FedActors.Simulation;

namespace FedActors.Actors.Tests;

/// <summary>One hospital with plain sums, asked by a test instead of an aggregator.</summary>
public sealed class HospitalAgentTests : ActorTest
{
    // so that an update takes more than one piece
    private const int Features = 20_000;
    private static readonly JobPlan Plan = Plans.Small(features: Features);
    private static readonly Plans.SampleSite[] Sites = Plans.Sites(hospitals: 3, features: Features);
    private static readonly GlobalModel Model = GlobalModel.Of([.. new double[Features + 1]]);
    private static readonly RoundProtocol.RoundOffered Offer = new(
        new RoundId(Plan.Name, 1, 1), Plan, PlanHash.Of(Plan), Model.Hash, [.. Sites.Select(site => site.Hospital)]);

    private readonly ModelCaches _models = new();

    [Test]
    public void A_hospital_sends_the_first_chunk_after_an_offer_and_the_rest_on_request()
    {
        var agent = Start();
        agent.Tell(Offer, TestActor);
        var uploads =
            new UploadCollection(
                new ModularSum(32, RoundCode.Choose(Plan, round: 1, Sites.Length, Features + 1).Bytes), Offer.Cohort);

        var first = uploads.Accept(ExpectMsg<RoundProtocol.UpdateChunk>());
        Assert.That(first, Is.EqualTo(new UploadStep.Continues(RoundProtocol.ChunkBytes)));
        ExpectNoMsg(TimeSpan.FromMilliseconds(20));
        agent.Tell(new RoundProtocol.UploadRequested(Offer.Id, RoundProtocol.ChunkBytes, Credit: 10), TestActor);

        Assert.That(uploads.Accept(ExpectMsg<RoundProtocol.UpdateChunk>()), Is.InstanceOf<UploadStep.Completed>());
    }

    // A hospital that restarts can get the offer of a job that has failed, and right after it that of the next job.
    [Test]
    public void Offers_of_two_jobs_that_arrive_together_do_not_keep_the_trainer_preparing_forever()
    {
        var site = Sites[0].WithTrainer();
        var slow = new SlowTrainer(site.FindTrainer(), isSlowToPrepare: true);
        var agent = Start(site with { Data = new TrainerData(slow) });
        var next = Plan with { Name = "next" };
        _models.Open(next.Name).Add(Model);
        agent.Tell(Offer, TestActor);
        agent.Tell(Offer with { Id = new RoundId(next.Name, 1, 1), Plan = next, PlanHash = PlanHash.Of(next) }, TestActor);

        slow.MayGoOn.SetResult();

        FishForMessage<RoundProtocol.UpdateChunk>(chunk => chunk.Id.Job == next.Name);
    }

    [Test]
    public async Task A_worker_that_an_exception_restarted_prepares_again_for_the_next_round()
    {
        var agent = Start();
        agent.Tell(Offer, TestActor);
        ExpectMsg<RoundProtocol.UpdateChunk>();
        var worker = Sys.ActorSelection(agent.Path / "trainer-1");
        worker.Tell(new JobTrainer.Train(Offer with { PlanHash = default }, Round: null!, default), agent);
        await worker.ResolveOne(TimeSpan.FromMinutes(1));

        agent.Tell(new RoundProtocol.RoundClosed(Offer.Id, null), TestActor);
        agent.Tell(Offer with { Id = Offer.Id with { Attempt = 2 } }, TestActor);

        ExpectMsg<RoundProtocol.UpdateChunk>();
    }

    // With shared noise, the update for 10,000 invented hospitals would have almost no noise.
    [Test]
    public async Task An_update_for_other_hospitals_does_not_answer_a_second_offer_of_the_same_round()
    {
        Start(Sites[0].WithTrainer() with { Hospital = Sites[1].Hospital }).Tell(Offer, TestActor);
        var right = ExpectMsg<RoundProtocol.UpdateChunk>().Bytes;
        var slow = new SlowTrainer(Sites[0].WithTrainer().FindTrainer(), isSlowToPrepare: false);
        var agent = Start(Sites[0].WithTrainer() with { Data = new TrainerData(slow) });
        var invented = Enumerable.Range(0, 100).Select(k => new HospitalId($"x{k:00}"));

        agent.Tell(Offer with { Cohort = [.. Offer.Cohort, .. invented] }, TestActor);
        await slow.Trains.Task.WaitAsync(TimeSpan.FromMinutes(1));
        agent.Tell(new RoundProtocol.RoundClosed(Offer.Id, null), TestActor);
        agent.Tell(Offer, TestActor);
        slow.MayGoOn.SetResult();

        Assert.That(ExpectMsg<RoundProtocol.UpdateChunk>().Bytes, Is.EqualTo(right));
    }

    // Otherwise a hub could make all hospitals but one send zeros. Two honest jobs can also start from the same zeros.
    [Test]
    public void A_model_is_read_as_the_offer_says_and_not_as_an_earlier_offer_said()
    {
        var agent = Start();
        agent.Tell(Offer, TestActor);
        var right = ExpectMsg<RoundProtocol.UpdateChunk>().Bytes;
        _models.Open("small").Add(GlobalModel.Of([1]));
        _models.Open("small").Add(GlobalModel.FromBytes(Model.ToBytes().AsSpan(), Model.Length, ElementType.Float32));

        agent.Tell(Offer with { Id = Offer.Id with { Attempt = 2 } }, TestActor);

        Assert.That(ExpectMsg<RoundProtocol.UpdateChunk>().Bytes, Is.EqualTo(right));
    }

    [Test]
    public void A_faulty_plan_is_declined_before_the_trainer_sees_it()
    {
        var site = Sites[0].WithTrainer();
        var agent = Start(site with { Data = new TrainerData(new SlowTrainer(site.FindTrainer(), isSlowToPrepare: true)) });
        var plan = Plan with { Training = Plan.Training with { L2 = -1 } };

        agent.Tell(Offer with { Plan = plan, PlanHash = PlanHash.Of(plan) }, TestActor);

        Assert.That(ExpectMsg<RoundProtocol.Declined>().Detail, Does.Contain("l2 is out of range"));
    }

    [Test]
    public void The_same_offer_by_a_restarted_hub_is_answered_with_the_same_bytes()
    {
        var agent = Start();
        agent.Tell(Offer, TestActor);
        var before = ExpectMsg<RoundProtocol.UpdateChunk>();
        var restarted = CreateTestProbe();

        agent.Tell(Offer, restarted);

        var again = restarted.ExpectMsg<RoundProtocol.UpdateChunk>();
        Assert.That(again.Bytes, Is.EqualTo(before.Bytes));
        Assert.That(again with { Bytes = before.Bytes }, Is.EqualTo(before));
    }

    [Test]
    public void A_request_for_another_round_is_not_answered()
    {
        var agent = Start();
        agent.Tell(Offer, TestActor);
        ExpectMsg<RoundProtocol.UpdateChunk>();

        agent.Tell(new RoundProtocol.UploadRequested(Offer.Id with { Round = 2 }, 0, Credit: 10), TestActor);

        ExpectNoMsg(TimeSpan.FromMilliseconds(20));
    }

    // A connection keeps sent chunks until the hub acknowledges them, which may never happen. If the chunks shared the
    // update's buffer, they could expose a later secure round's update before it is masked.
    [Test]
    public void Sent_chunks_of_a_plain_update_share_no_memory_with_later_updates()
    {
        var consortium = ThrowawayConsortium.Of(Offer.Cohort);
        var agent = Start(Sites[0].WithTrainer() with
        {
            Security = consortium.SecurityOf(Sites[0].Hospital, new MemorySpool()) with { RequiresSecureSums = false },
        });
        agent.Tell(Offer, TestActor);
        var said = ExpectMsg<RoundProtocol.UpdateChunk>().Bytes;
        var before = new ByteString(said.Span);

        agent.Tell(new RoundProtocol.RoundClosed(Offer.Id, null), TestActor);
        var next = GlobalModel.Of([.. Enumerable.Repeat(0.01, Features + 1)]);
        _models.Open("small").Add(next);
        agent.Tell(Offer with { Id = Offer.Id with { Round = 2 }, Model = next.Hash }, TestActor);
        ExpectMsg<RoundProtocol.UpdateChunk>();

        Assert.That(said, Is.EqualTo(before));
    }

    // A hostile hub might send these offers. An ordinary hospital must answer each one in the same way as a hospital
    // with a single patient whose values are enormous.
    [Test]
    public void No_answer_to_an_offer_depends_on_the_patients([Values] bool isSecure)
    {
        var small = Plans.Small(secure: isSecure) with
        {
            Evaluation = new EvaluationPlan(1, Metric.LogLoss, ByHospitals: true),
        };
        var consortium = ThrowawayConsortium.Of(Offer.Cohort);
        var wild = new PatientTable([.. small.Model.Features], [1e300, -1e300, 1e-300, 1e300], [1]);
        IActorRef[] agents = [.. new[] { Plans.Patients(57, 4, seed: 5), wild }.Select(patients => Start(
            new HospitalSite(
                Offer.Cohort[0], new TabularTrainer(patients), isSecure ? consortium.SecurityOf(Offer.Cohort[0], new MemorySpool()) : null,
                new MemorySpool())))];
        JobPlan[] plans =
        [
            .. new[] { 1, 2, 56, 57, 4096 }.Select(cap =>
                small with { SecureAggregation = small.SecureAggregation with { WeightCap = cap } }),
            .. new[] { 1e-9, 1, 1e6 }.Select(rate =>
                small with { Training = small.Training with { LearningRate = rate, LocalSteps = 30 } }),
            small with { Training = small.Training with { L2 = 1e300 } },
            small with { SecureAggregation = small.SecureAggregation with { Range = 1e-6 } },
            small with { Training = small.Training with { Algorithm = Algorithm.Scaffold } },
            small with { Model = small.Model with { Kind = ModelKind.Mlp, Hidden = [3] } },
        ];
        var (jobs, answered) = (0, new HashSet<string>());
        foreach (var shape in plans)
            foreach (var weight in new[] { 0, 1, 1e6, 1e9, 1e10, 1e200, double.MaxValue })
            {
                var plan = shape with { Name = $"job{++jobs}" };
                var parameters = new double[plan.Model.Layout.Length];
                Array.Fill(parameters, weight);
                // A job starts from zeros, and with a state of zeros.
                double[] state = plan.Training.Algorithm == Algorithm.Scaffold ? [.. parameters] : [];
                var model = GlobalModel.Of([.. parameters], [.. state]);
                _models.Open(plan.Name).Add(model);
                var offer = new RoundProtocol.RoundOffered(
                    new RoundId(plan.Name, 1, 1), plan, PlanHash.Of(plan), model.Hash, Offer.Cohort);
                string[] answers = [.. agents.Select(agent =>
                {
                    agent.Tell(offer, TestActor);
                    return ExpectMsg<IWireMessage>(TimeSpan.FromSeconds(10)) switch
                    {
                        RoundProtocol.UpdateChunk chunk => $"an update of {chunk.Total} bytes",
                        var answer => $"{answer}",
                    };
                })];
                Assert.That(answers[1], Is.EqualTo(answers[0]), $"weights of {weight}, {plan}");
                answered.Add(answers[0].Split(' ')[0]);
            }
        Assert.That(answered, Has.Count.GreaterThan(1), "some offers are trained, some are not");
    }

    [Test]
    public void The_log_has_one_line_for_a_job_and_its_answer_and_one_for_each_trained_round()
    {
        var log = Listen();
        var agent = Start();
        var other = Plan with { Cohort = Plan.Cohort with { Attempts = 1 }, Name = "other" };
        foreach (var attempt in new[] { 11, 12 })
        {
            agent.Tell(
                Offer with { Id = new("other", 1, attempt), Plan = other, PlanHash = PlanHash.Of(other) }, TestActor);
            ExpectMsg<RoundProtocol.Declined>();
        }
        foreach (var round in new[] { 1, 2 })
        {
            agent.Tell(Offer with { Id = Offer.Id with { Round = round } }, TestActor);
            ExpectMsg<RoundProtocol.UpdateChunk>();
        }

        Assert.That(log.ReceiveN(6).Select(line => $"{((Info)line).Message}"), Is.EqualTo(new[]
        {
            "Job other is offered to h00: logistic-regression by fedavg, 3 rounds, noise: off",
            "h00 declines job other, from other#1.11 on: FA-6042: This is attempt 11 at the round. "
                + "With cohort.attempts = 1, this hospital takes part in at most 10.",
            "Job small is offered to h00: logistic-regression by fedavg, 3 rounds, noise: off",
            "h00 takes part in job small",
            "h00 trained small#1",
            "h00 trained small#2",
        }));
    }

    [Test]
    public void The_log_tells_each_charge_and_what_is_left()
    {
        var log = Listen();
        var plan = Plans.Small() with { Privacy = new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 2, Delta: 1e-5) };
        var agent = Start(Plans.Sites()[0].WithTrainer() with
        {
            Privacy = new SitePrivacy(
                SimulatedPrivacy.PolicyOf(Sites[0].Hospital, 12),
                PrivacyLedgerFile.InMemory("ward", new CompositionRule(null, 0), DateTimeOffset.UnixEpoch), null,
                SecureRandomSource.Instance, TimeProvider.System),
        });
        var model = GlobalModel.Of([0, 0, 0, 0, 0]);
        _models.Open("small").Add(model);
        agent.Tell(Offer with { Plan = plan, PlanHash = PlanHash.Of(plan), Model = model.Hash }, TestActor);
        ExpectMsg<RoundProtocol.UpdateChunk>();

        Assert.That(log.ReceiveN(3).Select(line => $"{((Info)line).Message}").Last(), Is.EqualTo(
            "h00 charged small#1 to its privacy ledger. 3 of 4 rounds of this job are left. All jobs together have "
                + "spent epsilon 2 of 10"));
    }

    private TestProbe Listen()
    {
        var log = CreateTestProbe();
        Sys.EventStream.SetLogLevel(LogLevel.InfoLevel);
        Sys.EventStream.Subscribe(log, typeof(Info));
        return log;
    }

    private IActorRef Start(HospitalSite? site = null)
    {
        _models.Open("small").Add(Model);
        return Sys.ActorOf(HospitalAgent.Props(site ?? Sites[0].WithTrainer(), _models));
    }

    /// <summary>Waits before it prepares, or else before it trains. It notices no cancellation.</summary>
    private sealed class SlowTrainer(ITrainer trainer, bool isSlowToPrepare) : ITrainer
    {
        public TaskCompletionSource Trains { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource MayGoOn { get; } = new();

        public async ValueTask<Readiness> PrepareAsync(JobPlan job, CancellationToken stop)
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

        public ValueTask<Core.Evaluation.Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop) =>
            trainer.PredictAsync(model, stop);

        public ValueTask DisposeAsync() => trainer.DisposeAsync();
    }
}
