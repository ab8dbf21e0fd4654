using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.FedAvg;

public class LocalTrainingTests
{
    private const int Features = 5;

    private static readonly LinearModel Model = new(OutcomeKind.Binary, Features);
    private static readonly PatientTable Patients = MadeUpPatients.Of(23, Features);

    [Test]
    public void A_full_batch_step_is_a_step_of_gradient_descent_on_the_penalised_loss()
    {
        var start = MadeUpPatients.Normals(new SplitMix64(5), Features + 1);
        var settings = FedAvg(steps: 3, batch: null, l2: 2);
        var expected = start.ToArray();
        var gradient = new double[Features + 1];
        for (var step = 0; step < 3; step++)
        {
            Model.LossAndGradient(expected, PatientBatch.All(Patients), gradient);
            for (var k = 0; k <= Features; k++)
                expected[k] -= 0.1 * (gradient[k] + (k < Features ? 2.0 / 100 * expected[k] : 0));
        }
        var (outcome, update) = Run(settings, start, Patients);
        Assert.That(update.Zip(start, (u, w) => u + w), Is.EqualTo(expected).Within(1e-14));
        Assert.That(outcome,
            Is.EqualTo(new TrainingResult(Patients.Rows, Model.Loss(start, PatientBatch.All(Patients)))));
    }

    [TestCase(Algorithm.FedAvg, null)]
    [TestCase(Algorithm.FedAvg, 4)]
    [TestCase(Algorithm.FedProx, null)]
    public void A_linear_regression_does_not_diverge_at_a_hospital_whose_inputs_are_far_from_zero(
        Algorithm algorithm, int? batch)
    {
        // Age and weight at a children's hospital, scaled with the statistics of adults.
        var values = MadeUpPatients.Normals(new SplitMix64(7), 40).Select(value => value / 4 - 4).ToArray();
        var children =
            new PatientTable(["age", "weight"], values, Outcomes.Real([.. values.Chunk(2).Select(row => row[0])]));
        var (update, model) = (new double[3], new LinearModel(OutcomeKind.Real, 2));

        var outcome =
            TabularClientUpdate.Run(
                SameSteps.Take(1, localSteps: 5, learningRate: 0.5, batch, l2: 1).AsLocal(algorithm),
            100, model, new double[3], children, 3, update, new TrainingScratch());

        var before = model.Loss(new double[3], PatientBatch.All(children));
        Assert.That(outcome, Is.EqualTo(new TrainingResult(children.Rows, before)));
        Assert.That(model.Loss(update, PatientBatch.All(children)), Is.LessThan(before / 100));
    }

    [TestCase(0.5, 3.6, 1)]
    [TestCase(0.5, 3.7, 2)]
    [TestCase(0.5, 33, 10)]
    [TestCase(100, 3, 1)]
    [TestCase(0.5, double.NaN, 1)]
    public void A_step_has_parts_only_if_it_could_diverge_and_its_rate_is_not_absurd(
        double rate, double curvature, int parts) =>
        Assert.That(LocalStep.CountSubsteps(rate, curvature), Is.EqualTo(parts));

    [Test]
    public void Every_pass_of_minibatches_sees_every_patient_once()
    {
        var seen = new List<int>();
        var order = new SplitMix64(9);
        for (var pass = 0; pass < 2; pass++)
            seen.AddRange(order.Permutation(Patients.Rows));
        var settings = FedAvg(steps: 6, batch: 10, l2: 1);
        var expected = new double[Features + 1];
        var gradient = new double[Features + 1];
        foreach (var (from, count) in new[] { (0, 10), (10, 10), (20, 3), (23, 10), (33, 10), (43, 3) })
        {
            Model.LossAndGradient(
                expected, PatientBatch.FromRows(Patients, seen.GetRange(from, count).ToArray()), gradient);
            for (var k = 0; k <= Features; k++)
                expected[k] -= 0.1 * (gradient[k] + (k < Features ? 1.0 / 100 * expected[k] : 0));
        }
        var (outcome, update) = Run(settings, new double[Features + 1], Patients, batchSeed: 9);
        Assert.That(update, Is.EqualTo(expected).Within(1e-14));
        Assert.That(outcome.HasFailed, Is.False);
        Assert.That(outcome.Loss, Is.EqualTo(Math.Log(2)).Within(1e-12));
    }

