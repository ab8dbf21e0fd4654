using System.Globalization;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Samples;

/// <summary>Compares six regions of TCGA-BRCA with concordances computed independently by the same rules.</summary>
[Parallelizable(ParallelScope.Self)]
[Category(Needs.SharedData)]
public class BreastSurvivalTests
{
    // In the order of the reference's clients.
    private static readonly string[] Regions = ["northeast", "south", "west", "midwest", "europe", "canada"];

    [TestCase(1.0)]
    [TestCase(10.0)]
    public void Every_concordance_is_the_reference_concordance(double l2)
    {
        var data = Load();
        var plan = Job(data, l2);
        var baselines = BareFederation.Compare(data, plan);
        var everyone = PatientTable.Concat([.. data.Hospitals.Select(hospital => hospital.Train)]);
        var unstratified = new PatientTable(everyone.FeatureNames, everyone.Values.ToArray(),
            Outcomes.Survival(everyone.Outcomes.Times.ToArray(), everyone.Labels.ToArray()));
        var models = new Dictionary<string, double[]>
        {
            ["Cox pooled"] = BareFederation.FitAlone(unstratified, data, plan),
            ["Cox fed stratified"] = [.. baselines.PooledParameters],
        };
        for (var k = 0; k < Regions.Length; k++)
            models[$"Cox alone {k}"] = BareFederation.FitAlone(Regions[k], data, plan);
        var rows = SharedFolder.Reference("tcga_cox.csv")
            .Where(row => double.Parse(row[0], CultureInfo.InvariantCulture) == l2).ToArray();
        Assert.That(rows, Has.Length.EqualTo(8));
        foreach (var row in rows)
        {
            var model = models[row[1][..row[1].IndexOf(" l2", StringComparison.Ordinal)]];
            var actual = Regions.Select(region => data.Hospitals.Single(h => h.Hospital.ToString() == region).Test)
                .Append(data.Test)
                .Select(patients => Evaluator.Score(
                    new LinearModel(OutcomeKind.Survival, data.Test.Features).Predict(model, patients))
                        .GetValue(Metric.CIndex));
            // Canada alone has only two events for 39 weights, so rounding can change the order of two patients.
            // The reference uses Breslow's method for ties, which differs a little if all regions are one stratum.
            var isNear = row[1].StartsWith("Cox alone 5", StringComparison.Ordinal)
                || row[1].StartsWith("Cox pooled", StringComparison.Ordinal);
            var tolerance = isNear ? 0.005 : 1e-12;
            Assert.That(actual, Is.EqualTo(row.Skip(2).Select(text => double.Parse(text, CultureInfo.InvariantCulture)))
                .Within(tolerance), row[1]);
        }
    }

    [Test]
    public void Federated_newton_is_the_model_pooled_and_stratified_by_hospital()
    {
        var data = Load();
        var plan = Job(data, 10);
        var pooled = BareFederation.Compare(data, plan).PooledParameters;
        Assert.That(BareFederation.FitExactly(data, plan), Is.EqualTo(pooled).Within(1e-8));
    }

    [Test]
    public void Patients_lost_to_follow_up_are_left_out_and_every_other_patient_is_in_one_place()
    {
        var data = Load();
        Assert.That(data.Hospitals.Sum(hospital => hospital.Train.Rows + hospital.Test.Rows), Is.EqualTo(1076));
        Assert.That(data.Hospitals.Sum(hospital => hospital.Train.Positives), Is.EqualTo(119));
    }

    private static TrainingPlan Job(FederatedData data, double l2)
    {
        var plan = BareFederation.Job(data);
        return plan with
        {
            Model = new ModelPlan(ModelKind.Cox, data.Test.FeatureNames) { Outcome = OutcomeKind.Survival },
            Algorithm = new NewtonSettings { L2 = l2 },
        };
    }

    private static FederatedData Load() => SampleData.BreastSurvival();
}
