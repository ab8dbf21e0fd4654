using FedActors.Core.Results;
using FedActors.Reports;
using FedActors.Statistics.FormulaFits.Hospitals;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Survival curves with noise, on 6,000 made-up patients at three hospitals. Follow-up ends on day 180.
/// </summary>
public sealed class NoisyCurveTests
{
    private const string Curves = "formula = \"Surv(days, died) ~ drug\"";
    private const string Weights = "propensity { formula = \"drug ~ old\", estimand = overlap }";
    private const string HalfAYear = "least(180, 1 + luck // 1000000000 % 600)";

    // Each is the chance of the drug, and then the hazard.
    private const string Trial = "0.5 AS chance, if(u < 0.5, 0.7, 1) * (1 + site) / 250 AS hazard";
    private const string SickGetDrug = "0.1 + 0.4 * site AS chance, if(u < chance, 0.7, 1) * 3 ** site / 600 AS hazard";
    private const string SickGetPlacebo = "0.1 + 0.4 * site AS chance, 3 ** site / 600 AS hazard";
    private const string OldGetDrug = "if(old, 0.7, 0.2) AS chance, if(old, 3, 1) / 300 AS hazard";
    private const string DrugAtOneHospital = "if(site = 0, 1, 0) AS chance, if(old, 3, 1) / 300 AS hazard";

    [TestCase("times = [180]")]
    [TestCase("times = [3, 170, 180]")]
    [TestCase("times = [100]")]
    public async Task Points_medians_and_means_are_right_at_any_times(string times)
    {
        var keys = $"{Curves}, {times}, rmean = 150";

        var noisy = await RunAsync(keys, Trial, epsilon: 30);

        var exact = await RunExactlyAsync(keys, Trial);
        foreach (var (point, truth) in ListPoints(noisy).Zip(ListPoints(exact)))
            Assert.That(point[..3], Is.EqualTo(truth[..3]).Within(0.002));
        Assert.That(ListPoints(noisy), Has.Count.EqualTo(ListPoints(exact).Count));
        Assert.That(ListMedians(noisy), Is.EqualTo(ListMedians(exact)).Within(2));
        Assert.That(noisy.Effects!.Value.Select(effect => effect.Estimate),
            Is.EqualTo(exact.Effects!.Value.Select(effect => effect.Estimate)).Within(0.3));
        Assert.That(noisy.Tests!.Value[0].Statistic, Is.EqualTo(exact.Tests!.Value[0].Statistic).Within(5).Percent);
    }

    [TestCase("formula = \"Surv(days, died) ~ drug + strata(old)\", times = [90]", OldGetDrug)]
    [TestCase("formula = \"Surv(days, fate) ~ drug\", times = [90]", Trial)]
    [TestCase("formula = \"Surv(months, died) ~ drug\", times = [1, 4]", Trial)]
    [TestCase($"{Curves}, times = [90], {Weights}", OldGetDrug)]
    [TestCase($"{Curves}, times = [90], {Weights}", SickGetDrug)]
    [TestCase($"{Curves}, times = [90], {Weights}, hospitals-alike = true", DrugAtOneHospital)]
    public async Task With_little_noise_curves_and_tests_are_the_exact_ones(string keys, string world)
    {
        var noisy = await RunAsync(keys, world, epsilon: 90);

        var exact = await RunExactlyAsync(keys, world);
        Assert.That(ListPoints(noisy).Select(point => point[1]),
            Is.EqualTo(ListPoints(exact).Select(point => point[1])).Within(0.006));
        Assert.That(ListPoints(noisy).Select(point => point[2]),
            Is.EqualTo(ListPoints(exact).Select(point => point[2])).Within(15).Percent);
        Assert.That(noisy.Tests!.Value.Select(test => Math.Sqrt(test.Statistic)),
            Is.EqualTo(exact.Tests!.Value.Select(test => Math.Sqrt(test.Statistic))).Within(0.6));
        Assert.That(noisy.FindTable("balance") is null, Is.EqualTo(exact.FindTable("balance") is null));
    }

    [Test]
    public async Task A_trial_needs_no_times_and_stays_pooled_although_its_hospitals_differ_in_risk()
    {
        var result = await RunAsync(Curves, Trial, epsilon: 1);

        Assert.That(result.Warnings, Is.Empty);
        Assert.That(ListPoints(result)[^1][0], Is.EqualTo(180));
        Assert.That(result.Tests!.Value[0].P, Is.LessThan(0.001));
        Assert.That(PageRenderer.Render(JobResult.Parse(result.ToBytes())), Does.Contain("<svg"));
    }

    // A few patients are followed for years, and the noise can lift that end of a curve far above its start.
    [Test]
    public async Task The_noisy_end_of_a_long_follow_up_does_not_move_the_early_points()
    {
        const string rareDeaths = "0.5 AS chance, if(v > 0.8, 1 / 250, 1e-9) AS hazard";
        const string longTail = "least(2000, ceil(150 * ((luck // 1000000000 % 10000 + 1) / 10000) ** -0.3))";
        var keys = $"{Curves}, times = [14, 60, 140], rmean = 400";
        var exact = ListPoints(await Paper.RunTextAsync(Write(keys, rareDeaths, "mode = off", seen: longTail), "."));
        var run = NoisyRun.Open(Write(keys, rareDeaths, "epsilon = 2", seen: longTail));

        for (var seed = 0ul; seed < 40; seed++)
        {
            var result = (await run.RunAsync(seed)).Result;

            var noisy = ListPoints(result);
            // No falling curve has a larger area than this.
            var largest = 14 + 46 * noisy[0][1] + 80 * noisy[1][1] + 260 * noisy[2][1];
            Assert.That(result.Effects!.Value[0].Estimate, Is.Null.Or.AtMost(largest), $"Seed {seed}");
            var errors = noisy.Zip(exact, (point, truth) => Math.Abs(point[1] - truth[1]) / point[2]);
            Assert.That(errors.ToList(), Has.Count.EqualTo(6).And.All.LessThan(3), $"Seed {seed}");
        }
    }

