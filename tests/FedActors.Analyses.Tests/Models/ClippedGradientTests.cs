using System.Numerics.Tensors;
using CsCheck;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Privacy;

namespace FedActors.Analyses.Tests.Models;

/// <summary>Per-patient properties that a model must have to support differential privacy.</summary>
public class ClippedGradientTests
{
    private static readonly Gen<(int Rows, int Features, ulong Seed, double Clip, int[] Units)> Cases =
        Gen.Select(Gen.Int[1, 150], Gen.Int[1, 40], Gen.ULong, Gen.Double[-3, 3].Select(e => Math.Pow(10, e)),
            Gen.Int[1, 6].Array[150])
                .Select((rows, features, seed, clip, lengths) => (rows, features, seed, clip, UnitsOf(rows, lengths)));

    [Test]
    public void The_sum_is_that_of_each_patients_whole_gradient_clipped_once(
        [ValueSource(typeof(MadeUpOutcomes), nameof(MadeUpOutcomes.PerPatient))] string name, [Values] bool joined) =>
            Cases.Sample(one =>
    {
        var (model, patients, parameters) = Made(name, one.Rows, one.Features, one.Seed, joined ? one.Units : null);
        var sum = Poisoned(model);
        model.ClippedGradientSum(parameters, PatientBatch.All(patients), one.Clip, sum);
        var rounding = one.Rows * Rounding(name, one.Clip, sum.Length);
        var tolerance = Tolerance(name) * (1 + one.Rows * Math.Min(one.Clip, 100)) + rounding;
        Assert.That(sum, Is.EqualTo(Written(model, patients, parameters, one.Clip)).Within(tolerance));
    }, iter: 60, threads: 1);

    [TestCase("logistic")]
    [TestCase("softmax")]
    [TestCase("mlp binary tanh")]
    [TestCase("mlp class relu")]
    public void A_patient_of_hundreds_of_rows_or_of_rows_that_cancel_is_clipped_once_too(string name)
    {
        const int Features = 300;
        var (model, made, parameters) = Made(name, 450, Features, 8, null);
        // Every second row copies the previous row with another outcome. The model barely distinguishes the two.
        var (values, labels) = (made.Values.ToArray(), made.Labels.ToArray());
        for (var row = 0; row < 450; row += 2)
        {
            values.AsSpan(row * Features, Features).CopyTo(values.AsSpan((row + 1) * Features));
            (labels[row], labels[row + 1]) = (0, 1);
        }
        TensorPrimitives.Multiply(parameters, 1e-5, parameters);
        var outcomes = model.Layout.Outcome == OutcomeKind.Class ? Outcomes.Class(labels, 3) : Outcomes.Binary(labels);
        var patients = new PatientTable(made.FeatureNames, values, outcomes, UnitsOf(450, [2, 300, 1, 2, 60, 4, 3]));
        foreach (var clip in (double[])[1e-4, 0.1, 20])
        {
            var sum = Poisoned(model);
            model.ClippedGradientSum(parameters, PatientBatch.All(patients), clip, sum);
            var tolerance = 10 * clip * Tolerance(name) + 450 * Rounding(name, clip, sum.Length);
            Assert.That(sum, Is.EqualTo(Written(model, patients, parameters, clip)).Within(tolerance), $"clip {clip}");
        }
    }

    [Test]
    public void A_batch_that_averages_rows_gives_a_patients_clipped_mean(
        [ValueSource(typeof(MadeUpOutcomes), nameof(MadeUpOutcomes.PerPatient))] string name,
        [Values(4, 300)] int rows, [Values(0.01, 20)] double clip)
    {
        var (model, patients, parameters) = Made(name, rows, 5, 8, new int[rows]);
        var sum = Poisoned(model);

        model.ClippedGradientSum(parameters, PatientBatch.All(patients) with { AveragesRows = true }, clip, sum);

        var mean = Written(model, patients, parameters, rows * clip).Select(value => value / rows);
        Assert.That(sum, Is.EqualTo(mean).Within(clip * Tolerance(name) + 4 * Rounding(name, clip, sum.Length)));
        Assert.That(TensorPrimitives.Norm<double>(sum), Is.AtMost(clip));
    }

    [Test]
    public void One_patient_more_moves_the_sum_by_at_most_the_clip(
        [ValueSource(typeof(MadeUpOutcomes), nameof(MadeUpOutcomes.PerPatient))] string name) => Cases.Sample(one =>
    {
        var (model, patients, parameters) = Made(name, one.Rows, one.Features, one.Seed, one.Units);
        var (with, without) = (Poisoned(model), Poisoned(model));
        int[] others = [.. Enumerable.Range(0, patients.Units).Where(unit => unit != patients.Units / 2)];
        model.ClippedGradientSum(parameters, PatientBatch.All(patients), one.Clip, with);
        model.ClippedGradientSum(parameters, PatientBatch.OfUnits(patients, others, new int[patients.Rows]), one.Clip,
            without);
        TensorPrimitives.Subtract(with, without, with);
        return TensorPrimitives.Norm<double>(with) <= one.Clip + 1e-12 * one.Rows * one.Clip;
    }, iter: 60, threads: 1);

