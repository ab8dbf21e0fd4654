using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Patients;
using MathNet.Numerics.Statistics;

namespace FedActors.Analyses.Tests.Samples;

/// <summary>
/// Trains a perceptron with one hidden layer of 16 units on real patients. The reference draws its initial weights
/// differently, so single results cannot match. The tests allow for the spread over initial weights.
/// </summary>
[Parallelizable(ParallelScope.Self)]
[Category(Needs.SharedData)]
public class PerceptronTests
{
    [Test]
    [Category("ManyRuns")]
    public void On_stroke_the_federated_perceptron_matches_the_pooled_one_and_beats_training_alone()
    {
        var (data, plan) = Stroke(1);
        var baselines = BareFederation.Compare(data, plan);
        var pooled = baselines.Pooled.GetValue(Metric.Auroc);
        var alone = baselines.Alone.ByHospital.Average(one => one.GetValue(Metric.Auroc));
        Assert.Multiple(() =>
        {
            Assert.That(Federated(data, plan), Is.GreaterThanOrEqualTo(pooled - .010));
            Assert.That(pooled, Is.EqualTo(.7874).Within(.010));
            Assert.That(alone, Is.EqualTo(.737).Within(.015));
        });
    }

    private static IEnumerable<TestCaseData> OtherData()
    {
        yield return Case("six months, networks", () => SampleData.StrokeNetworks(SampleData.DeadAtSixMonths));
        yield return Case("two weeks, hospitals", () => SampleData.StrokeHospitals(1));
        yield return Case("six months, hospitals", () => SampleData.StrokeHospitals(1, SampleData.DeadAtSixMonths));

        static TestCaseData Case(string name, Func<FederatedData> load) =>
            new TestCaseData(load).SetArgDisplayNames(name);
    }

    [TestCaseSource(nameof(OtherData))]
    [Category("ManyRuns")]
    public void On_other_targets_and_splits_federated_training_matches_pooled_and_beats_training_alone(
        Func<FederatedData> load)
    {
        var data = load();
        var plan = Job(data, 1);
        var baselines = BareFederation.Compare(data, plan);
        var federated = Federated(data, plan);
        Assert.That(federated, Is.GreaterThanOrEqualTo(baselines.Pooled.GetValue(Metric.Auroc) - .010));
        Assert.That(
            baselines.Alone.ByHospital.Average(one => one.GetValue(Metric.Auroc)), Is.LessThan(federated - .02));
    }

    [Test]
    [Category("ManyRuns")]
    public void On_heart_disease_five_first_weights_give_the_federated_reference_within_its_spread()
    {
        var data = SampleData.HeartDisease();
        var reference = SharedFolder.Reference("summary_heart.csv")
            .Single(row => row[0] == "heartFLamby" && row[1] == "MLP FedAvg R200E5" && row[2] == "POOLED");
        Assert.That(Enumerable.Range(1, 5).Average(seed => Federated(data, Job(data, seed))),
            Is.EqualTo(SharedFolder.Number(reference[3])).Within(2 * SharedFolder.Number(reference[4])));
    }

    /// <summary>
    /// The reference has results for one seed, on ten patients and on each hospital's test set. They must be within
    /// three standard deviations of our results for twenty seeds.
    /// </summary>
    [Test]
    [Category("ManyRuns")]
    public void On_heart_disease_the_reference_figures_lie_within_the_spread_of_our_seeds()
    {
        // The reference lists predictions for the first ten test patients in the files.
        var data = SampleData.HeartDisease(query => query.Replace("center AS hospital,", "center AS hospital, line,"));
        var ours = Enumerable.Range(1, 20).Select(seed =>
        {
            var plan = Job(data, seed);
            var model = ModelCatalog.Create(plan.Model);
            var fit = BareFederation.Rounds(data, plan.LocalSgd, model, seed).Last();
            var answers = new double[data.Test.Rows];
            model.Predict(fit, data.Test, answers);
            return answers[..10].Select(LogOdds)
                .Concat(data.Hospitals.Select(one =>
                    Evaluator.Score(model.Predict(fit, one.Test)).GetValue(Metric.LogLoss)))
                .ToArray();
        }).ToArray();
        var reference = SharedFolder.Reference("heart_mlp.csv").Where(row => row[1] == "fedavg")
            .Select(row => LogOdds(SharedFolder.Number(row[3])))
            .Concat(SharedFolder.Reference("heart_mlp_metrics.csv")
                .Where(row => row[0] == "MLP FedAvg seed1" && row[1] != "POOLED")
                .Select(row => SharedFolder.Number(row[4])));

        Assert.Multiple(() =>
        {
            foreach (var (expected, i) in reference.Select((value, i) => (value, i)))
            {
                var (mean, deviation) = ours.Select(one => one[i]).MeanStandardDeviation();
                Assert.That(expected, Is.EqualTo(mean).Within(3 * deviation), $"figure {i + 1}");
            }
        });
    }

    /// <summary>
    /// A plain NumPy loop reaches .8652 after 500 of the same steps and .8436 after 1,000, each ± .008. It used five
    /// sets of normal initial weights with variance 1 / inputs. Longer training overfits these 486 patients.
    /// </summary>
    [TestCase(100, .8652)]
    [TestCase(200, .8436)]
    [Category("ManyRuns")]
    public void On_heart_disease_the_pooled_perceptron_matches_the_NumPy_reference(
        int rounds, double expected)
    {
        var data = SampleData.HeartDisease();
        var train = PatientTable.Concat([.. data.Hospitals.Select(hospital => hospital.Train)]);
        var mean = Enumerable.Range(1, 5).Average(seed =>
        {
            var plan = Job(data, seed);
            var fit = BareFederation.FitAlone(train, data, plan with { Algorithm = BareFederation.FedAvg(rounds) });
            return Evaluator.Score(ModelCatalog.Create(plan.Model).Predict(fit, data.Test)).GetValue(Metric.Auroc);
        });
        Assert.That(mean, Is.EqualTo(expected).Within(.012));
    }

    private static double LogOdds(double probability) => Math.Log(probability / (1 - probability));

    private static double Federated(FederatedData data, TrainingPlan plan)
    {
        var model = ModelCatalog.Create(plan.Model);
        var fit = BareFederation.Rounds(data, plan.LocalSgd, model, plan.Context.Terms.Seed).Last();
        return Evaluator.Score(model.Predict(fit, data.Test)).GetValue(Metric.Auroc);
    }

    private static (FederatedData Data, TrainingPlan Job) Stroke(long seed)
    {
        var data = SampleData.StrokeNetworks();
        return (data, Job(data, seed));
    }

    private static TrainingPlan Job(FederatedData data, long seed) => BareFederation.Job(data, seed) with
    {
        Model = new ModelPlan(ModelKind.Mlp, data.Test.FeatureNames) { Hidden = [16] },
        Algorithm = BareFederation.FedAvg(200),
    };
}
