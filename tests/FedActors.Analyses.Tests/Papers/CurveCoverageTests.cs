using FedActors.Core.Results;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Survival curves with noise, on samples from the cohorts of cohorts.R. The truth is the exact analysis of
/// all rows. The Cake target <c>Coverage</c> draws 200 samples for each case, and gives the figures of
/// docs/research/private-survival.md.</summary>
[Category(Needs.Programs)]
public sealed class CurveCoverageTests
{
    private const string Weighted = "hospitals-alike = true, propensity { formula = ";

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-curves-").FullName;

    private static int Samples => Resampling.IsFull ? 200 : 4;

    private List<Resampling> Models =>
        field ??= [.. CohortCoverageTests.RunR(_folder).Values.SelectMany(models => models)];

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [TestCase("gbsg", 1, "Surv(days, died) ~ hormon", "times = [365, 1095], rmean = 1095")]
    [TestCase("colon", 3, "Surv(days, died) ~ rx", "times = [365, 1825], rmean = 1825")]
    [TestCase("mgus2", 1, "Surv(months, died) ~ sex", "times = [6, 60, 120], rmean = 120")]
    [TestCase("mgus2", 8, "Surv(months, died) ~ sex", "times = [6, 60, 120], rmean = 120")]
    [TestCase("nwtco", 1, "Surv(days, died) ~ unfavourable", "times = [365, 1825], rmean = 1825")]
    [TestCase("flchain", 1, "Surv(days, died) ~ sex", "times = [30, 1825, 4500], rmean = 3650")]
    [TestCase("transplant", 3, "Surv(days, died) ~ sex", "times = [30, 180], rmean = 365")]
    [TestCase("rotterdam", 1, "Surv(pmin(days, 1825), died & days <= 1825) ~ grade3", "times = [1825], rmean = 1825")]
    [TestCase("rotterdam", 3, "Surv(days, died) ~ chemo",
        $"times = [1095, 2555], rmean = 2555, {Weighted}\"chemo ~ age + grade3\", estimand = overlap }}")]
    [TestCase("flchain", 1, "Surv(days, died) ~ sex",
        $"times = [1825, 3650], rmean = 3650, {Weighted}\"sex ~ age + mgus\", estimand = ate }}")]
    public async Task The_intervals_cover_the_exact_figures(string table, double epsilon, string formula, string keys)
    {
        var model = Models.First(model => model.Table.Contains($"'{table}.csv'"));
        var job = $"name = coverage, analysis = survival, formula = \"{formula}\", {keys}\n{model.Table}";
        var exact = await Paper.RunTextAsync($"job {{ {job}\nhospitals-alike = true, privacy.mode = off }}", _folder);
        var truths = ListFigures(exact).FindAll(figure => double.IsFinite(figure.Low + figure.High));

        var samples = await DrawAsync(job, epsilon, model.Rows);

        var shown = truths.ConvertAll(truth => samples.SelectMany(figures => figures)
            .Where(figure => figure.Name == truth.Name && double.IsFinite(figure.Low)).ToList());
        var covered = truths.Zip(shown, MeasureCoverage).ToList();
        var widths = truths.Zip(shown, MeasureWidth).Order().ToList();
        var shareShown = shown.Average(figures => figures.Count) / Samples;
        var worst = truths[covered.IndexOf(covered.Min())].Name;
        TestContext.Out.WriteLine($"{table}, {formula}, epsilon {epsilon}: shown {shareShown:0.00}, coverage "
            + $"{covered.Average():0.000}, worst {covered.Min():0.000} ({worst}), "
            + $"width {widths[widths.Count / 2]:0.00}");
        Assert.That(shareShown, Is.AtLeast(0.8));
        Assert.That(covered.Average(), Is.AtLeast(Resampling.IsFull ? 0.92 : 0.75));
        if (Resampling.IsFull)
            Assert.That(covered.Min(), Is.AtLeast(0.88));
    }

    // A median's interval has no upper end if the band stays above one half.
    private static double MeasureCoverage(Figure truth, List<Figure> shown) => shown
        .Select(figure => figure.Low <= truth.Value && !(figure.High < truth.Value) ? 1.0 : 0).DefaultIfEmpty(1)
        .Average();

    private static double MeasureWidth(Figure truth, List<Figure> shown) => shown
        .Select(figure => (figure.High - figure.Low) / (truth.High - truth.Low)).Where(double.IsFinite)
        .DefaultIfEmpty(double.PositiveInfinity).Average();

    private static List<Figure> ListFigures(JobResult result) =>
    [
        .. from curve in result.Curves
           where curve.Name == "survival"
           from point in curve.Points
           select new Figure($"{curve.Group} at {point[0]}", point[1], point[3], point[4]),
        .. from row in result.FindTable("medians")?.Rows ?? []
           select new Figure($"median of {row.Labels[0]}", row.Values[0], row.Values[1], row.Values[2]),
        .. from effect in result.Effects ?? []
           where effect.Estimate is not null
           select new Figure(effect.Name, effect.Estimate!.Value, effect.Low!.Value, effect.High!.Value),
    ];

    private async Task<List<List<Figure>>> DrawAsync(string job, double epsilon, int rows)
    {
        var privacy = FormattableString.Invariant($"privacy {{ mode = patient-distributed, epsilon = {epsilon} }}");
        var run = NoisyRun.Open($"job {{ {job}\n{privacy} }}", _folder);
        var all = PatientRecords.All(run.Hospitals.Select(own => own.Train));
        var rowsOfHospital = rows / run.Hospitals.Length;
        var samples = new List<List<Figure>>();
        for (var sample = 0; sample < Samples; sample++)
        {
            var seed = (ulong)(1000 * job.Length + sample);
            var random = new SplitMix64(seed);
            run.Hospitals = [.. run.Hospitals.Select(_ => Resampling.Draw(all, rowsOfHospital, random.NextUniform))];
            samples.Add(ListFigures((await run.RunAsync(seed)).Result));
        }
        return samples;
    }

    private sealed record Figure(string Name, double Value, double Low, double High);
}
