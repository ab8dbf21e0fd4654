using System.Numerics.Tensors;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Questions;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>The analyses with noise, on 6,000 made-up patients. Aspirin halves a risk of 40 %.</summary>
public sealed class NoisyPaperTests
{
    private const string Logistic = "analysis = regression, family = binomial";
    private const string Hazards = "analysis = regression, family = piecewise-exponential, times = [7, 30]";
    private const string Cox = "analysis = regression, family = cox";
    private const string Effects = $"{Logistic}, formula = \"died ~ aspirin\", effects = aspirin";
    private const string Curves = "analysis = survival, formula = \"Surv(days, died) ~ aspirin\", times = [7, 14, 30]";
    private const string TableOne = "analysis = describe, inputs = [age, sex, died], by = aspirin";
    private const string Score =
        "analysis = validate, target = died, prediction = \"plogis(age / 200 - 0.7 - aspirin)\"";
    private const string Hidden = "FA-4128";

    private const string Patients = """
        SELECT 'h' || i % 5 AS hospital, i % 2 = 0 AS aspirin, 40 + 5 * (luck % 10) AS age, i % 1000 = 1 AS rare,
          if(luck // 10 % 3 = 0, 'F', 'M') AS sex, luck // 100 % 9 AS visits, luck // 1000 % 7 AS crp,
          luck // 10000 % 100 < if(aspirin, 20, 40) AS died, if(died, luck // 1000000 % 30, 60) AS days
        FROM (SELECT range AS i, (md5_number_lower(range::varchar) // 2)::bigint AS luck FROM range(6000))
        """;

    [Test]
    public async Task The_effects_hold_the_risks_their_difference_and_their_ratio()
    {
        var result = await RunAsync(Effects);

        var effects = result.Effects!.Value;
        Assert.That(effects.Select(one => one.Name), Is.EqualTo(["mean:0", "mean:1", "difference:1", "logRatio:1"]));
        foreach (var (effect, truth) in effects.Zip([0.4, 0.2, -0.2, Math.Log(0.5)]))
            Assert.That(effect.Estimate, Is.EqualTo(truth).Within(3 * effect.StandardError!.Value), effect.Name);
        Assert.That(JobResult.Parse(result.ToBytes()).Effects!.Value, Is.EqualTo(effects));
    }

    [Test]
    public async Task A_risk_ratio_of_few_events_has_an_interval_without_an_end()
    {
        var result = await RunAsync($"{Logistic}, formula = \"rare ~ aspirin\", effects = aspirin");

        Assert.That(result.Effects!.Value[^1], Has.Property("Low").Null.And.Property("High").Null);
        Assert.That(result.Terms.Select(term => term.Estimate), Is.All.Null);
        Assert.That(PageText.Read(PageRenderer.Render(result)), Does.Contain("0 to ∞").And.Contain("is unbounded"));
    }

    // Each case compares 50 draws of the noise with the exact figures of the same patients.
    [TestCase(Effects, "difference:1")]
    [TestCase(Curves, "aspirin=1, time 30")]
    [TestCase(TableOne, "age, aspirin=yes")]
    [TestCase(TableOne, "sex = F, all")]
    [TestCase($"{Logistic}, formula = \"died ~ aspirin + age\"", "aspirin")]
    [Category("Slow")]
    public async Task An_estimate_has_no_bias_and_as_much_noise_as_its_result_says(string keys, string figure)
    {
        var truth = Read(figure == "aspirin" ? await RunExactlyAsync(keys) : await RunAsync(keys, epsilon: 1000));
        var run = Open(keys, epsilon: 0.5);

        var results = new List<JobResult>();
        for (var seed = 0ul; seed < 50; seed++)
            results.Add((await run.RunAsync(seed)).Result);

        var shown = results.FindAll(result => double.IsFinite(Read(result)));
        double[] estimates = [.. shown.Select(Read)];
        var said = shown.Select(result => result.FindTable("noise")!.Rows.Single(row => row.Labels[0] == figure).Values)
            .Average(row => row[0] * Math.Sqrt(1 - Math.Pow(1 - row[1], 2)));
        Assert.That(TensorPrimitives.StdDev<double>(estimates), Is.EqualTo(said).Within(30).Percent);
        Assert.That(estimates.Average(), Is.EqualTo(truth).Within(0.6 * said));

        double Read(JobResult result) => figure switch
        {
            "difference:1" => result.Effects!.Value[2].Estimate!.Value,
            "aspirin=1, time 30" => result.Curves[1].Points[2][1],
            "age, aspirin=yes" => ReadTable(result, "age", "mean")[2],
            "sex = F, all" => ReadTable(result, "sex", "share")[0],
            _ => result.Terms[1].Estimate ?? double.NaN,
        };
    }

