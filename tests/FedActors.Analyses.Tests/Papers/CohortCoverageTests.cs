using System.Diagnostics;
using System.Text.Json;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Regressions with noise against R, on cohorts with long tails. cohorts.R has the tables and the models. The
/// Cake target <c>Coverage</c> draws 200 data sets for each model, and gives the figures of
/// docs/research/private-statistics.md.</summary>
[Category(Needs.Programs)]
public sealed class CohortCoverageTests
{
    private const string Rscript = "/usr/bin/Rscript";

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-cohorts-").FullName;

    private static int DataSets => Resampling.IsFull ? 200 : 2;

    // Of a share, if there are only a few data sets.
    private static double Slack => Resampling.IsFull ? 0 : 0.05;

    // Of a single coefficient, about which a few data sets say nothing.
    private static double LeastCoverage => Resampling.IsFull ? 0.88 : 0;

    // The file of the group "registry", which is in no package that CI installs.
    private static string Colon => Environment.GetEnvironmentVariable("FEDACTORS_COLON") ?? "";

    private static TestCaseData[] RegistryWidths => Colon == "" ? [] : [new(1, 1.6), new(3, 1.25), new(8, 1.15)];

    private Dictionary<string, Resampling[]> Models => field ??= RunR(_folder);

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    // No constant was chosen on the group "further". Most of its tables have only a few hundred patients.
    [TestCase("tuned", 1, 0.6, 2.4)]
    [TestCase("tuned", 3, 0.9, 1.4)]
    [TestCase("further", 3, 0.7, 1.8)]
    [TestCase("weighted", 3, 0.6, 2)]
    public async Task The_intervals_cover_the_estimates_of_R(string group, double epsilon, double shown, double width)
    {
        var coverage = await MeasureAsync(Models[group], epsilon);

        Assert.That(coverage.Covered, Is.AtLeast(0.92 - Slack));
        Assert.That(coverage.WorstCovered, Is.AtLeast(LeastCoverage));
        Assert.That(coverage.Shown, Is.AtLeast(shown - Slack));
        Assert.That(coverage.Width, Is.AtMost(width));
        Assert.That(coverage.ShownIfPromised, Is.AtLeast(0.9 - Slack));
    }

    [TestCaseSource(nameof(RegistryWidths))]
    public async Task A_hazard_ratio_in_a_registry_is_nearly_as_precise_as_without_noise(double epsilon, double width)
    {
        foreach (var model in Models["registry"].Where(model => !model.Family.Contains("propensity")))
        {
            var drawn = await model.FitAsync(_folder, epsilon, model.Rows, DataSets);
            var ofSide = new Coverage(drawn.FindAll(one => one.Truth.Name == "right"));
            TestContext.Out.WriteLine($"{model.Formula}: {new Coverage(drawn)}. Right side: {ofSide}");

            Assert.That(new Coverage(drawn).Covered, Is.AtLeast(0.92 - Slack));
            Assert.That(new Coverage(drawn).WorstCovered, Is.AtLeast(LeastCoverage));
            // Over the whole follow-up, R's own robust interval is 1.10 times as wide as its usual one.
            var isWhole = model.Family == "cox" && !model.Formula.Contains("pmin");
            Assert.That(ofSide.Width, Is.AtMost(isWhole ? Math.Max(width, 1.07 * 1.10) : width));
        }
    }

    // A few patients of the first years waited far longer than the model allows, and the noise hides them.
    [Test]
    public async Task Unlikely_survivors_widen_the_interval_of_the_slope_that_they_decide()
    {
        var model = Models["tuned"].Single(one => one.Formula.Contains("strata(abo)"));

        var drawn = await model.FitAsync(_folder, epsilon: 3, model.Rows, dataSets: 20);

        Assert.That(new Coverage(drawn.FindAll(one => one.Truth.Name == "year")).Covered, Is.AtLeast(0.85));
        Assert.That(new Coverage(drawn.FindAll(one => one.Truth.Name == "age")).Width, Is.AtMost(2.5));
    }

