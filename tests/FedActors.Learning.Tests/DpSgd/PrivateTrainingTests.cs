using CsCheck;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Sampling;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.DpSgd;

public sealed class PrivateTrainingTests
{
    private const ulong Seed = 77;

    [Test]
    [Category("Slow")]
    public void One_patient_changes_the_released_integers_by_at_most_the_sensitivity() =>
        Gen.Select(Gen.Int[1, 30], Gen.Int[1, 12], Gen.Int[0, 20], Gen.Double[-2, 2], Gen.ULong)
            .Sample((units, features, bits, logClip, seed) =>
        {
            var clip = Math.Pow(10, logClip);
            var plan = PrivatePlans.Of(features, clip: clip, noise: 50, weightCap: 64).Bind();
            var (model, grid) = (new LinearModel(OutcomeKind.Binary, features),
                new QuantizationGrid(features + 2, clip, 50, 1, bits, 64));
            var patients = Joined(units, features, seed);
            var parameters = MadeUpPatients.Normals(new SplitMix64(seed + 1), features + 1);
            var with = Released(plan, grid, model, parameters, patients);
            var without = Released(plan, grid, model, parameters, Without(patients, (int)(seed % (ulong)units)));
            return Math.Sqrt(with.Zip(without, (a, b) => (double)(a - b) * (a - b)).Sum()) <= grid.L2;
        }, iter: 300);

    [Test]
    public void An_empty_hospital_releases_noise_and_nothing_else()
    {
        var plan = PrivatePlans.Of(3, weightCap: 64).Bind();
        var (model, grid) = (new LinearModel(OutcomeKind.Binary, 3), Grid(plan, 3));
        var noise = new long[5];
        grid.Release(new ClippedSum(new double[5], 0), 1, new SeededSource(Seed), noise);
        Assert.That(Released(plan, grid, model, new double[4], new PatientTable(["a", "b", "c"], [], [])),
            Is.EqualTo(noise));
    }

    [Test]
    public void An_empty_sample_releases_only_noise()
    {
        var plan = PrivatePlans.Of(3, rate: 1e-12, weightCap: 64).Bind();
        var (model, grid, source) = (new LinearModel(OutcomeKind.Binary, 3), Grid(plan, 3), new SeededSource(Seed));
        var (noise, released) = (new long[5], new long[5]);
        // Sampling comes before the noise, so consume the same number of random words from an identical source.
        using var twin = grid.OpenNoiseStream(new SeededSource(Seed));
        new PoissonSampling(1e-12).Draw(twin.Words, 20, new int[20]);
        grid.Release(new ClippedSum(new double[5], 0), first: 0, 1, twin, noise);
        Releases.Release(plan, grid, model, new double[4], MadeUpPatients.Of(20, 3), source, released);
        Assert.That(released, Is.EqualTo(noise));
    }

    [TestCase(double.NaN)]
    [TestCase(double.PositiveInfinity)]
    [TestCase(1e300)]
    [TestCase(5e-324)]
    [TestCase(0)]
    public void A_diverged_model_still_releases_a_bounded_sum(double weight)
    {
        var plan = PrivatePlans.Of(3, weightCap: 64).Bind();
        var (model, grid) = (new LinearModel(OutcomeKind.Binary, 3), Grid(plan, 3));
        var noise = new long[5];
        grid.Release(new ClippedSum(new double[5], 0), 1, new SeededSource(Seed), noise);
        var sum = Released(plan, grid, model, [weight, weight, -weight, weight], MadeUpPatients.Of(20, 3))
            .Zip(noise, (a, b) => (double)(a - b)).ToArray();
        Assert.That(Math.Sqrt(sum.Sum(x => x * x)), Is.LessThanOrEqualTo(20 * grid.L2));
    }