    [Test]
    [Category("Slow")]
    public async Task With_hardly_any_noise_tables_and_curves_are_the_exact_ones()
    {
        var table = await RunAsync(TableOne, epsilon: 1000);
        var curves = await RunAsync(Curves, epsilon: 1000);

        var exactTable = await RunExactlyAsync(TableOne);
        var exactCurves = await RunExactlyAsync(Curves);
        foreach (var statistic in (string[])["mean", "deviation"])
            Assert.That(ReadTable(table, "age", statistic),
                Is.EqualTo(ReadTable(exactTable, "age", statistic)).Within(0.02));
        var noisyCurve = curves.Curves[1];
        var exactCurve = exactCurves.Curves.Single(one => one.Name == "survival" && one.Group == noisyCurve.Group);
        foreach (var (point, exact) in noisyCurve.Points.Zip(exactCurve.Points))
            Assert.That(point[..3], Is.EqualTo(exact[..3]).Within(2e-4));
    }

    [Test]
    [Category("Slow")]
    public async Task The_exact_piecewise_model_is_a_Poisson_regression_of_the_split_rows()
    {
        const string Split = $"""
            SELECT *, died AND days <= stop AS event, greatest(least(days, stop) - start, 1e-9) AS exposure, start > 0 AS late
            FROM ({Patients}), (VALUES (0, 7), (7, 30)) AS intervals(start, stop) WHERE days > start OR start = 0
            """;
        const string OfSplit = "event ~ late + aspirin + age + offset(log(exposure))";

        var piecewise = await RunExactlyAsync($"{Hazards}, formula = \"Surv(pmin(days, 45), died) ~ aspirin + age\"");

        var poisson = await Paper.RunAsync(
            $"analysis = regression, family = poisson, formula = \"{OfSplit}\", errors = model",
            Split.ReplaceLineEndings(" "));
        Assert.That(piecewise.Terms.Select(term => term.Name),
            Is.EqualTo(["(Intercept)", "interval(7,30]", "aspirin", "age"]));
        Assert.That(List(piecewise), Is.EqualTo(List(poisson)).Within(1e-7));
        Assert.That((piecewise.Ratio, piecewise.Warnings.Length), Is.EqualTo(("hazard ratio", 0)));

        static IEnumerable<double> List(JobResult result) =>
            result.Terms.SelectMany(term => (double[])[term.Estimate!.Value, term.StandardError!.Value]);
    }

    // The node's clip would bias the estimate. So the analysis must leave it nothing to do.
    [TestCase($"{Logistic}, formula = \"died ~ aspirin * age + rare\"")]
    [TestCase("analysis = regression, family = gaussian, formula = \"visits ~ exp(age / 10) + rare\"")]
    [TestCase("analysis = regression, family = poisson, formula = \"visits ~ sex + rare + offset(age / 9)\"")]
    [TestCase($"{Hazards}, formula = \"Surv(days, died) ~ aspirin + ns(age, knots = 60, Boundary.knots = c(40, 90))\"")]
    [TestCase($"{Cox}, formula = \"Surv(days, died) ~ aspirin + strata(sex)\", effects = aspirin, subgroups = [rare]")]
    [TestCase(TableOne)]
    [Category("Slow")]
    public async Task No_patient_exceeds_the_clip(string keys)
    {
        var run = Open(keys);
        run.Observe = async (step, opened) =>
        {
            var patients = await run.Hospitals[1].SplitByPatientAsync(step.Question, default);
            var vector = new double[opened.Length];
            for (var patient = 0; patient < patients.Patients; patient++)
            {
                Array.Clear(vector);
                await patients.WriteAsync(patient, vector, default);
                if (TensorPrimitives.Norm<double>(vector) > 1 + 1e-9)
                    Assert.Fail($"Patient {patient} exceeds the clip in the step '{step.Name}'.");
            }
        };

        Assert.That((await run.RunAsync(1)).Rounds, Is.Not.Empty);
    }

