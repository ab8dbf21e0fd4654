using CsCheck;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Statistics.Fits;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Tests.Models;

/// <summary>Properties that the derivatives of every model must have.</summary>
public class GradientTests
{
    private const int Pieces = 256;

    [Test]
    [Category("Slow")]
    public void Gradients_are_the_slopes_of_the_loss(
        [ValueSource(nameof(AdditiveModels))] string name, [Values] bool all) =>
        Gen.Select(Gen.Int[2, 40], Gen.Int[1, 9], Gen.ULong[0, 1UL << 40]).Sample((rows, features, seed) =>
        {
            var model = MadeUpOutcomes.Model(name, features);
            var patients = MadeUpOutcomes.Patients(model, rows, features, seed);
            var at = MadeUpOutcomes.Parameters(model, seed);
            int[] chosen = [.. Enumerable.Range(0, rows).Where(row => row % 3 != 1)];
            PatientBatch Batch() => all ? PatientBatch.All(patients) : PatientBatch.FromRows(patients, chosen);
            var gradient = new double[model.Layout.Length];
            var loss = model.LossAndGradient(at, Batch(), gradient);
            Assert.That(loss, Is.EqualTo(model.Loss(at, Batch())).Within(1e-12));
            // Single precision resolves the slope of the loss to about 1e-3 at this step.
            var (step, tolerance) = name.StartsWith("mlp", StringComparison.Ordinal) ? (1.0 / 256, 4e-3) : (1e-5, 1e-7);
            for (var k = 0; k < model.Layout.Length; k++)
            {
                var (above, below) = (at.ToArray(), at.ToArray());
                (above[k], below[k]) = (above[k] + step, below[k] - step);
                var slope = (model.Loss(above, Batch()) - model.Loss(below, Batch())) / (2 * step);
                // If the step crosses a kink of ReLU, the slope is the mean of the gradients along the step.
                var expected = name.Contains("relu")
                    ? Enumerable.Range(0, Pieces).Average(i => At((2 * i + 1 - Pieces) * step / Pieces))
                    : gradient[k];
                Assert.That(slope, Is.EqualTo(expected).Within(tolerance));

                double At(double beside)
                {
                    var (there, own) = (at.ToArray(), new double[model.Layout.Length]);
                    there[k] += beside;
                    model.LossAndGradient(there, Batch(), own);
                    return own[k];
                }
            }
        }, iter: 40, threads: 1);

    [Test]
    public void The_exact_fit_has_the_loss_of_the_model_and_its_derivatives_are_slopes(
        [Values("logistic", "linear", "softmax", "cox")] string name)
    {
        const int Features = 5, Rows = 70;
        const double Step = 1e-5;
        var model = MadeUpOutcomes.Model(name, Features);
        var patients = MadeUpOutcomes.Patients(model, Rows, Features, 3);
        var weights = MadeUpOutcomes.Parameters(model, 3);
        var translation = new RegressionWeights(model.Layout, new TargetPlan());
        var rows = translation.Tabulate(patients);
        var point = translation.ToFitParameters(weights);

        var sums = translation.Likelihood.Differentiate(rows, point);

        if (name != "cox")
            Assert.That(sums.Loss / Rows, Is.EqualTo(model.Loss(weights, PatientBatch.All(patients))).Within(1e-12));
        for (var k = 0; k < point.Length; k++)
        {
            var (up, down) = (Move(k, Step), Move(k, -Step));
            Assert.That(sums.Gradient[k], Is.EqualTo((up.Loss - down.Loss) / (2 * Step)).Within(1e-6));
            for (var j = 0; j < point.Length; j++)
                Assert.That(sums.ReadCurvature(k, j),
                    Is.EqualTo((up.Gradient[j] - down.Gradient[j]) / (2 * Step)).Within(1e-6));
        }

        Derivatives Move(int parameter, double step) => translation.Likelihood.Differentiate(
            rows, [.. point.Select((value, k) => k == parameter ? value + step : value)]);
    }

    // A Cox model takes no gradient steps.
    private static IEnumerable<string> AdditiveModels => MadeUpOutcomes.Models.Except(["cox"]);

    [Test]
    public void A_step_allocates_nothing_for_its_rows([ValueSource(nameof(AdditiveModels))] string name)
    {
        var model = MadeUpOutcomes.Model(name, 12);
        var patients = MadeUpOutcomes.Patients(model, 90, 12, 1);
        var parameters = MadeUpOutcomes.Parameters(model, 1);
        var gradient = new double[model.Layout.Length];
        int[] rows = [1, 2, 3, 5, 8, 13, 21, 34, 55, 89];
        void Steps()
        {
            model.LossAndGradient(parameters, PatientBatch.All(patients), gradient);
            model.LossAndGradient(parameters, PatientBatch.FromRows(patients, rows), gradient);
            model.Loss(parameters, PatientBatch.All(patients));
        }
        for (var warm = 0; warm < 50; warm++)
            Steps();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 100; i++)
            Steps();
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        // A perceptron reserves the neurons of one row in each of the 300 calls.
        var allowed = model is MultilayerPerceptron ? 300 * 512 : 0;
        Assert.That(allocated, Is.AtMost(allowed));
    }

    [Test]
    public void A_table_of_another_kind_or_width_is_refused(
        [ValueSource(typeof(MadeUpOutcomes), nameof(MadeUpOutcomes.Models))] string name)
    {
        var model = MadeUpOutcomes.Model(name, 4);
        var other = new PatientTable(
            ["a", "b", "c", "d"], new double[4],
            model.Layout.Outcome == OutcomeKind.Real ? Outcomes.Binary([1]) : Outcomes.Real([1]));
        var wider = MadeUpOutcomes.Patients(model, 6, 5, 1);
        var (at, gradient) = (new double[model.Layout.Length], new double[model.Layout.Length]);
        Assert.Multiple(() =>
        {
            Assert.That(() => model.LossAndGradient(at, PatientBatch.All(other), gradient), Throws.ArgumentException);
            Assert.That(() => model.LossAndGradient(at, PatientBatch.All(wider), gradient), Throws.ArgumentException);
            Assert.That(() =>
                model.LossAndGradient(at, PatientBatch.FromRows(MadeUpOutcomes.Patients(model, 6, 4, 1), []), gradient),
                Throws.ArgumentException);
        });
    }
}