    [Test]
    public void The_step_divides_by_the_public_rate_and_number_and_never_by_how_many_were_drawn()
    {
        const double Rate = 0.4;
        var plan = PrivatePlans.Of(4, rate: Rate, steps: 1, l2: 0, learningRate: 0.25).Bind();
        var (model, grid, patients) = (new LinearModel(OutcomeKind.Binary, 4), Grid(plan, 4), MadeUpPatients.Of(30, 4));
        var parameters = MadeUpPatients.Normals(new SplitMix64(2), 5);
        var (released, values) = (new long[6], new double[6]);
        Releases.Release(plan, grid, model, parameters, patients, new SeededSource(Seed), released);
        grid.ToReals(released, values);
        foreach (var nominal in (long[])[30, 100, 12_345])
        {
            var update = new double[5];
            Releases.Local(
                plan, grid, model, parameters, patients, nominal, new SeededSource(Seed), update);
            Assert.That(
                update, Is.EqualTo(values[..5].Select(value => -0.25 * value / (Rate * nominal))).Within(1e-15));
        }
    }

    /// <summary>
    /// The hospital divides its update by its public weight. The hub multiplies it by the same weight.
    /// </summary>
    [TestCase(10)]
    [TestCase(1_000_000)]
    public void One_patient_moves_the_weighted_sum_by_at_most_the_clip_at_any_hospital_weight(int weight)
    {
        var plan = PrivatePlans.Of(4, steps: 1, l2: 0, learningRate: 1, clip: 0.7).Bind();
        var (model, grid, patients) = (new LinearModel(OutcomeKind.Binary, 4), Grid(plan, 4), MadeUpPatients.Of(30, 4));
        var furthest = Enumerable.Range(0, 30).Max(patient =>
            Math.Sqrt(Weighted(patients).Zip(Weighted(Without(patients, patient)), (a, b) => (a - b) * (a - b)).Sum()));
        Assert.That(furthest, Is.EqualTo(plan.Privacy.Clip).Within(1e-5), "whole patients are clipped here");

        double[] Weighted(PatientTable some)
        {
            var update = new double[5];
            Releases.Local(plan, grid, model, new double[5], some, weight, new SeededSource(Seed), update);
            return [.. update.Select(value => weight * value)];
        }
    }

    [Test]
    public void Several_steps_are_several_releases_each_made_at_the_model_of_the_one_before(
        [Values(0, 1.5)] double pull)
    {
        var plan = PrivatePlans.Of(4, steps: 3, l2: 2, patients: 500, learningRate: 0.25).Bind();
        if (pull > 0)
            plan = plan with
            {
                Algorithm = ((FedAvgSettings)plan.LocalSgd).As(Algorithm.FedProx, new FurtherKeys(ProximalMu: pull)),
            };
        var (model, grid, patients) = (new LinearModel(OutcomeKind.Binary, 4), Grid(plan, 4), MadeUpPatients.Of(30, 4));
        var parameters = MadeUpPatients.Normals(new SplitMix64(2), 5);
        var (local, released, values) = (parameters.ToArray(), new long[6], new double[6]);
        using var noise = grid.OpenNoiseStream(new SeededSource(Seed));
        for (var step = 0; step < 3; step++)
        {
            Releases.Release(plan, grid, model, local, patients, noise, released);
            grid.ToReals(released, values);
            for (var k = 0; k < 5; k++)
                local[k] -= 0.25 * (values[k] / 30 + (k < 4 ? 2.0 / 500 * local[k] : 0)
                    + pull * (local[k] - parameters[k]));
        }
        var update = new double[5];
        Releases.Local(plan, grid, model, parameters, patients, 30, new SeededSource(Seed), update);
        Assert.That(update, Is.EqualTo(local.Zip(parameters, (after, before) => after - before)).Within(1e-14));
    }