    // Each model is wrong, and its number has a long tail. Weights that follow the inputs would give another slope.
    [TestCase($"{Logistic}, formula = \"I(died | age > 70) ~ exp(age / 5) + aspirin\"")]
    [TestCase("analysis = regression, family = gaussian, formula = \"visits ~ exp(visits) + aspirin\"")]
    [TestCase("analysis = regression, family = poisson, formula = \"visits ~ exp(visits) + offset(age / 50)\"")]
    [TestCase($"{Hazards}, formula = \"Surv(days, died | age > 70) ~ exp(age / 10) + aspirin\"")]
    [Category("Slow")]
    public async Task With_little_noise_a_wrong_model_gives_the_ordinary_fit(string keys)
    {
        var noisy = await RunAsync(keys, epsilon: 100);

        foreach (var (term, exact) in noisy.Terms.Zip((await RunExactlyAsync(keys)).Terms))
            Assert.That(term.Estimate, Is.EqualTo(exact.Estimate).Within(2 * exact.StandardError!.Value), term.Name);
    }

    // The outcome lies between 0 and 6 in both jobs.
    [TestCase("gaussian")]
    [TestCase("poisson")]
    [Category("Slow")]
    public async Task A_generous_range_of_the_outcome_costs_little(string family)
    {
        var tight = await MeasureErrorAsync(6);
        var generous = await MeasureErrorAsync(600);

        Assert.That(generous, Is.LessThan(1.3 * tight));

        async Task<double> MeasureErrorAsync(int maximum)
        {
            var run = Open($"analysis = regression, family = {family}, formula = \"pmin(crp, {maximum}) ~ aspirin\"");
            var errors = new List<double>();
            for (var seed = 0ul; seed < 10; seed++)
                errors.Add((await run.RunAsync(seed)).Result.Terms[1].StandardError!.Value);
            return errors.Average();
        }
    }

    // No histogram sees six patients. A fit that clipped them would find a mean of 0, with a tiny interval.
    [Test]
    [Category("Slow")]
    public async Task A_linear_model_of_a_rare_event_keeps_the_event()
    {
        var run = Open("analysis = regression, family = gaussian, formula = \"rare ~ aspirin\"");

        var intercepts = new List<JobResult.Term>();
        for (var seed = 0ul; seed < 8; seed++)
            intercepts.Add((await run.RunAsync(seed)).Result.Terms[0]);

        const double Truth = 6 / 3000.0;
        Assert.That(intercepts.Count(term => term.Low < Truth && Truth < term.High), Is.AtLeast(4));
        Assert.That(intercepts.Count(term => term.High < Truth), Is.AtMost(1));
    }

    [Test]
    [Category("Slow")]
    public async Task Two_equal_rows_of_a_patient_count_as_one()
    {
        const string Keys = $"{Hazards}, formula = \"Surv(days, died) ~ aspirin + age\"";

        var once = await RunWithRowsAsync(1);
        var twice = await RunWithRowsAsync(2);

        Assert.That(twice.Estimate, Is.EqualTo(once.Estimate!.Value).Within(1e-3));
        Assert.That(twice.StandardError, Is.EqualTo(once.StandardError!.Value).Within(1e-3));

        static async Task<JobResult.Term> RunWithRowsAsync(int rows)
        {
            var patients = Patients.Replace("SELECT 'h'", "SELECT i AS patient, 'h'");
            var query = $"SELECT one.* FROM ({patients}) AS one, range({rows})";
            const string Privacy = "mode = patient-distributed, epsilon = 2, rows-per-patient = 2";
            var run = NoisyRun.Open(Write(Keys, query, Privacy));
            return (await run.RunAsync(1)).Result.Terms.Single(term => term.Name == "aspirin");
        }
    }

    // A tenth of the patients varies ten times as much as the others.
    [Test]
    [Category("Slow")]
    public async Task The_error_of_a_group_that_varies_more_is_the_robust_one()
    {
        const string Formula = "I((1 + 9 * (age > 80)) * (visits - 4)) ~ I(age > 80)";
        const string Keys = $"analysis = regression, family = gaussian, formula = \"{Formula}\"";

        var noisy = await RunAsync(Keys, epsilon: 100);

        var robust = await RunExactlyAsync($"{Keys}, errors = hc0");
        Assert.That(noisy.Terms[1].StandardError, Is.EqualTo(robust.Terms[1].StandardError).Within(15).Percent);
    }