    [Test]
    public void A_clip_beyond_every_gradient_leaves_the_plain_sum(
        [ValueSource(typeof(MadeUpOutcomes), nameof(MadeUpOutcomes.PerPatient))] string name)
    {
        var (model, patients, parameters) = Made(name, 130, 13, 5, null);
        var (gradient, sum) = (new double[model.Layout.Length], Poisoned(model));
        model.LossAndGradient(parameters, PatientBatch.All(patients), gradient);
        const double Clip = 64;
        model.ClippedGradientSum(parameters, PatientBatch.All(patients), Clip, sum);
        var rounding = 130 * Rounding(name, Clip, sum.Length);
        Assert.That(sum, Is.EqualTo(gradient.Select(g => 130 * g)).Within(100 * Tolerance(name) + rounding));
    }

    [Test]
    public void An_empty_batch_and_gradients_that_are_not_finite_sum_to_zero(
        [ValueSource(typeof(MadeUpOutcomes), nameof(MadeUpOutcomes.PerPatient))] string name)
    {
        var (model, patients, parameters) = Made(name, 20, 9, 6, UnitsOf(20, [1, 3]));
        var sum = Poisoned(model);
        model.ClippedGradientSum(parameters, PatientBatch.Of(patients, []), 1, sum);
        Assert.That(sum, Is.All.Zero);
        parameters[3] = double.NaN;
        model.ClippedGradientSum(parameters, PatientBatch.All(patients), 1, sum);
        Assert.That(sum, Is.All.Zero);
    }

    [TestCase(1, 0)]
    [TestCase(2, 2)]
    public void Rows_that_are_not_in_ascending_order_are_refused_since_a_patient_could_count_twice(
        int first, int second)
    {
        var (model, patients, parameters) = Made("logistic", 4, 2, 7, null);
        Assert.That(() =>
            model.ClippedGradientSum(parameters, PatientBatch.Of(patients, [first, second]), 1, Poisoned(model)),
            Throws.ArgumentException);
    }

    [Test]
    public void A_batch_with_an_unknown_patient_or_too_small_a_buffer_is_refused()
    {
        var patients = MadeUpPatients.Of(4, 2);
        Assert.That(() => PatientBatch.OfUnits(patients, [4], new int[4]).Count,
            Throws.InstanceOf<ArgumentException>());
        Assert.That(() => PatientBatch.OfUnits(patients, [0, 1], new int[1]).Count, Throws.ArgumentException);
    }

    private static (
        IPerPatientModel Model, PatientTable Patients, double[] Parameters) Made(string name, int rows, int features,
        ulong seed, int[]? units)
    {
        var model = (IPerPatientModel)MadeUpOutcomes.Model(name, features);
        return (model, MadeUpOutcomes.Patients(model, rows, features, seed, units),
            MadeUpOutcomes.Parameters(model, seed));
    }

    // The naive method, which the models avoid: compute each patient's full gradient, clip it, and add it.
    private static double[] Written(IModel model, PatientTable patients, double[] parameters, double clip)
    {
        var (sum, gradient) = (new double[model.Layout.Length], new double[model.Layout.Length]);
        for (var unit = 0; unit < patients.Units; unit++)
        {
            var (first, count) = patients.RowsOf(unit);
            model.LossAndGradient(parameters, PatientBatch.Of(patients, [.. Enumerable.Range(first, count)]), gradient);
            TensorPrimitives.Multiply(gradient, count, gradient);
            NormClipping.Clip(gradient, clip);
            TensorPrimitives.Add(sum, gradient, sum);
        }
        return sum;
    }

    private static double Tolerance(string name) => name.StartsWith("mlp", StringComparison.Ordinal) ? 1e-5 : 1e-12;

    // In single precision, gradients are summed on a grid that depends on the clip. Rounding errs by up to half a unit,
    // and the clip is lowered to allow for that.
    private static double Rounding(string name, double clip, int dimension) =>
        name.StartsWith("mlp", StringComparison.Ordinal)
        ? new ExactSums(clip, dimension).Unit / 2 * (1 + Math.Sqrt(dimension))
        : 0;

    private static int[] UnitsOf(int rows, int[] lengths) =>
        [.. lengths.SelectMany((length, unit) => Enumerable.Repeat(unit, length))
            .Concat(Enumerable.Range(lengths.Length, rows)).Take(rows)];

    private static double[] Poisoned(IModel model) => [.. Enumerable.Repeat(double.NaN, model.Layout.Length)];
}
