using CsCheck;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.Tests.Models;

/// <summary>Properties that the derivatives of every model must have.</summary>
public class GradientTests
{
    private const int Pieces = 256;

    [Test]
    [Category("Slow")]
    public void Gradients_are_the_slopes_of_the_loss(
        [ValueSource(typeof(MadeUpOutcomes), nameof(MadeUpOutcomes.Models))] string name, [Values] bool all) =>
        Gen.Select(Gen.Int[2, 40], Gen.Int[1, 9], Gen.ULong[0, 1UL << 40]).Sample((rows, features, seed) =>
        {
            var model = MadeUpOutcomes.Model(name, features);
            var patients = MadeUpOutcomes.Patients(model, rows, features, seed);
            var at = MadeUpOutcomes.Parameters(model, seed);
            int[] chosen = [.. Enumerable.Range(0, rows).Where(row => row % 3 != 1)];
            PatientBatch Batch() => all ? PatientBatch.All(patients) : PatientBatch.Of(patients, chosen);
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
    public void Hessians_are_the_slopes_of_the_gradient([Values("logistic", "linear", "cox")] string name)
    {
        const int Features = 5;
        const double Step = 1e-5;
        var model = (SecondOrderModel)MadeUpOutcomes.Model(name, Features);
        var patients = MadeUpOutcomes.Patients(model, 70, Features, 3);
        var at = MadeUpOutcomes.Parameters(model, 3);
        var d = model.Layout.Length;
        var (gradient, hessian) = (new double[d], new double[PackedUpper.Length(d)]);
        model.LossGradientAndHessian(at, PatientBatch.All(patients), gradient, hessian);
        for (var k = 0; k < d; k++)
        {
            var (above, below) = (at.ToArray(), at.ToArray());
            (above[k], below[k]) = (above[k] + Step, below[k] - Step);
            var (up, down) = (new double[d], new double[d]);
            model.LossAndGradient(above, PatientBatch.All(patients), up);
            model.LossAndGradient(below, PatientBatch.All(patients), down);
            for (var j = k; j < d; j++)
                Assert.That(hessian[PackedUpper.RowStart(d, k) + j - k],
                    Is.EqualTo((up[j] - down[j]) / (2 * Step)).Within(1e-8));
        }
    }

    // Cox regression builds the risk sets of each batch.
    private static IEnumerable<string> AdditiveModels => MadeUpOutcomes.Models.Except(["cox"]);

    [Test]
    public void A_step_allocates_nothing([ValueSource(nameof(AdditiveModels))] string name)
    {
        var model = MadeUpOutcomes.Model(name, 12);
        var patients = MadeUpOutcomes.Patients(model, 90, 12, 1);
        var parameters = MadeUpOutcomes.Parameters(model, 1);
        var gradient = new double[model.Layout.Length];
        int[] rows = [1, 2, 3, 5, 8, 13, 21, 34, 55, 89];
        void Steps()
        {
            model.LossAndGradient(parameters, PatientBatch.All(patients), gradient);
            model.LossAndGradient(parameters, PatientBatch.Of(patients, rows), gradient);
            model.Loss(parameters, PatientBatch.All(patients));
        }
        for (var warm = 0; warm < 50; warm++)
            Steps();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 100; i++)
            Steps();
        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.Zero);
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
                model.LossAndGradient(at, PatientBatch.Of(MadeUpOutcomes.Patients(model, 6, 4, 1), []), gradient),
                Throws.ArgumentException);
        });
    }
}