    [Test]
    public async Task A_rare_level_is_hidden_and_the_other_coefficients_are_shown()
    {
        var result = await RunAsync($"{Logistic}, formula = \"died ~ aspirin + age + sex + rare\"");

        Assert.That(result.Terms.Where(term => term.Estimate is null).Select(term => term.Name), Is.EqualTo(["rare"]));
        Assert.That(
            result.Warnings.Single(), Has.Property("Code").EqualTo(Hidden).And.Property("Text").Contains("rare"));
        Assert.That(result.Steps.Sum(step => step.Rounds), Is.EqualTo(16));
    }

    // The third power of at most 6 lies in a range of a billion.
    [Test]
    public async Task A_number_that_the_fit_cannot_adjust_for_hides_all_coefficients()
    {
        var result = await RunAsync($"{Logistic}, formula = \"died ~ aspirin + age + sex + I(pmin(crp, 1000)^3)\"");

        Assert.That(result.Terms.Select(term => term.Estimate), Is.All.Null);
        Assert.That(result.Warnings.Single().Text, Does.Contain("could not adjust for").And.Contain("crp"));
    }

    [Test]
    public async Task An_interval_at_the_end_of_its_range_is_no_point()
    {
        var run = Open("analysis = describe, inputs = [rare], by = aspirin");

        for (var seed = 0ul; seed < 5; seed++)
            Assert.That(ReadTable((await run.RunAsync(seed)).Result, "rare", "share high"), Is.All.GreaterThan(0.002));
    }

    [TestCase($"{Logistic}, formula = \"died ~ aspirin + age\"")]
    [TestCase($"{Hazards}, formula = \"Surv(days, died) ~ aspirin\"")]
    [TestCase(Effects)]
    [TestCase(Curves)]
    [TestCase(TableOne)]
    [TestCase(Score)]
    public async Task Too_few_patients_give_a_warning_and_no_figure_and_the_plan_says_so_before(string keys)
    {
        var run = Open($"{keys}, where = rare");

        var result = (await run.RunAsync(1)).Result;

        Assert.That(run.Run.ComputeRequiredSampleSize(5, run.Hospitals)!.IsMet, Is.False);
        Assert.That(result.Warnings.Select(warning => warning.Code), Has.Some.AnyOf(Hidden, "FA-4082"));
        Assert.That(result.FindTable("noise"), Is.Null, "Each shown figure has a row there.");
        Assert.That(PageRenderer.Render(result), Does.Contain(result.Warnings[0].Code));
    }

    [TestCase($"{Logistic}, formula = \"died ~ aspirin + age\"")]
    [TestCase($"{Hazards}, formula = \"Surv(days, died) ~ aspirin\"")]
    [TestCase(Effects)]
    [TestCase(Curves)]
    [TestCase(TableOne)]
    [TestCase(Score)]
    public async Task Enough_patients_give_a_report_that_explains_its_noise(string keys)
    {
        var run = Open(keys, epsilon: 2);

        var result = (await run.RunAsync(1)).Result;

        Assert.That(run.Run.ComputeRequiredSampleSize(5, run.Hospitals)!.IsMet, Is.True);
        Assert.That(result.Warnings, Is.Empty);
        Assert.That(result.Patients, Has.Property("Hospitals").Null.And.Property("Noise").Positive);
        Assert.That(PageRenderer.Render(JobResult.Parse(result.ToBytes())), Does.Contain("Who must be trusted")
            .And.Contain("Noise in its interval").And.Contain("differentially private, with epsilon = 2"));
    }

    [Test]
    [Category("Slow")]
    public async Task A_simulation_validates_a_score_and_its_interval_holds_the_exact_AUROC()
    {
        var noisy = await Paper.RunTextAsync(Write(Score, Patients, "mode = patient-distributed, epsilon = 8"), ".");

        var (low, high) = noisy.Metrics!.AurocInterval!.Value;
        Assert.That((await RunExactlyAsync(Score)).Metrics!.Auroc, Is.InRange(low, high));
        Assert.That(high - low, Is.LessThan(0.15));
    }