    /// <summary>
    /// A network trains in single precision in its own buffers. The cases cover batches that fit one exact sum, larger
    /// batches, and patients with several rows.
    /// </summary>
    [TestCase(40, 0.7, false)]
    [TestCase(300, 0.9, false)]
    [TestCase(180, 0.6, false)]
    [TestCase(60, 0.5, true)]
    [TestCase(0, 0.5, false)]
    public void The_steps_of_a_network_are_the_releases_that_any_model_makes(int units, double rate, bool joined)
    {
        const int Features = 5;
        // The cap is only one clip for each coordinate, so that the test reaches it.
        var plan = PrivatePlans.Of(Features, clip: 0.7, rate: rate, steps: 4, l2: 2, patients: 500, learningRate: 0.25,
            weightCap: 1).Bind();
        var model = new MultilayerPerceptron(Features, [16, 3], Activation.Tanh, OutcomeKind.Binary);
        plan = plan with { Model = plan.Model with { Kind = ModelKind.Mlp, Hidden = [16, 3] } };
        var grid = new QuantizationGrid(model.Layout.Length + 1, 0.7, 1.2, 1, 20, plan.SecureAggregation.WeightCap);
        var patients = units == 0 ? new PatientTable(["a", "b", "c", "d", "e"], [], [])
            : joined ? Joined(units, Features, Seed) : MadeUpPatients.Of(units, Features);
        var (parameters, update) = (new double[model.Layout.Length], new double[model.Layout.Length]);
        model.Layout.CreateInitialParameters(5).CopyTo(parameters);
        var local = parameters.ToArray();
        var (released, values) = (new long[grid.Dimension], new double[grid.Dimension]);
        using var noise = grid.OpenNoiseStream(new SeededSource(Seed));
        for (var step = 0; step < 4; step++)
        {
            Releases.Release(plan, grid, model, local, patients, noise, released);
            grid.ToReals(released, values);
            foreach (var view in model.Layout.Tensors)
                for (var k = view.Offset; k < view.Offset + view.Length; k++)
                    local[k] -= 0.25 * (values[k] / (rate * 30) + (view.IsRegularized ? 2.0 / 500 * local[k] : 0));
        }
        Releases.Local(plan, grid, model, parameters, patients, 30, new SeededSource(Seed), update);
        Assert.That(update, Is.EqualTo(local.Zip(parameters, (after, before) => after - before)).Within(2e-5));
    }

    [Test]
    public void The_same_round_computed_twice_with_the_systems_generator_is_never_the_same_release()
    {
        var plan = PrivatePlans.Of(4, rate: 0.5).Bind();
        var (model, grid, patients) = (new LinearModel(OutcomeKind.Binary, 4), Grid(plan, 4), MadeUpPatients.Of(30, 4));
        var first = Update();
        Assert.That(Update(), Is.Not.EqualTo(first));

        double[] Update()
        {
            var update = new double[5];
            Releases.Local(plan, grid, model, new double[5], patients, 30, SecureRandomSource.Instance, update);
            return update;
        }
    }

    [Test]
    public void Training_that_diverges_gives_an_update_of_zeros()
    {
        var plan = PrivatePlans.Of(2, steps: 40, learningRate: 1e6, l2: 1e12, patients: 1).Bind();
        double[] update = [1, 1, 1];
        Releases.Local(
            plan, Grid(plan, 2), new LinearModel(OutcomeKind.Binary, 2), new double[3], MadeUpPatients.Of(10, 2), 10,
            new SeededSource(Seed), update);
        Assert.That(update, Is.All.Zero);
    }

    private static QuantizationGrid Grid(TrainingPlan plan, int features) =>
        new(features + 2, plan.Privacy.Clip, plan.Privacy.NoiseMultiplier!.Value, 1, 20,
            plan.SecureAggregation.WeightCap);

    private static long[] Released(
        TrainingPlan plan, QuantizationGrid grid, LinearModel model, double[] parameters, PatientTable patients)
    {
        var released = new long[grid.Dimension];
        Releases.Release(plan, grid, model, parameters, patients, new SeededSource(Seed), released);
        return released;
    }

    // Patients of one to three rows each.
    private static PatientTable Joined(int units, int features, ulong seed)
    {
        int[] unitOfRow =
            [.. Enumerable.Range(0, units)
                .SelectMany(unit => Enumerable.Repeat(unit, 1 + (int)((seed >> (unit % 60)) % 3)))];
        var rows = MadeUpPatients.Of(unitOfRow.Length, features, seed);
        return new PatientTable(rows.FeatureNames, rows.Values.ToArray(), Outcomes.Binary(rows.Labels.ToArray()),
            unitOfRow);
    }

    private static PatientTable Without(PatientTable patients, int unit)
    {
        var rows = Enumerable.Range(0, patients.Rows).Where(row => patients.GetUnit(row) != unit).ToArray();
        return new PatientTable(
            patients.FeatureNames, [.. rows.SelectMany(row => patients.Row(row).ToArray())],
            Outcomes.Binary([.. rows.Select(row => patients.Labels[row])]),
            [.. rows.Select(row => patients.GetUnit(row) - (patients.GetUnit(row) > unit ? 1 : 0))]);
    }
}
