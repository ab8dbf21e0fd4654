using System.Diagnostics;
using System.Text.Json;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Regressions with noise against R, on cohorts with long tails. cohorts.R has the tables and the models. The
/// Cake target <c>Coverage</c> draws 40 data sets for each model, and gives the figures of
/// docs/research/private-statistics.md.</summary>
[Category(Needs.Programs)]
public sealed class CohortCoverageTests
{
    private const string Rscript = "/usr/bin/Rscript";

    // Three of the further tables have too few patients for noise.
    private const int MinFurtherRows = 3000;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-cohorts-").FullName;

    private static int DataSets => Resampling.IsFull ? 40 : 2;

    // Of a share, if there are only a few data sets.
    private static double Slack => Resampling.IsFull ? 0 : 0.05;

    private Dictionary<string, Resampling[]> Models => field ??= RunR(_folder);

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [TestCase(1, 0.93, 0.7, 3.5)]
    [TestCase(3, 0.93, 0.9, 2.3)]
    public async Task The_intervals_cover_the_estimates_of_R(double epsilon, double covered, double shown, double width)
    {
        var coverage = await MeasureAsync(Models["tuned"], epsilon, minRows: 0);

        Assert.That(coverage.Covered, Is.AtLeast(covered - Slack));
        Assert.That(coverage.Shown, Is.AtLeast(shown - Slack));
        Assert.That(coverage.Width, Is.AtMost(width));
        Assert.That(coverage.ShownIfPromised, Is.AtLeast(0.9 - Slack));
        if (Resampling.IsFull && epsilon == 3)
            Assert.That(coverage.WorstBias, Is.AtMost(2));
    }

    [TestCase(1, 0.93)]
    [TestCase(3, 0.93)]
    public async Task The_intervals_cover_on_tables_on_which_no_constant_was_chosen(double epsilon, double covered)
    {
        var coverage = await MeasureAsync(Models["further"], epsilon, MinFurtherRows);

        Assert.That(coverage.Covered, Is.AtLeast(covered - Slack));
        Assert.That(coverage.ShownIfPromised, Is.AtLeast(0.9 - Slack));
        if (Resampling.IsFull)
            Assert.That(coverage.WorstBias, Is.AtMost(1));
    }

    // R finds a hazard ratio of 0.99. The weighted fit of version 2.0 found 0.73.
    [Test]
    public async Task Hormone_therapy_in_Rotterdam_gets_no_effect_that_R_lacks()
    {
        var model = Models["tuned"].Single(one => one.Formula.Contains("grade3 + nodes + hormon"));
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

    private async Task<Coverage> MeasureAsync(Resampling[] models, double epsilon, int minRows)
    {
        var all = new List<DrawnCoefficient>();
        foreach (var model in models)
        {
            var drawn = await model.FitAsync(_folder, epsilon, Math.Max(model.Rows, minRows), DataSets);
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
        var start = new ProcessStartInfo(Rscript, [Path.Combine(Paper.Folder, "cohorts.R"), folder])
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
