using System.Collections.Immutable;
using CsCheck;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Tests.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Statistics.Evaluation;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.Training;

/// <summary>Whole rounds of a network in binary32, with trainers that take known steps.</summary>
public sealed class NetworkTrainingTests
{
    private const int Weight = 0, Mean = 2, Variance = 3, Temperature = 4;

    private static readonly string[] Tensors =
        ["conv.weight 2", "bn.running_mean 1", "bn.running_var 1", "temperature scalar"];

    private static readonly Algorithm[] Algorithms =
    [
        Algorithm.FedAvg, Algorithm.FedAvgM, Algorithm.FedAdam, Algorithm.FedYogi, Algorithm.FedAdagrad,
    ];

    private delegate double Training(int hospital, float[] weights);

    [Test]
    public async Task A_variance_that_all_hospitals_measure_arrives_and_changes_no_step(
        [ValueSource(nameof(Algorithms))] Algorithm algorithm, [Values(1e-4f, 0.05f, 15_000f, 1e7f)] float variance)
    {
        var usual = new Federation(algorithm);
        var measured = new Federation(algorithm);

        for (var round = 1; round <= 4; round++)
        {
            await usual.RunAsync((_, weights) => weights[Weight] += 0.01f);
            var sum = await measured.RunAsync((_, weights) =>
            {
                weights[Mean] = -variance;
                weights[Variance] = variance;
                return weights[Weight] += 0.01f;
            });

            Assert.That(measured[Variance], Is.EqualTo(variance).Within(0.1).Percent);
            Assert.That(measured[Mean], Is.EqualTo(-variance).Within(0.1).Percent);
            Assert.That(measured[Weight], Is.EqualTo(usual[Weight]).And.Positive);
            Assert.That(sum.OutOfRangeTensors, Is.Empty);
        }
    }

    [Test]
    public async Task Statistics_are_weighted_by_patients([Values(32, 64)] int ringBits)
    {
        var federation = new Federation([1, 10, 4096], ringBits: ringBits);

        await federation.RunAsync((hospital, weights) => weights[Variance] = hospital == 0 ? 1e9f : hospital);

        Assert.That(federation[Variance], Is.EqualTo((float)((1e9 + 10 + 2 * 4096) / 4107)));
    }

    [Test]
    public Task A_variance_that_falls_to_zero_does_not_become_negative() =>
        Gen.Select(Gen.Double[-30, 9], Gen.Int[1, 4096].Array[3, 6]).SampleAsync(async (exponent, patients) =>
        {
            var federation = new Federation(patients, variance: (float)Math.Pow(10, exponent));
            await federation.RunAsync((_, weights) => weights[Variance] = 0);
            return federation[Variance] is >= 0 and < 2e-12;
        });

    [TestCase(3, 20, 32)]
    [TestCase(4, 1, 32)]
    [TestCase(7, 4000, 32)]
    [TestCase(16, 33, 32)]
    [TestCase(40, 20, 64)]
    [TestCase(200, 3, 64)]
    public async Task Five_steps_of_a_millionth_arrive(int hospitals, int patients, int ringBits)
    {
        var federation = new Federation([.. Enumerable.Repeat(patients, hospitals)]);

        for (var round = 1; round <= 5; round++)
            await federation.RunAsync((_, weights) => (weights[Weight] += 1e-6f) + (weights[Weight + 1] += 1e-5f));

        Assert.That(federation[Weight], Is.EqualTo(5e-6).Within(6e-7));
        Assert.That(federation[Weight + 1], Is.EqualTo(5e-5).Within(6e-7));
        Assert.That(federation.Code.RingBits, Is.EqualTo(ringBits));
        Assert.That(federation.ListWarnings(), Is.Empty);
    }

    [Test]
    public Task The_longest_updates_never_wrap_around_whatever_number_of_patients_the_job_has() =>
        Gen.Select(Gen.Int[1, 5000].Array[3, 9], Gen.Int[1, 20_000]).SampleAsync(async (patients, total) =>
        {
            var federation = new Federation(patients, total: total, ringBits: 32);
            await federation.RunAsync((_, weights) => weights[Weight] = 1000);
            var ring = federation.Code.ToRing(0);
            return federation[Weight] is > 0.2499 and <= 8 && !ring.Overflows(patients.Length);
        });

    [Test]
    public async Task Scripts_that_name_far_fewer_patients_than_the_job_has_get_a_finer_scale()
    {
        var federation = new Federation([5, 5, 5], total: 6000);
        var rounds = TestPlans.CreateRounds(federation.Plan with { Evaluation = new() { ByHospitals = false } });
        var start = AnalysisState.Empty with { Weights = federation.Model };

        var sum = await federation.RunAsync((_, _) => 1);

        var next = rounds.NextStep(rounds.Update(start, new DecryptedSum(sum)))!;
        Assert.That(1 / (5 * federation.Code.Scale), Is.GreaterThan(1e-5));
        Assert.That(1 / (5 * next.ChooseEncoding(hospitals: 3).Scale), Is.LessThan(1e-7));
    }