    [Test]
    public void A_batch_as_large_as_the_hospital_is_the_full_batch([Values(23, 24, 1000)] int size)
    {
        var full = Run(FedAvg(4, null, 1), new double[Features + 1], Patients);
        var sized = Run(FedAvg(4, size, 1), new double[Features + 1], Patients, batchSeed: 77);
        Assert.That(sized.Update, Is.EqualTo(full.Update));
    }

    [Test]
    public void The_same_seed_gives_the_same_bits_with_a_used_scratch()
    {
        var scratch = new TrainingScratch();
        var settings = FedAvg(7, 4, 1);
        var first = new double[Features + 1];
        var second = new double[Features + 1];
        TabularClientUpdate.Run(settings, 100, Model, new double[Features + 1], Patients, 3, first, scratch);
        TabularClientUpdate.Run(
            settings, 100, new LinearModel(OutcomeKind.Binary, 9), new double[10], MadeUpPatients.Of(50, 9), 4,
            new double[10], scratch);
        TabularClientUpdate.Run(settings, 100, Model, new double[Features + 1], Patients, 3, second, scratch);
        Assert.That(second, Is.EqualTo(first));
    }

    [Test]
    public void Training_that_overflows_reports_divergence_and_gives_an_update_of_zeros()
    {
        var start = new double[Features + 1];
        Array.Fill(start, 1e300);
        var huge = new PatientTable(
            [.. Enumerable.Range(0, Features).Select(k => $"x{k}")], [.. Enumerable.Repeat(1e300, Features)], [0]);
        foreach (var settings in new[] { FedAvg(2, null, 1), FedAvg(1, null, 1) })
        {
            var (outcome, update) = Run(settings, start, huge);
            Assert.That(outcome.HasFailed, Is.True);
            Assert.That(update, Is.All.Zero);
        }
    }

    [TestCase(Algorithm.FedAvg, null)]
    [TestCase(Algorithm.FedAvg, 4)]
    [TestCase(Algorithm.FedProx, null)]
    public void Failed_training_returns_the_update_of_its_last_good_step(Algorithm algorithm, int? batch)
    {
        // Each step makes the weights some 1e30 times larger.
        var settings = SameSteps.Take(1, localSteps: 37, learningRate: 1e30, batch, l2: 1).AsLocal(algorithm);
        var (update, model) = (new double[Features + 1], new LinearModel(OutcomeKind.Real, Features));

        var ended = TabularClientUpdate.RunToLastFinite(
            settings, 100, model, new double[Features + 1], Numbers, 3, update, new TrainingScratch());

        Assert.That((ended.HasFailed, ended.Cause), Is.EqualTo((true, (Exception?)null)));
        Assert.That(ended.Loss, Is.EqualTo(model.Loss(new double[Features + 1], PatientBatch.All(Numbers))));
        var steps = Enumerable.Range(1, 37).Last(steps => !After(steps).HasFailed);
        var expected = new double[Features + 1];
        After(steps, expected);
        Assert.That(steps, Is.InRange(2, 36));
        Assert.That(update, Is.EqualTo(expected).And.Not.All.Zero);

        TrainingResult After(int steps, double[]? into = null) => TabularClientUpdate.Run(
            settings with { LocalSteps = steps }, 100, model, new double[Features + 1], Numbers, 3,
            into ?? new double[Features + 1], new TrainingScratch());
    }

    [Test]
    public void Training_whose_first_step_fails_ends_with_zeros_and_an_infinite_loss()
    {
        var huge = new PatientTable(
            [.. Enumerable.Range(0, Features).Select(k => $"x{k}")], [.. Enumerable.Repeat(1e300, Features)], [0]);
        double[] start = [.. Enumerable.Repeat(1e300, Features + 1)];
        foreach (var settings in new[] { FedAvg(2, null, 1), FedAvg(1, null, 1) })
        {
            double[] update = [.. Enumerable.Repeat(1.0, Model.Layout.Length)];
            Assert.That(
                TabularClientUpdate.RunToLastFinite(
                    settings, 100, Model, start, huge, 1, update, new TrainingScratch()),
                Is.EqualTo(new TrainingResult(huge.Rows, double.PositiveInfinity, HasFailed: true)));
            Assert.That(update, Is.All.Zero);
        }
    }

