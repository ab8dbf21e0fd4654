using FedActors.Learning.Adaptation;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>Measures the tables on local adaptation in docs/research/accuracy.md. A point is 0.01 of AUROC, or 1% of
/// accuracy for the blood cells.</summary>
[Explicit("It trains and adapts for several minutes.")]
[Category("Measurement")]
[Category(Needs.SharedData)]
[Category(Needs.Programs)]
public sealed class AdaptationGains
{
    private const double Harmless = -0.6;

    [TestCase("biopsies", 1, 10, Harmless)]
    [TestCase("biopsies", 3, 10, Harmless)]
    [TestCase("biopsies", 8, 10, Harmless)]
    [TestCase("stroke5", 1, 10, Harmless)]
    [TestCase("stroke5", 3, 10, 0.6)]
    [TestCase("stroke5", 8, 10, Harmless)]
    [TestCase("stroke30", 1, 10, Harmless)]
    [TestCase("stroke30", 3, 10, 2.5)]
    [TestCase("stroke30", 8, 10, Harmless)]
    [TestCase("leukaemia", 1, 10, Harmless)]
    [TestCase("leukaemia", 3, 10, 0.4)]
    [TestCase("leukaemia", 8, 10, Harmless)]
    [TestCase("skin", 3, 5, Harmless)]
    [TestCase("xray", 3, 5, Harmless)]
    [TestCase("blood", 3, 5, Harmless)]
    [TestCase("blood", 8, 5, 0.4)]
    public async Task A_hospital_gains_on_its_own_patients(string task, double epsilon, int splits, double minGain)
    {
        using var tasks = new AdaptationTasks();
        var means = new List<Points>();
        for (var seed = 1; seed <= splits; seed++)
        {
            var run = await tasks.Open(task, epsilon, seed).TrainAsync((ulong)seed);
            // The hospitals of the blood cells are all alike.
            var hospitals = task == "blood" ? 2 : run.Data.Hospitals.Length;
            var points = Enumerable.Range(0, hospitals).AsParallel().AsOrdered()
                .Select(hospital => Measure(run, hospital, byAccuracy: task == "blood"));
            means.Add(Points.Average([.. points.Where(point => double.IsFinite(point.Local))]));
        }

        await TestContext.Out.WriteLineAsync($"{task}, epsilon {epsilon}: local {Format(split => split.Local)}, "
            + $"gain of federated {Format(split => split.Federated - split.Local)}, "
            + $"gain of adapted {Format(split => split.Adapted - split.Local)}");
        Assert.That(means.Average(split => split.Adapted - split.Local), Is.AtLeast(minGain));

        string Format(Func<Points, double> read) => FormatMean([.. means.Select(read)]);
    }

    [Test]
    public async Task Ten_images_for_each_patient_cost_much_accuracy()
    {
        using var tasks = new AdaptationTasks();
        var accuracies = new List<double>();
        for (var seed = 1; seed <= 5; seed++)
        {
            var run = await tasks.Open("blood10", epsilon: 3, seed).TrainAsync((ulong)seed);
            accuracies.Add(100 * run.Metrics.Accuracy!.Value);
        }

        await TestContext.Out.WriteLineAsync($"blood, ten cells for each patient: federated {FormatMean(accuracies)}");
        Assert.That(accuracies.Average(), Is.InRange(50, 80));
    }

    // A hospital that holds nobody out is tested on the patients of no hospital. NaN if its test has one outcome.
    private static Points Measure(NoisyFederation.Outcome run, int hospital, bool byAccuracy)
    {
        var own = run.Data.Hospitals[hospital];
        var test = own.Test.Rows > 0 ? own.Test : run.Data.Test;
        var fit = new LocalRegression(run.Design, own.Train);
        return new Points(Score(fit.LocalWeights), Score(run.Weights), Score(fit.Adapt(run.Weights)));

        double Score(double[] weights)
        {
            var metrics = Evaluator.Score(fit.Predict(weights, test));
            return 100 * metrics.GetValue(byAccuracy ? Metric.Accuracy : metrics.List()[0]);
        }
    }

    // With its standard error.
    private static string FormatMean(List<double> values)
    {
        var mean = values.Average();
        var error = Math.Sqrt(values.Sum(value => (value - mean) * (value - mean)) / (values.Count - 1) / values.Count);
        return FormattableString.Invariant($"{mean:0.00} ± {error:0.00}");
    }

    private sealed record Points(double Local, double Federated, double Adapted)
    {
        public static Points Average(List<Points> all) => new(
            all.Average(item => item.Local), all.Average(item => item.Federated), all.Average(item => item.Adapted));
    }
}