    [TestCase(1e-5f, true)]
    [TestCase(1f, false)]
    public async Task A_last_round_fails_if_the_rounding_spoils_its_update(float change, bool fails)
    {
        var federation = new Federation([5, 5, 5], total: 6000);
        var plan = federation.Plan with { Evaluation = new() { ByHospitals = false } };
        var rounds = TestPlans.CreateRounds(plan with { Algorithm = plan.Algorithm with { Rounds = 1 } });
        var start = AnalysisState.Empty with { Weights = federation.Model };

        var sum = await federation.RunAsync((_, weights) => weights[Weight] += change);

        Assert.That(() => rounds.Update(start, new DecryptedSum(sum)),
            fails ? Throws.InstanceOf<FaultException>().With.Message.Contains("FA-4036") : Throws.Nothing);
    }

    [TestCase(64, false)]
    [TestCase(65, true)]
    public void A_ring_that_would_round_the_updates_is_refused_before_the_job_starts(int hospitals, bool isRefused)
    {
        var plan = new Federation([20, 20, 20], ringBits: 32).Plan;

        Assert.That(TrainingEncoding.CheckCapacity(plan, hospitals)?.Number,
            Is.EqualTo(isRefused ? TrainingFaults.UpdatesRounded : null));
    }

    [Test]
    public async Task A_large_hospital_counts_with_all_its_patients([Values(32, 64)] int ringBits)
    {
        var federation = new Federation([300, 700, 99_000], ringBits: ringBits);

        await federation.RunAsync((hospital, weights) => weights[Weight] = hospital == 2 ? 1 : 0);

        Assert.That(federation[Weight], Is.EqualTo(0.99).Within(1e-6));
    }

    [Test]
    public async Task A_warning_names_the_tensors_beyond_their_range()
    {
        var federation = new Federation(Algorithm.FedAvg);

        await federation.RunAsync((hospital, weights) => weights[Temperature] = hospital == 1 ? 100 : 1);

        var warning = federation.ListWarnings().Single();
        Assert.That(warning.Number, Is.EqualTo(JobFaults.UpdatesShortened));
        Assert.That($"{warning}", Does.Contain("Beyond the range: 'temperature'.").And.Not.Contain("learning-rate"));
    }

    [Test]
    public async Task A_statistic_beyond_its_range_stops_the_job()
    {
        var federation = new Federation(Algorithm.FedAvg);
        var rounds = TestPlans.CreateRounds(federation.Plan with { Evaluation = new() { ByHospitals = false } });
        var start = AnalysisState.Empty with { Weights = federation.Model };

        var sum = await federation.RunAsync((_, weights) => weights[Variance] = 1e12f);

        var fault = Assert.Throws<FaultException>(() => rounds.Update(start, new DecryptedSum(sum)))!.Faults.Single();
        Assert.That(fault.Number, Is.EqualTo(TrainingFaults.StatisticsBeyondRange));
        Assert.That(fault.What, Does.Contain(": 'bn.running_var'."));
    }

    [TestCase(double.NaN, double.NaN, double.NaN)]
    [TestCase(-2, 30_000, (10 * -2 + 30 * 30_000) / 40.0)]
    [TestCase(1, 1e300, double.PositiveInfinity)]
    public async Task The_loss_is_that_of_the_hospitals_that_sent_one(double first, double last, double expected)
    {
        double[] losses = [first, double.PositiveInfinity, last];

        var sum = await new Federation([10, 20, 30]).RunAsync((hospital, _) => losses[hospital]);

        Assert.That(sum.Loss, Is.EqualTo(expected));
        Assert.That(sum.Failed, Is.Zero);
    }

    [Test]
    public async Task With_noise_only_the_hospital_learns_which_tensor_exceeded_the_range()
    {
        var plan = WithNoise(PrivacyMode.PatientLocal);
        // With such long steps, the noise alone leaves the range.
        plan = plan with { Algorithm = plan.LocalSgd with { LearningRate = 1e6 } };
        var round = new TestRound(plan, new Stepper(0, 20, (_, _) => 0));

        var (outcome, sum) = await round.RunAsync();

        Assert.That(outcome.OutOfRangeTensor, Is.EqualTo("conv.weight"));
        Assert.That(round.Code.Words, Is.EqualTo(plan.Model.Layout.Length + 1 + FixedPointEncoding.HiddenCoordinates));
        Assert.That(sum.Shortened, Is.Zero);
    }

    [Test]
    public async Task A_model_of_several_blocks_gets_the_steps_of_the_whole_vector(
        [Values(Algorithm.FedAvgM, Algorithm.FedAdam)] Algorithm algorithm, [Values(32, 64)] int ringBits)
    {
        var federation = new Federation([8, 8, 16], algorithm, ringBits: ringBits, tensors: ["a 9000", "b 3x7000"]);
        var steps = Enumerable.Range(0, 30_000).Select(i => i % 97 / 64.0).ToArray();
        var strategy = federation.Plan.LocalSgd.CreateServerOptimizer();
        var expected = federation.Model.Parameters.ToArray();
        var state = strategy.CreateInitialState(steps.Length);

        for (var round = 1; round <= 2; round++)
        {
            await federation.RunAsync((_, weights) =>
            {
                for (var i = 0; i < weights.Length; i++)
                    weights[i] += (float)steps[i];
                return 1;
            });
            expected = strategy.Apply(expected, state, new AggregatedUpdate(steps, 32, 3));
        }

        Assert.That(federation.Model.Parameters.ToArray(), Is.EqualTo(expected).Within(1e-5));
        Assert.That(federation.Model.State.ToArray(), Is.EqualTo(state).Within(1e-5));
    }