    [Test]
    public void Training_that_throws_ends_as_if_the_numbers_had_not_been_finite()
    {
        var (update, expected) = (new double[Features + 1], new double[Features + 1]);
        var ended = TabularClientUpdate.RunToLastFinite(
            FedAvg(9, null, 1), 100, new Throwing(Model, MaxSteps: 4), new double[Features + 1], Patients, 1, update,
            new TrainingScratch());

        Assert.That(ended.HasFailed, Is.True);
        Assert.That(ended.Cause, Is.InstanceOf<InvalidOperationException>());
        TabularClientUpdate.Run(FedAvg(4, null, 1), 100, Model, new double[Features + 1], Patients, 1, expected,
            new TrainingScratch());
        Assert.That(update, Is.EqualTo(expected));
    }

    [Test]
    public void A_training_step_allocates_nothing()
    {
        var scratch = new TrainingScratch();
        var patients = MadeUpPatients.Of(200, Features);
        var (start, update) = (new double[Features + 1], new double[Features + 1]);
        long Allocated(int steps)
        {
            var settings = FedAvg(steps, 16, 1);
            TabularClientUpdate.Run(settings, 1000, Model, start, patients, 1, update, scratch);
            var before = GC.GetAllocatedBytesForCurrentThread();
            TabularClientUpdate.Run(settings, 1000, Model, start, patients, 1, update, scratch);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
        Assert.That(Allocated(1000), Is.EqualTo(Allocated(10)));
    }

    [Test]
    public void Batch_orders_differ_by_job_hospital_and_round()
    {
        var (berlin, paris) = (new HospitalId("berlin"), new HospitalId("paris"));
        ulong[] seeds = [
            RoundSeed.Derive(1, berlin, 1), RoundSeed.Derive(2, berlin, 1),
            RoundSeed.Derive(1, paris, 1), RoundSeed.Derive(1, berlin, 2)];
        Assert.That(seeds, Is.Unique);
        // The value comes from an independent SHA-256. It must not change, so that runs repeat across machines and
        // versions.
        Assert.That(seeds[0], Is.EqualTo(12708887203261437566));
    }

    [Test]
    public void An_update_of_the_wrong_length_is_refused() => Assert.That(
        () =>
            TabularClientUpdate.Run(FedAvg(1, null, 1), 100, Model, new double[Features + 1], Patients, 1,
                new double[Features], new TrainingScratch()),
        Throws.ArgumentException);

    private static readonly PatientTable Numbers = new(
        Patients.FeatureNames, Patients.Values.ToArray(),
        Outcomes.Real([.. Patients.Labels.ToArray().Select(y => 2 * y)]));

    /// <summary>A model that cannot take more than so many steps in a row.</summary>
    private sealed class Throwing(IModel model, int MaxSteps) : IModel
    {
        private int _taken;

        public ModelLayout Layout => model.Layout;

        public string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs) => inputs;

        public string Formula => model.Formula;

        public double Loss(ReadOnlySpan<double> parameters, PatientBatch batch) => model.Loss(parameters, batch);

        // Training begins at zeros.
        public double LossAndGradient(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
        {
            _taken = parameters.ContainsAnyExcept(0.0) ? _taken + 1 : 1;
            return _taken <= MaxSteps
                ? model.LossAndGradient(parameters, batch, gradient)
                : throw new InvalidOperationException("A patient's value is not expected here.");
        }

        public void Predict(ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers) =>
            model.Predict(parameters, patients, answers);

        public int ScratchLength => model.ScratchLength;

        public Span<double> PredictRow(
            ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch) =>
            model.PredictRow(parameters, inputs, scratch);

        public double AddGradient(
            ReadOnlySpan<double> parameters, PatientRow row, Span<double> gradient, Span<double> scratch) =>
            model.AddGradient(parameters, row, gradient, scratch);
    }

    private static FedAvgSettings FedAvg(int steps, int? batch, double l2) =>
        SameSteps.Take(1, steps, 0.1, batch, l2);

    private static (
        TrainingResult Outcome, double[] Update) Run(FedAvgSettings settings, double[] start, PatientTable patients,
        ulong batchSeed = 1)
    {
        var update = new double[Model.Layout.Length];
        return (TabularClientUpdate.Run(
            settings, 100, Model, start, patients, batchSeed, update, new TrainingScratch()), update);
    }
}