    // A few dozen patients with kidney failure make up most of the outcome's variance.
    [TestCase(1, 1.25)]
    [TestCase(8, 0.9)]
    public async Task The_hidden_tail_of_an_outcome_widens_the_intervals(double epsilon, double width)
    {
        var model = Models["tuned"].Single(one => one.Formula == "creatinine ~ age + sex");

        var coverage = new Coverage(await model.FitAsync(_folder, epsilon, model.Rows, Resampling.IsFull ? 200 : 30));

        Assert.That(coverage.Width, Is.AtLeast(width));
        Assert.That(coverage.WorstCovered, Is.AtLeast(LeastCoverage));
    }

    // In each of these data sets, the noise of the warm-up starts the final sums far from the estimate.
    [TestCase("weighted", "Surv(days, died) ~ nafld", 7, true)]
    [TestCase("weighted", "Surv(days, died) ~ nafld", 16, true)]
    [TestCase("tuned", "Surv(days, died) ~ age + male + nafld + bmi", 20, false)]
    public async Task A_poor_start_hides_a_fit_only_if_chance_cannot_explain_its_last_step(
        string group, string formula, int set, bool isShown)
    {
        var model = Models[group].First(one => one.Formula == formula);

        var drawn = await model.FitAsync(_folder, epsilon: 1, model.Rows, dataSets: 1, firstSet: set);

        Assert.That(drawn.Select(one => (one.IsShown, one.Covers)), Is.All.EqualTo((isShown, isShown)));
    }

    // Patients of recent years are censored early within the last interval.
    [Test]
    public async Task Shorter_follow_up_does_not_pass_for_a_lower_hazard()
    {
        var model = Models["tuned"].Single(one => one.Formula.Contains("year + referred"));
        var run = NoisyRun.Open($"job {{ {model.Keys}\nprivacy.epsilon = 30 }}", _folder);

        var found = (await run.RunAsync(seed: 1)).Result.Terms[0];

        Assert.That(found.Estimate, Is.EqualTo(model.Truths[0].Estimate).Within(0.35 * model.Truths[0].Error));
    }

    // R finds a hazard ratio of 0.99. The weighted fit of version 2.0 found 0.73.
    [Test]
    public async Task Hormone_therapy_in_Rotterdam_gets_no_effect_that_R_lacks()
    {
        var model = Models["tuned"].Single(one => one.Family != "cox" && one.Formula.Contains("3 + nodes + hormon"));
        var run = NoisyRun.Open(
            $"job {{ {model.Keys}\nprivacy {{ mode = patient-distributed, epsilon = 3 }} }}", _folder);

        var runs = Resampling.IsFull ? 20ul : 8ul;
        var estimates = new List<double>();
        var significant = 0;
        for (var seed = 0ul; seed < runs; seed++)
        {
            var term = (await run.RunAsync(seed)).Result.Terms.Single(term => term.Name == "hormon");
            estimates.Add(term.Estimate!.Value);
            significant += term.P < 0.05 ? 1 : 0;
        }

        var ratio = Math.Exp(estimates.Average());
        TestContext.Out.WriteLine($"Hazard ratio {ratio:0.00}, significant in {significant} of {runs} runs");
        Assert.That(ratio, Is.InRange(0.86, 1.13));
        Assert.That(significant, Is.AtMost(2));
    }

    private async Task<Coverage> MeasureAsync(Resampling[] models, double epsilon)
    {
        var all = new List<DrawnCoefficient>();
        foreach (var model in models)
        {
            var drawn = await model.FitAsync(_folder, epsilon, model.Rows, DataSets);
            TestContext.Out.WriteLine($"{model.Formula}: {new Coverage(drawn)}");
            all.AddRange(drawn);
        }
        var coverage = new Coverage(all);
        TestContext.Out.WriteLine($"All models at epsilon {epsilon}: {coverage}");
        return coverage;
    }

    internal static Dictionary<string, Resampling[]> RunR(string folder)
    {
        Needs.RequireProgram(Rscript, "r-cran-survival");
        var start = new ProcessStartInfo(Rscript, [Path.Combine(Paper.Folder, "cohorts.R"), folder, Colon])
        {
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        var errors = process.StandardError.ReadToEnd();
        process.WaitForExit();
        Assert.That(process.ExitCode, Is.Zero, errors);
        var json = File.ReadAllText(Path.Combine(folder, "models.json"));
        return JsonSerializer.Deserialize<Dictionary<string, Resampling[]>>(json, JsonSerializerOptions.Web)!;
    }
}