    [Test]
    public void A_job_can_name_its_statistics_and_a_name_without_a_tensor_is_refused()
    {
        var plan = new Federation([20, 20, 20], tensors: ["w 1", "norm/moving_variance:0 1", "ema.scale 1"]).Plan;
        var named = plan with { Model = plan.Model with { Statistics = ["ema.*", "EMA.*"] } };

        Assert.That(plan.Model.Layout.Tensors.Select(one => one.IsStatistic), Is.EqualTo([false, true, false]));
        Assert.That(named.Model.Layout.Tensors.Select(one => one.IsStatistic), Is.EqualTo([false, false, true]));
        Assert.That(ModelRules.FindFaults(plan), Is.Empty);
        Assert.That(ModelRules.FindFaults(named).Single().What, Does.Contain("'EMA.*'"));
    }

    private static TrainingPlan WithNoise(PrivacyMode mode)
    {
        var plan = new Federation([20, 20, 20]).Plan;
        return plan with { Context = plan.Context.With(new PrivacyPlan(mode) { NoiseMultiplier = 1 }) };
    }

    /// <summary>Hospitals and hub without actors and masks.</summary>
    private sealed class Federation
    {
        private readonly int[] _patients;
        private readonly List<RoundRecord> _records = [];

        public Federation(Algorithm algorithm) : this([20, 20, 20, 20, 20], algorithm)
        {
        }

        public Federation(
            int[] patients, Algorithm algorithm = Algorithm.FedAvg, long? total = null, int ringBits = 0,
            float variance = 1, string[]? tensors = null)
        {
            _patients = patients;
            Plan = TestPlans.Small(patients: total ?? patients.Sum(), algorithm: algorithm)
                .ForScript("network", [.. tensors ?? Tensors])
                .WithModel(model => model with { Numbers = ElementType.Float32 })
                .WithSums(sums => sums with { RingBits = ringBits })
                .Bind();
            var start = new double[Plan.Model.Layout.Length];
            if (tensors is null)
                start[Variance] = variance;
            Model = TestPlans.CreateServerUpdate(Plan).Start(GlobalModel.Of(start, element: ElementType.Float32));
        }

        public TrainingPlan Plan { get; }

        public GlobalModel Model { get; private set; }

        public FixedPointEncoding Code => TrainingEncoding.Choose(Plan, _patients.Length);

        public double this[int index] => Model.Parameters[index];

        public IEnumerable<Fault> ListWarnings() => ConvergenceCheck.ListWarnings(Plan, _records);

        public async Task<DecodedSum> RunAsync(Training train)
        {
            var step = TestPlans.CreateStep(Plan, round: 1, Model);
            var total = new ModularSum(Code.RingBits, Code.Bytes);
            ImmutableArray<HospitalId> cohort = [.. _patients.Select((_, i) => new HospitalId($"h{i}"))];
            foreach (var (i, hospital) in cohort.Index())
            {
                var data = new TrainerData(new Stepper(i, _patients[i], train));
                var encoded = new byte[Code.Bytes];
                await step.AnswerAsync(new StepInput(hospital, data, Code, _patients[i]), encoded, default);
                total.Add(encoded);
            }
            var sum = Code.Decode(total.Words.ToArray(), cohort.Length)!;
            Model = TestPlans.CreateServerUpdate(Plan).Advance(Model, sum);
            _records.Add(new RoundRecord(new RoundId("job", 1, 1), cohort, [], default)
            {
                Iteration = _records.Count + 1,
                TotalWeight = sum.TotalWeight,
                Shortened = sum.Shortened,
                OutOfRangeTensors = step.ListOutOfRangeTensors(sum),
            });
            return sum;
        }
    }

    /// <summary>Changes a copy of the model, and subtracts in binary32, as the node does for a program.</summary>
    private sealed class Stepper(int hospital, int patients, Training train) : IPatientGradients
    {
        public int Patients => patients;

        public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
            ValueTask.FromResult(new Readiness(null, patients));

        public ValueTask<TrainingResult> TrainAsync(
            TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
        {
            var before = new double[update.Length / sizeof(float)];
            ElementType.Float32.Read(task.Model.Span, before);
            var weights = Array.ConvertAll(before, number => (float)number);
            var loss = train(hospital, weights);
            ElementType.Float32.Write([.. weights.Zip(before, (after, start) => after - (float)start)], update.Span);
            return ValueTask.FromResult(new TrainingResult(patients, loss));
        }

        public IPatientVectors SplitGradients(ReadOnlyMemory<double> weights) =>
            new PatientVectors(Patients, (_, _) => { });

        public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
