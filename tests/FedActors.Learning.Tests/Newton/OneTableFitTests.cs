using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Fits;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Tests.Newton;

public class OneTableFitTests
{
    [Test]
    public void The_gradient_of_the_whole_objective_is_zero_where_the_fit_ends(
        [Values(0.0, 0.01, 1.0, 100.0)] double l2)
    {
        var (model, patients) = (new LinearModel(OutcomeKind.Binary, 4), MadeUpPatients.Of(120, 4));
        var parameters = OneTableFit.Minimise(model, patients, l2);
        var gradient = new double[5];
        model.LossAndGradient(parameters, PatientBatch.All(patients), gradient);
        Assert.That(gradient.Select((g, k) => 120 * g + (k < 4 ? l2 * parameters[k] : 0)),
            Is.All.EqualTo(0).Within(1e-9));
    }

    // Without separation, a far smaller penalty changes nothing. With separation, it lets the weights grow.
    [Test]
    public void Small_tables_are_called_separated_exactly_if_their_weights_have_no_limit()
    {
        var weights = new RegressionWeights(new LinearModel(OutcomeKind.Binary, 3).Layout, new TargetPlan());
        var wrong = new List<string>();
        for (var seed = 1UL; seed <= 300; seed++)
        {
            var source = new SplitMix64(seed);
            var rows = Enumerable.Range(0, 14).Select(row => (double[])
                [source.NextNormal(), Math.Exp(2 * source.NextNormal()), row < 4 ? 1 : 0]).ToList();
            double[] labels = [.. rows.Skip(2).Select(row => source.NextNormal() > 0.5 ? 1.0 : 0), 0, 1];
            var patients = new PatientTable(["a", "b", "c"], [.. rows.SelectMany(row => row)], labels);
            var growth = Fit(1e-9).Point.Zip(Fit(1e-7).Point, (a, b) => Math.Abs(a - b)).Max();
            var search = Fit(0);
            if (search.Status != (growth > 0.05 ? FitStatus.Separated : FitStatus.Converged))
                wrong.Add(
                    $"seed {seed}: {search.Status} after {search.Sums} sums, growth {growth}, loss {search.Value}");

            MinimiserState Fit(double l2)
            {
                var method =
                    new FitMethod(
                        weights.Likelihood)
                    { L2 = l2, Scaled = ColumnScales.Identity(4), MaxIterations = 100 };
                return method.FitLocally(weights.Tabulate(patients)).Search!;
            }
        }

        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));
    }

    [Test]
    public void Badly_scaled_patients_are_fitted_by_halving_the_steps_that_do_not_descend()
    {
        // Undamped, about one in six of these overshoots into a singular system.
        const int Rows = 20, Features = 10;
        var model = new LinearModel(OutcomeKind.Binary, Features);
        for (var seed = 1UL; seed <= 200; seed++)
        {
            var source = new SplitMix64(seed);
            var patients = MadeUpPatients.Of(Rows, Features, seed);
            var scaled = patients.Values.ToArray()
                .Select(x => x * (source.NextUniform() switch { < 0.7 => 1, < 0.9 => 20, _ => 500 })).ToArray();
            var gradient = new double[Features + 1];
            var table = new PatientTable(patients.FeatureNames, scaled, patients.Labels.ToArray());
            var parameters = OneTableFit.Minimise(model, table, 1);
            model.LossAndGradient(parameters, PatientBatch.All(table), gradient);
            Assert.That(gradient.Select((g, k) => Rows * g + (k < Features ? parameters[k] : 0)),
                Is.All.EqualTo(0).Within(1e-7), $"seed {seed}");
        }
    }
}