    [TestCase(1, 3000, 1)]
    [TestCase(2, 4500, 0)]
    public async Task A_patient_with_more_rows_than_declared_adds_nothing_and_only_her_hospital_hears_it(
        int rows, int used, int findings)
    {
        const string Query = $"SELECT *, if(aspirin, i, 10000 + i // 20 * 5 + i % 5) AS patient FROM ({Patients})";
        var privacy = $"mode = patient-distributed, epsilon = 100, rows-per-patient = {rows}";
        var run = NoisyRun.Open(Write(TableOne, Query.Replace("SELECT 'h'", "SELECT i, 'h'"), privacy));
        var heard = new HashSet<LocalFinding>();
        run.Hospitals = [.. run.Hospitals.Select(own => own with { OnFinding = finding => heard.Add(finding) })];

        var result = (await run.RunAsync(1)).Result;

        Assert.That(result.Patients!.Used, Is.EqualTo(used).Within(5));
        Assert.That(heard, Has.Count.EqualTo(findings));
    }

    [TestCase($"{Logistic}, formula = \"died ~ age + (1 | hospital)\"", "strata(hospital)")]
    [TestCase($"{Logistic}, formula = \"died ~ age + crp\", mice.m = 5", "complete cases")]
    [TestCase("analysis = regression, family = negative-binomial, formula = \"visits ~ age\"", "family = poisson")]
    [TestCase("analysis = regression, family = fine-gray, formula = \"Surv(days, died) ~ age\"", "family = cox")]
    [TestCase($"{Logistic}, formula = \"died ~ age\", firth = on", "merge rare values")]
    [TestCase($"{Logistic}, formula = \"died ~ age\", by-hospital = on", "interaction with")]
    [TestCase($"{Logistic}, formula = \"died ~ aspirin * age\", effects = aspirin", "subgroups")]
    [TestCase($"{Logistic}, formula = \"visits ~ age\"", "values other than 0 and 1")]
    [TestCase($"{Logistic}, formula = \"died ~ log(visits)\"", "no range of 'log(visits)'")]
    [TestCase("analysis = regression, family = poisson, formula = \"crp ~ age\"", "pmin(")]
    [TestCase("analysis = regression, family = gaussian, formula = \"I(1 / (visits - 3)) ~ age\"", "no range")]
    [TestCase("analysis = validate, target = died, prediction = \"age / 50\"", "between 0 and 1")]
    public void What_has_no_proof_is_refused_with_its_alternative(string keys, string words) => Assert.That(
        () => Open(keys), Throws.TypeOf<FaultException>().With.Property("Faults").Some.Matches<Fault>(
            fault => $"{fault.What} {fault.Fix}".Contains(words)));

    [Test]
    public async Task Pmin_gives_an_outcome_its_range()
    {
        var result = await RunAsync("analysis = regression, family = poisson, formula = \"pmin(crp, 4) ~ sex\"");

        Assert.That(result.Terms[0].Estimate, Is.EqualTo(Math.Log(18 / 7.0)).Within(0.05));
    }

    private static double[] ReadTable(JobResult result, string column, string statistic) =>
        result.FindTable("patients")!.Rows.First(row => row.Labels[0] == column && row.Labels[2] == statistic).Values;

    private static async Task<JobResult> RunAsync(string keys, double epsilon = 1) =>
        (await Open(keys, epsilon).RunAsync(seed: 1)).Result;

    private static Task<JobResult> RunExactlyAsync(string keys) =>
        Paper.RunTextAsync(Write(keys, Patients, "mode = off"), ".");

    private static NoisyRun Open(string keys, double epsilon = 1) =>
        NoisyRun.Open(
            Write(keys, Patients, FormattableString.Invariant($"mode = patient-distributed, epsilon = {epsilon}")));

    private static string Write(string keys, string query, string privacy) => $$"""
        job {
          name = paper, {{keys}}
          privacy { {{privacy}} }
          dictionary {
            age { type = number, minimum = 0, maximum = 110, step = 1 }, visits { type = number, minimum = 0, maximum = 8 }
            days { type = number, minimum = 0, maximum = 2000, step = 1 }, crp { type = number, minimum = 0 }
            sex { type = category, values = [F, M] }, aspirin.type = boolean, rare.type = boolean, died.type = boolean
          }
          data.query = "{{query.ReplaceLineEndings(" ")}}"
        }
        """;
}
