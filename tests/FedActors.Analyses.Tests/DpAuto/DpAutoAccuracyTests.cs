using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;
using static FedActors.Analyses.Tests.DpAuto.AccuracyCases;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>
/// The means of five or ten runs of dp-auto. In each case, the recalibration must do no harm. The Cake target
/// <c>DpAuto</c> runs all cases.
/// </summary>
public sealed class DpAutoAccuracyTests
{
    private const int Runs = 10;

    // Of a two-sided t-test at 5 %, for five runs.
    private const double CriticalValue = 2.78;

    // A correction's own noise can cost so much log loss if the model needed none.
    private const double NegligibleRise = 0.002;

    [TestCase(1, 0.92)]
    [TestCase(3, 0.945)]
    [TestCase(8, 0.955)]
    [Category("Slow")]
    public async Task The_biopsies_reach_their_accuracy(double epsilon, double min)
    {
        var runs = await TrainAsync(Open("breast-tumour", null, epsilon));

        Assert.That(Tell(runs, run => run.Metrics.Accuracy!.Value), Is.AtLeast(min));
    }

    [TestCase(1, 0.755, Category = "ManyRuns")]
    [TestCase(3, 0.76)]
    [TestCase(8, 0.765, Category = "ManyRuns")]
    [Category(Needs.SharedData)]
    public async Task The_strokes_reach_their_AUROC_and_keep_their_mean_risk(double epsilon, double min)
    {
        var federation = Open("stroke", SharedFolder.Path("data/ist"), epsilon, "inputs=[\"*\"]",
            "privacy.minimum-survivor-share=0.9", "training.algorithm=dp-auto", "training.rounds=20");

        var runs = await TrainAsync(federation);

        Assert.That(Tell(runs, run => run.Metrics.Auroc!.Value), Is.AtLeast(min));
        var pooled = federation.PredictPooled().Values.ToArray().Average();
        Assert.That(Tell(runs, run => run.Tested.Values.ToArray().Average() / pooled), Is.InRange(0.9, 1.1));
    }

    [Test]
    [Category("Slow")]
    [Category(Needs.SharedData)]
    public async Task The_leukaemia_model_gets_its_test_at_epsilon_3()
    {
        var federation = new NoisyFederation(Locate("leukaemia"), SharedFolder.Path("data/leukaemia"),
            "privacy.mode=patient-distributed", "privacy.epsilon=3");

        var run = await federation.TrainAsync(seed: 1);

        var (low, high) = run.Result.Metrics!.MacroAurocInterval!.Value;
        Assert.That(run.Metrics.MacroAuroc, Is.InRange(low, high).And.GreaterThan(0.86));
        Assert.That(high - low, Is.LessThan(0.25));
    }

    // Blood counts have long tails, which a narrowed range must still cover.
    [TestCase(1, 0.87)]
    [TestCase(3, 0.89)]
    [TestCase(8, 0.895)]
    [Category("Slow")]
    [Category(Needs.SharedData)]
    public async Task The_leukaemia_model_reaches_its_macro_AUROC(double epsilon, double min)
    {
        var federation = new NoisyFederation(Locate("leukaemia"), SharedFolder.Path("data/leukaemia"),
            "privacy.mode=patient-distributed", $"privacy.epsilon={epsilon}", "evaluation.always-hold-out=on");

        Assert.That(Tell(await TrainAsync(federation), run => run.Metrics.MacroAuroc!.Value), Is.AtLeast(min));
    }

    [TestCase(3, 0.87)]
    [TestCase(8, 0.87)]
    [Category("ManyRuns")]
    [Category(Needs.SharedData)]
    public async Task The_blood_cells_reach_their_accuracy(double epsilon, double min)
    {
        var runs = await TrainAsync(OpenBloodCells(epsilon), runs: 5);

        Assert.That(Tell(runs, run => run.Metrics.Accuracy!.Value), Is.AtLeast(min));
    }

    [Test]
    [Category("Slow")]
    [Category(Needs.SharedData)]
    public async Task Thirty_small_hospitals_reach_their_AUROC_at_epsilon_1()
    {
        var runs = await TrainAsync(OpenSmallHospitals(epsilon: 1), runs: 5);

        Assert.That(Tell(runs, run => run.Metrics.Auroc!.Value), Is.AtLeast(0.785));
    }

    [Test]
    [Category("Slow")]
    [Category(Needs.SharedData)]
    public async Task Thirty_small_hospitals_reach_their_AUROC_with_the_default_participation()
    {
        var runs = await TrainAsync(OpenSmallHospitals(epsilon: 3, "participation.minimum=auto"), runs: 5);

        Assert.That(Tell(runs, run => run.Metrics.Auroc!.Value), Is.AtLeast(0.79));
    }

    [Test]
    [Category("Slow")]
    public async Task A_small_ReLU_network_reaches_its_AUROC_and_keeps_the_mean_risk()
    {
        using var cases = new AccuracyCases();

        var runs = await TrainAsync(cases.OpenReluNetwork(), runs: 5);

        Assert.That(Tell(runs, run => run.Metrics.Auroc!.Value), Is.AtLeast(0.74));
        Assert.That(Tell(runs, run => run.Tested.Values.ToArray().Average()), Is.InRange(0.08, 0.12));
    }