    [Test]
    public async Task A_drug_that_helps_at_every_hospital_does_not_seem_to_harm()
    {
        var results = new List<JobResult>();
        for (var seed = 0ul; seed < 20; seed++)
        {
            var run = NoisyRun.Open(Write($"{Curves}, rmean = 90", SickGetDrug, "epsilon = 1", seed));
            results.Add((await run.RunAsync(seed)).Result);
        }

        Assert.That(results.Select(result => result.IsWithinHospitals), Is.All.True);
        Assert.That(results.Select(result => result.Effects!.Value[^1].Estimate), Is.All.Null);
        var ratios = results.ConvertAll(result => result.FindTable("within-hospitals")!.Rows.Single().Values);
        TestContext.Out.WriteLine($"Mean hazard ratio {ratios.Average(ratio => ratio[0]):0.000}");
        Assert.That(ratios.Average(ratio => ratio[0]), Is.EqualTo(0.7).Within(0.05));
        Assert.That(ratios.Count(ratio => ratio[1] < 0.7 && 0.7 < ratio[2]), Is.AtLeast(17));
    }

    [TestCase("")]
    [TestCase(Weights)]
    public async Task Groups_that_are_hospitals_are_compared_only_if_these_are_alike(string weights)
    {
        var refused = await RunAsync($"{Curves}\n{weights}", DrugAtOneHospital, epsilon: 3);
        var alike = await RunAsync($"{Curves}, hospitals-alike = true\n{weights}", DrugAtOneHospital, epsilon: 3);

        Assert.That(refused.Tests, Is.Null);
        Assert.That(PageRenderer.Render(refused), Does.Contain("hospitals-alike = true"));
        Assert.That(alike.Tests!.Value.Single().P, Is.GreaterThan(0.01));
        Assert.That(alike.Warnings, Is.Empty);
    }

    [TestCase("", OldGetDrug, " + strata(old)")]
    [TestCase("", SickGetPlacebo, "")]
    [TestCase(Weights, SickGetPlacebo, "")]
    [TestCase(Weights, OldGetDrug, "")]
    [Category("ManyRuns")]
    public async Task The_noise_gives_a_drug_without_effect_no_small_p_value(string keys, string world, string strata)
    {
        var job = $"formula = \"Surv(days, died) ~ drug{strata}\"\n{keys}";

        var tests = new List<ResultTest>();
        for (var seed = 0ul; seed < 30; seed++)
        {
            var run = NoisyRun.Open(Write(job, world, "epsilon = 0.7", seed));
            tests.AddRange((await run.RunAsync(seed)).Result.Tests ?? []);
        }

        TestContext.Out.WriteLine($"{tests.Count} tests, mean chi-square {tests.Average(test => test.Statistic):0.00}");
        Assert.That(tests, Has.Count.AtLeast(25));
        Assert.That(tests.Average(test => test.Statistic), Is.InRange(0.3, 1.8));
    }

    private static List<double[]> ListPoints(JobResult result) =>
    [
        .. result.Curves.Where(curve => curve.Name is "survival" or "incidence").SelectMany(curve => curve.Points)
            .Select(point => point.ToArray()),
    ];

    private static List<double> ListMedians(JobResult result) =>
        [.. result.FindTable("medians")!.Rows.SelectMany(row => row.Values)];

    private static async Task<JobResult> RunAsync(string keys, string world, int epsilon) =>
        (await NoisyRun.Open(Write(keys, world, $"epsilon = {epsilon}")).RunAsync(seed: 1)).Result;

    private static Task<JobResult> RunExactlyAsync(string keys, string world) =>
        Paper.RunTextAsync(Write(keys, world, "mode = off"), ".");

    // The months have no maximum, and are coded 0.5, 1.5 and so on.
    private static string Write(string keys, string world, string privacy, ulong seed = 0, string seen = HalfAYear)
    {
        var query = $"""
            SELECT 'h' || site AS hospital, old, u < chance AS drug, ceil(-ln(v) / hazard) AS life,
              least(life, seen) AS days, life <= seen AS died, floor(days / 30) + 0.5 AS months,
              if(died, if(luck % 7 < 3, 'stroke', 'other'), 'alive') AS fate
            FROM (SELECT *, {world} FROM (
              SELECT i % 3 AS site, luck, luck // 7 % 2 = 0 AS old, luck // 100 % 1000 / 1000 AS u,
                (luck // 100000 % 10000 + 0.5) / 10000 AS v, {seen} AS seen
              FROM (SELECT range AS i, (md5_number_lower(range || '-{seed}') // 2)::bigint AS luck FROM range(6000))))
            """;
        return $$"""
            job {
              name = curves, analysis = survival, {{keys}}
              privacy { {{privacy}} }
              dictionary {
                days { type = number, minimum = 0, maximum = 2000, step = 1 }
                months { type = number, minimum = 0, step = 0.5 }
                fate { type = category, values = [alive, stroke, other] }
                drug.type = boolean, old.type = boolean, died.type = boolean
              }
              data.query = "{{query.ReplaceLineEndings(" ")}}"
            }
            """;
    }
}
