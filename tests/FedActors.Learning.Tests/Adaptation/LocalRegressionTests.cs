using FedActors.Learning.Adaptation;
using FedActors.Learning.Models;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Tests.Adaptation;

public sealed class LocalRegressionTests
{
    // More rows than components, fewer, and rows that repeat.
    [TestCase(40, 40)]
    [TestCase(5, 5)]
    [TestCase(40, 3)]
    public void The_rotation_keeps_each_linear_predictor_and_the_penalty(int rows, int distinctRows)
    {
        var table = Draw(rows, features: 20, distinctRows);
        double[] point = [.. Enumerable.Range(0, 20).Select(index => Math.Sin(index + 1))];

        var axes = new PrincipalAxes(table, intercepts: 1, components: 10);

        var rotated = axes.Rotate(point);
        Assert.That(rotated[0], Is.EqualTo(point[0]));
        Assert.That(rotated.Sum(value => value * value), Is.EqualTo(point.Sum(value => value * value)).Within(1e-9));
        Assert.That(axes.RotateBack(rotated), Is.EqualTo(point).Within(1e-9));
        for (var row = 0; row < rows; row++)
            Assert.That(axes.Rows.ComputeLinearPredictor(row, rotated),
                Is.EqualTo(table.ComputeLinearPredictor(row, point)).Within(1e-7));
    }

    [Test]
    public void The_rotation_gathers_what_the_features_share_in_the_first_column()
    {
        var rows = new PrincipalAxes(Draw(200, features: 20, distinctRows: 200), intercepts: 0, components: 1).Rows;

        var first = Enumerable.Range(0, rows.Rows).Sum(row => Math.Pow(rows.Row(row)[0], 2));

        Assert.That(first / rows.Values.ToArray().Sum(value => value * value), Is.GreaterThan(0.75));
    }

    [TestCase(10)]
    [TestCase(600)]
    public void The_adapted_model_is_the_mean_of_the_corrected_and_the_local_one(int features)
    {
        var rows = Draw(60, features, distinctRows: 60);
        var plan = new ModelPlan(ModelKind.LogisticRegression, rows.FeatureNames);
        double[] federated = [.. Enumerable.Repeat(1.0 / features, features), 0];
        int[] patients = [.. Enumerable.Range(0, 60)];
        var regression = new LocalRegression(plan, rows, patients);

        var adapted = regression.Adapt(federated);

        var corrected = new HeadFit(plan).Adapt(rows, patients, federated).Weights;
        var doubled = adapted.Zip(regression.LocalWeights, (mean, local) => 2 * mean - local);
        Assert.That(doubled, Is.EqualTo(corrected).Within(1e-9));
        var risks = regression.Predict(adapted, rows).Values.ToArray();
        Assert.That(risks.Where((risk, row) => Math.Round(risk) == rows.Labels[row]).Count(), Is.AtLeast(54));
    }

    [Test]
    public void Indicators_that_no_patient_has_do_not_change_the_local_model()
    {
        var rows = Draw(60, features: 4, distinctRows: 60);
        var padded = Enumerable.Range(0, 60).SelectMany(row => rows.Row(row).ToArray().Concat(new double[4]));
        var marked = new PatientTable([.. rows.FeatureNames, "a", "b", "c", "d"], [.. padded], rows.Outcomes);

        Assert.That(PredictLocally(marked), Is.EqualTo(PredictLocally(rows)).Within(1e-3));

        static double[] PredictLocally(PatientTable table)
        {
            var plan = new ModelPlan(ModelKind.LogisticRegression, table.FeatureNames);
            var regression = new LocalRegression(plan, table, [.. Enumerable.Range(0, table.Rows)]);
            return regression.Predict(regression.LocalWeights, table).Values.ToArray();
        }
    }

    [Test]
    public void Two_patients_with_different_outcomes_suffice_for_a_local_model()
    {
        var rows = new PatientTable(["x"], [1, 3], [0, 1]);
        var regression = new LocalRegression(new ModelPlan(ModelKind.LogisticRegression, ["x"]), rows, [0, 1]);

        var risks = regression.Predict(regression.LocalWeights, rows).Values.ToArray();

        Assert.That(risks[0], Is.LessThan(risks[1]));
    }

    // All features follow one factor, which also decides the outcome.
    private static PatientTable Draw(int rows, int features, int distinctRows)
    {
        var values = new List<double>();
        var labels = new double[rows];
        for (var row = 0; row < rows; row++)
        {
            var random = new SplitMix64((ulong)(1 + row % distinctRows));
            var factor = 2 * random.NextNormal();
            values.AddRange(Enumerable.Range(0, features).Select(_ => factor + random.NextNormal()));
            labels[row] = factor > 0 ? 1 : 0;
        }
        return new PatientTable([.. Enumerable.Range(0, features).Select(index => $"f{index}")], [.. values], labels);
    }
}