    [Test]
    [Category("Slow")]
    public async Task Classes_that_resemble_each_other_reach_their_accuracy()
    {
        using var cases = new AccuracyCases();

        var runs = await TrainAsync(cases.OpenSimilarClasses(), runs: 5);

        Assert.That(Tell(runs, run => run.Metrics.Accuracy!.Value), Is.AtLeast(0.88));
    }

    [Test]
    [Category("ManyRuns")]
    [Category(Needs.SharedData)]
    [Category(Needs.Programs)]
    public async Task A_CNN_on_X_rays_reaches_its_AUROC_at_epsilon_2()
    {
        using var cases = new AccuracyCases();

        await cases.WithXRaysAsync(epsilon: 2, async federation =>
            Assert.That(
                Tell(await TrainAsync(federation, runs: 5), run => run.Metrics.Auroc!.Value), Is.AtLeast(0.88)));
    }

    // The sample's README quotes these figures.
    [Test]
    [Category("Slow")]
    public async Task Twenty_runs_of_the_main_job_give_the_range_of_the_readme()
    {
        var runs = await TrainAsync(new NoisyFederation(Locate("breast-tumour")), runs: 20);

        var aurocs = runs.ConvertAll(run => run.Metrics.Auroc!.Value);
        var accuracies = runs.ConvertAll(run => 100 * run.Metrics.Accuracy!.Value);
        var readme = File.ReadAllText(Path.Combine(Checkout.Root, "samples", "breast-tumour", "README.md"));
        Assert.That(readme, Does.Contain($"AUROCs from {aurocs.Min():0.000} to {aurocs.Max():0.000}"));
        Assert.That(readme, Does.Contain($"accuracies from {accuracies.Min():0.0} to {accuracies.Max():0.0} %"));
        Assert.That(runs.SelectMany(run => run.Codes), Is.Empty);
    }

    // With 200 patients and 30 numbers, the noise hides each number's own histogram.
    [Test]
    [Category("Slow")]
    public async Task The_biopsies_keep_their_AUROC_if_all_ranges_are_generous()
    {
        var tight = Open("breast-tumour", null, epsilon: 3);
        var declared = File.ReadAllText(Path.Combine(Checkout.Root, "samples", "breast-tumour", "dictionary.conf"));
        var ranges = tight.Run.Context.Dictionary.Where(column => column.Maximum is not null)
            .Select(column => $"dictionary.\"{column.Name}\".maximum = 100000");
        var file = Path.GetTempFileName();
        File.WriteAllLines(file, [declared, .. ranges]);
        var federation = Open("breast-tumour", null, epsilon: 3, $"dictionary=\"{file}\"");
        File.Delete(file);

        var generous = await federation.TrainManyAsync(Runs);

        var expected = Tell(await tight.TrainManyAsync(Runs), run => run.Metrics.Auroc!.Value);
        Assert.That(Tell(generous, run => run.Metrics.Auroc!.Value), Is.EqualTo(expected).Within(0.02));
    }

    private static NoisyFederation Open(string sample, string? data, double epsilon, params string[] settings) =>
        new(Locate(sample), data,
        [
            "privacy.mode=patient-distributed", $"privacy.epsilon={epsilon}", "privacy.evaluation-share=0",
            "participation.minimum=5", .. settings,
        ]);

    private static async Task<List<NoisyFederation.Outcome>> TrainAsync(NoisyFederation federation, int runs = Runs)
    {
        var outcomes = await federation.TrainManyAsync(runs);
        var before = outcomes.ConvertAll(run => MeasureLogLoss(run.Uncalibrated));
        var rises = outcomes.Zip(before, (run, loss) => MeasureLogLoss(run.Tested) - loss).ToList();
        var mean = rises.Average();
        var error = Math.Sqrt(rises.Sum(rise => (rise - mean) * (rise - mean)) / (runs - 1) / runs);
        await TestContext.Out.WriteLineAsync(FormattableString.Invariant(
            $"log loss {before.Average():0.0000}, {mean:+0.0000;-0.0000} ({error:0.0000}) by the recalibration"));
        var limit = Math.Max(NegligibleRise, CriticalValue * error);
        Assert.That(mean, Is.LessThan(limit), "The recalibration has raised the log loss.");
        return outcomes;
    }

    // As in the training and in the hospitals' test, each patient counts once.
    private static double MeasureLogLoss(Predictions rows)
    {
        var isBinary = rows.Truth.Kind == OutcomeKind.Binary;
        return Enumerable.Range(0, rows.Truth.Rows)
            .GroupBy(row => rows.Patients.IsEmpty ? row : rows.Patients.Span[row])
            .Average(patient => patient.Average(row => -Math.Log(FindChanceOfOutcome(row))));

        double FindChanceOfOutcome(int row)
        {
            var outcome = (int)rows.Truth.Labels[row];
            return isBinary ? Math.Abs(1 - outcome - rows.GetValue(row, 0)) : rows.GetValue(row, outcome);
        }
    }

    private static double Tell(List<NoisyFederation.Outcome> runs, Func<NoisyFederation.Outcome, double> measure)
    {
        var values = runs.Select(measure).ToList();
        TestContext.Out.WriteLine(FormattableString.Invariant(
            $"mean {values.Average():0.0000}, {values.Min():0.0000} to {values.Max():0.0000}, ")
            + $"{runs.Min(run => run.Rounds.Count)} to {runs.Max(run => run.Rounds.Count)} sums");
        return values.Average();
    }
}
