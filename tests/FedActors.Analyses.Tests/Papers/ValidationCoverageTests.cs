using System.Diagnostics;
using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Comparison;
using FedActors.Statistics.Inference;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Validations with noise against the exact ones, on the tables of cohorts.R. The Cake target <c>Coverage</c>
/// draws 200 samples of each, and gives the figures of docs/research/evaluation.md.</summary>
[Category(Needs.Programs)]
public sealed class ValidationCoverageTests
{
    private const string Rscript = "/usr/bin/Rscript";

    private static readonly Cohort[] Cohorts =
    [
        new("rotterdam", "days", "[1095, 2555]", "0.02 * age + 0.12 * nodes", "0.02 * age + 0.5 * grade3", -1.7),
        new("nwtco", "days", "[365, 1825]", "1.8 * unfavourable + 0.6 * (stage != 'I')", "0.1 * years", -2.6),
        new("mgus2", "months", "[24, 120]", "0.06 * age - 0.15 * hgb", "0.06 * age", -1.5),
        new("colon", "days", "[730, 1825]", "0.2 * nodes + 0.3 * obstruct", "0.01 * age", -0.8),
        new("gbsg", "days", "[730, 1460]", "0.08 * nodes - 0.002 * pgr", "0.015 * mm", -0.5),
        new("flchain", "days", "[1825, 3650]", "0.12 * age + 0.3 * (kappa + lam)", "0.13 * age", -9.8),
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-validation-").FullName;

    private static int Samples => Resampling.IsFull ? 200 : 5;

    private List<string> Tables => field ??= WriteTables();

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [TestCase(1, false, 1.4)]
    [TestCase(1, true, 1.7)]
    [TestCase(8, false, 1.1)]
    [TestCase(8, true, 1.4)]
    public async Task The_intervals_cover_the_exact_figures(double epsilon, bool isSurvival, double width)
    {
        var all = new List<Drawn>();
        foreach (var cohort in Cohorts.Take(Resampling.IsFull ? Cohorts.Length : 2))
        {
            var table = Tables.First(keys => keys.Contains($"'{cohort.Name}.csv'"));
            all.AddRange(await MeasureAsync(cohort, table, _folder, epsilon, isSurvival));
        }

        foreach (var figure in all.GroupBy(one => one.Figure))
        {
            TestContext.Out.WriteLine($"All tables at epsilon {epsilon}: {Describe(figure)}");
            Assert.That(MeasureCoverage(figure), Is.AtLeast(Resampling.IsFull ? 0.92 : 0.7), figure.Key);
        }
        Assert.That(all.Select(one => one.Figure).Distinct().Count(), Is.EqualTo(isSurvival ? 3 : 2));
        var slack = Resampling.IsFull ? 1 : 1.3;
        Assert.That(MeasureWidth(all.Where(one => one.Figure == "concordance")), Is.AtMost(slack * width));
    }

    internal static async Task<List<Drawn>> MeasureAsync(
        Cohort cohort, string table, string folder, double epsilon, bool isSurvival)
    {
        var model = await ChooseModelAsync(cohort, table, folder, isSurvival);
        var job = $"name = test, analysis = validate\n{table}\n{model}";
        var second = $"compare-with = \"{(isSurvival ? cohort.Second : cohort.ToRisk(cohort.Second))}\"";
        var exact = ListFigures(await Paper.RunTextAsync($"job {{ {job}\n{second} }}", folder));
        var privacy = FormattableString.Invariant($"privacy {{ mode = patient-distributed, epsilon = {epsilon} }}");
        var drawn = new List<Drawn>();
        foreach (var compares in (bool[])[false, true])
        {
            var run = NoisyRun.Open($"job {{ {job}\n{(compares ? second : "")}\n{privacy} }}", folder);
            var all = PatientRecords.All(run.Hospitals.Select(own => own.Train));
            var rows = all.Rows.Length / run.Hospitals.Length;
            for (var sample = 0; sample < Samples; sample++)
            {
                var seed = (ulong)(1000 * cohort.Name.Sum(letter => letter) + sample);
                var random = new SplitMix64(seed);
                run.Hospitals = [.. run.Hospitals.Select(_ => Resampling.Draw(all, rows, random.NextUniform))];
                drawn.AddRange(
                    from noisy in ListFigures((await run.RunAsync(seed)).Result)
                    join truth in exact on noisy.Key equals truth.Key
                    where noisy.Name == "difference" == compares
                    select new Drawn(noisy.Name, truth.Value, noisy.Interval, noisy.Width / truth.Width));
            }
        }
        foreach (var figure in drawn.GroupBy(one => one.Figure))
            TestContext.Out.WriteLine($"{cohort.Name}, epsilon {epsilon}, {isSurvival}: {Describe(figure)}");
        return drawn;
    }

    private static async Task<string> ChooseModelAsync(Cohort cohort, string table, string folder, bool isSurvival)
    {
        if (!isSurvival)
            return $"target = died, prediction = \"{cohort.ToRisk(cohort.Score)}\"";
        var fit = await Paper.RunTextAsync($$"""
            job {
              name = fit, analysis = regression, family = cox, times = {{cohort.Times}}
              formula = "Surv({{cohort.Time}}, died) ~ I({{cohort.Score}})"
              {{table}}
            }
            """, folder);
        await File.WriteAllBytesAsync(Path.Combine(folder, "result.json"), fit.ToBytes());
        return $"model.from = {JsonSerializer.Serialize(folder)}";
    }

    private static List<Figure> ListFigures(JobResult result) =>
    [
        .. result.Metrics is { MainInterval: { } interval } metrics
            ? (Figure[])[new("concordance", "", metrics.Main!.Value, interval)]
            : [],
        .. ComparisonRow.Table.Read(result)
            .Select(row => new Figure("difference", "", row.Difference, new(row.Low, row.High))),
        .. RiskCalibrationRow.Table.Read(result).Where(row => row.Group == RiskCalibrationRow.Everybody)
            .Select(row => new Figure("observed risk", $"{row.Time}", row.Observed, new(row.Low, row.High))),
    ];

    private static double MeasureCoverage(IEnumerable<Drawn> drawn) =>
        drawn.Average(one => one.Interval.Low <= one.Truth && one.Truth <= one.Interval.High ? 1.0 : 0);

    private static double MeasureWidth(IEnumerable<Drawn> drawn)
    {
        var widths = drawn.Select(one => one.Width).Order().ToList();
        return widths[widths.Count / 2];
    }

    private static string Describe(IGrouping<string, Drawn> figure) =>
        $"{figure.Key}: {figure.Count()} shown, coverage {MeasureCoverage(figure):0.000}, "
        + $"width {MeasureWidth(figure):0.00}";

    private List<string> WriteTables()
    {
        Needs.RequireProgram(Rscript, "r-cran-survival");
        using var process = Process.Start(Rscript, [Path.Combine(Paper.Folder, "cohorts.R"), _folder]);
        process.WaitForExit();
        var json = JsonElement.Parse(File.ReadAllText(Path.Combine(_folder, "models.json")));
        var models = json.EnumerateObject().SelectMany(group => group.Value.EnumerateArray());
        return [.. models.Select(model => model.GetProperty("table").GetString()!)];
    }

    internal sealed record Cohort(string Name, string Time, string Times, string Score, string Second, double Intercept)
    {
        public string ToRisk(string score) => FormattableString.Invariant($"plogis({Intercept} + {score})");
    }

    /// <param name="Width">As a multiple of the exact interval's.</param>
    internal sealed record Drawn(string Figure, double Truth, Interval Interval, double Width);

    private sealed record Figure(string Name, string Time, double Value, Interval Interval)
    {
        public string Key => Name + Time;

        public double Width => Interval.High - Interval.Low;
    }
}
