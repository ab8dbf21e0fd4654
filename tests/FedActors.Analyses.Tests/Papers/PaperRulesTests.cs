using System.Xml.Linq;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Reports.Papers;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Regression;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>What the analyses with formulas refuse, hide, and warn of.</summary>
[Category("Slow")]
public sealed class PaperRulesTests
{
    private const string Logistic = "analysis = regression, family = binomial";
    private const string Cox = "analysis = regression, family = cox";

    // Three patients are rare, and one of them is a woman.
    private const string Rare = "SELECT *, (row_number() OVER (PARTITION BY sex) <= if(sex = 'F', 1, 2)) AS rare, "
        + "row_number() OVER (PARTITION BY sex) <= if(sex = 'F', 3, 50) AS uneven FROM 'ward.csv'";

    [TestCase($"{Logistic}, formula = \"rare ~ age\"", "rare = 1")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", where = rare", "The filter selects")]
    [TestCase("analysis = regression, family = multinomial, formula = \"factor(sick + 2 * rare) ~ age\"", "rare")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", weights = rare, weights-are = frequency",
        "The job can use")]
    [TestCase($"{Cox}, formula = \"Surv(days, rare) ~ age\"", "'rare'")]
    [TestCase("analysis = survival, formula = \"Surv(days, rare) ~ sex\"", "'rare'")]
    [TestCase("analysis = validate, target = rare, prediction = \"age / 200\"", "rare = 1")]
    public void A_small_group_ends_the_job_and_is_named(string keys, string group)
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => Paper.RunAsync(keys, Rare))!;

        Assert.That(refusal.ExitCode, Is.EqualTo(ExitCode.Refused));
        Assert.That(refusal.Message, Does.Contain("FA-2076").And.Contain(group).And.Contain(SmallCounts.Remedies));
    }

    [TestCase("age / 200", 0)]
    [TestCase("1 - age / 200", 1)]
    public async Task An_AUROC_below_chance_gets_a_warning(string prediction, int warnings)
    {
        var result = await Paper.RunAsync($"analysis = validate, target = sick, prediction = \"{prediction}\"");

        Assert.That(result.Warnings.Select(one => $"{one}"), Has.Exactly(warnings).Contain("AUROC is below 0.5"));
    }

    [TestCase($"{Logistic}, formula = \"sick ~ age\", times = [7]", "only family = cox or piecewise-exponential")]
    [TestCase(
        $"{Logistic}, formula = \"sick ~ age\", patients-per-coefficient = 301", "fewer than 301 patients per")]
    [TestCase($"{Logistic}, formula = \"grade ~ age\"", "values other than 0 and 1")]
    [TestCase("analysis = regression, family = poisson, formula = \"crp ~ age\"", "not a count")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", weights = \"age - 70\", weights-are = sampling", "below 0")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", weights = w", "what its weights mean")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", weights-are = sampling", "has no weights")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", weights = w, weights-are = frequency", "not a whole number")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", weights = w, weights-are = sampling, errors = model", "robust")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", ties = breslow", "only a Cox model")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", frith = on", "Did you mean 'firth'?")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", inputs = [age]", "'inputs' is not a key of")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", training.l2 = 1", "'training' is not a key of")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", model.kind = mlp", "'model' is not a key of")]
    [TestCase(
        $"{Logistic}, formula = \"sick ~ treated\", propensity.formula = \"treated ~ age\", errors = model", "robust")]
    [TestCase($"{Logistic}, formula = \"sick ~ treated\", propensity.formula = \"treated ~ I(2 * treated)\"",
        "no finite fit")]
    [TestCase($"{Logistic}, formula = \"sick ~ age + strata(hospital)\", firth = on", "no strata(hospital)")]
    [TestCase($"{Cox}, formula = \"Surv(days, sex) ~ age\"", "which value of 'sex' is the event")]
    [TestCase($"{Cox}, formula = \"Surv(days, cause) ~ age\"", "several causes")]
    [TestCase($"{Cox}, formula = \"Surv(days, died) ~ 1\"", "no coefficient")]
    [TestCase("analysis = survival, formula = \"Surv(days, died) ~ sex\", times = [30.5]", "not a multiple of 1")]
    [TestCase("analysis = survival, formula = \"Surv(days, died) ~ sex\", times = [90, 30]", "ascending order")]
    [TestCase("analysis = survival, formula = \"Surv(days, died) ~ sbp\"", "a category is needed")]
    [TestCase("analysis = validate, target = sick, prediction = age", "not between 0 and 1")]
    [TestCase("analysis = validate, model.from = nowhere", "does not contain a readable result")]
    [TestCase("analysis = regresion", "Did you mean 'regression'?")]
    public void A_job_that_would_mislead_is_refused_with_its_cause(string keys, string cause) =>
        Assert.That(() => Paper.RunAsync(keys), Throws.InstanceOf<FaultException>().With.Message.Contains(cause));

    [Test]
    public async Task Times_that_differ_only_by_a_rounding_error_are_tied()
    {
        const string Query = "SELECT *, (age / 10)::DOUBLE AS s, "
            + "((age + days // 20) / 10)::DOUBLE AS u FROM 'ward.csv'";

        var computed = await Paper.RunAsync($"{Cox}, formula = \"Surv(u - s, died) ~ sex\"", Query);
        var whole = await Paper.RunAsync(
            $"{Cox}, formula = \"Surv(t, died) ~ sex\"", "SELECT *, days // 20 AS t FROM 'ward.csv'");

        Assert.That(computed.Terms[0].Estimate, Is.EqualTo(whole.Terms[0].Estimate).Within(1e-12));
    }

    [Test]
    public async Task The_AUROC_of_a_score_does_not_depend_on_its_calibration()
    {
        var calibrated = await Paper.RunAsync(
            "analysis = validate, target = sick, prediction = \"plogis(age / 20 - 4)\"");
        var far = await Paper.RunAsync("analysis = validate, target = sick, prediction = \"plogis(5 + age / 1e4)\"");

        Assert.That(far.Metrics!.Auroc, Is.EqualTo(calibrated.Metrics!.Auroc).Within(1e-3));
    }

    [TestCase($"{Logistic}, formula = \"sick ~ age\", leave-one-hospital-out = on", "far from those of a refit",
        "SELECT * REPLACE (if(hospital = 'a', age > 55, sick = 1 AND age > 80) AS sick) FROM 'ward.csv'")]
    [TestCase("analysis = survival, formula = \"Surv(days, died) ~ site\"", "does not compare all groups",
        "SELECT *, if(hospital = 'a', 'x', sex) AS site FROM 'ward.csv'")]
    [TestCase($"{Cox}, formula = \"Surv(days - 50, died) ~ age\"", "is below 0", "FROM 'ward.csv'")]
    [TestCase("analysis = validate, target = sick, prediction = risk", "count as tied",
        "SELECT *, if(sex = 'F', 0.1, 0.9) + sick * 1e-7 AS risk FROM 'ward.csv'")]
    public async Task A_method_that_does_not_suit_the_patients_says_so(string keys, string warning, string query) =>
        Assert.That((await Paper.RunAsync(keys, query)).Warnings.Select(one => one.Text), Has.Some.Contain(warning));

    [TestCase($"{Logistic}, formula = \"sick ~ age\", errors = model", "Set errors = cluster")]
    [TestCase($"{Cox}, formula = \"Surv(days, died) ~ age\", errors = cluster", "Surv(start, stop, event)")]
    [TestCase("analysis = regression, family = poisson, formula = \"visits ~ age\", errors = model",
        "times as much as Poisson counts")]
    [TestCase("analysis = regression, family = negative-binomial, formula = \"sick ~ age\"", "theta is infinite")]
    [TestCase($"{Logistic}, formula = \"sick ~ log(visits)\"", "logarithm of 0")]
    [TestCase($"{Logistic}, formula = \"sick ~ age + sex\", where = \"sex == 'F'\"", "'sex' has no coefficient")]
    [TestCase($"{Logistic}, formula = \"sick ~ I(sick * smokes) + age\"",
        "no finite estimate exists for 'I(sick * smokes)'.")]
    [TestCase($"{Cox}, formula = \"Surv(days - 1, died) ~ age\"", "were not tested")]
    [TestCase($"{Logistic}, formula = \"sick ~ treated\", propensity.formula = \"treated ~ I(age * visits^4)\", "
        + "propensity.estimand = overlap, by-hospital = on, minimum-count = 30", "omits 'treated'")]
    public async Task A_doubtful_result_says_why(string keys, string warning)
    {
        var result = await Paper.RunAsync(keys, "SELECT *, person AS patient FROM 'ward.csv'");

        Assert.That(string.Join('\n', result.Warnings), Does.Contain(warning));
    }

    [Test]
    public async Task The_times_only_say_where_the_curve_is_printed()
    {
        const string Keys = "analysis = survival, formula = \"Surv(days, died) ~ 1\"";

        var coarse = await Paper.RunAsync($"{Keys}, times = [150, 300]");
        var daily = await Paper.RunAsync($"{Keys}, times = [{string.Join(", ", Enumerable.Range(1, 300))}]");
        var chosen = await Paper.RunAsync(Keys);

        // The time, the survival, its error and its interval.
        static List<double[]> List(JobResult result) =>
            [.. result.Curves[0].Points.Where(point => point[0] <= 300).Select(point => point.Take(5).ToArray())];
        Assert.That(List(chosen), Has.Count.GreaterThan(2));
        foreach (var point in List(coarse).Concat(List(chosen)))
            Assert.That(point, Is.EqualTo(List(daily)[(int)point[0] - 1]));
        Assert.That(coarse.Warnings.Concat(daily.Warnings).Concat(chosen.Warnings), Is.Empty);
    }

    // At hospital d, so many patients with and without the outcome have the drug. Elsewhere, ten of each have it.
    [TestCase(1, 0, "")]
    [TestCase(2, 2, "")]
    [TestCase(8, 0, "abc")]
    [TestCase(0, 0, "abc")]
    [TestCase(2, 19, "abcd")]
    public async Task A_term_has_estimates_by_hospital_unless_those_without_one_hold_a_small_group(
        int sick, int well, string hospitals)
    {
        var result = await Paper.RunAsync(
            $"{Logistic}, formula = \"sick ~ drug + age\", by-hospital = on", GiveDrug(sick, well));

        var rows = HospitalEstimateRow.Table.Read(result).Where(row => double.IsFinite(row.Estimate))
            .ToLookup(row => row.Term, row => row.Hospital);
        Assert.That(string.Concat(rows["drug"]), Is.EqualTo(hospitals));
        Assert.That(string.Concat(rows["age"]), Does.StartWith("abc"));
    }

    [Test]
    public async Task A_small_group_is_found_for_any_two_declared_codes()
    {
        const string Dictionary =
            "dictionary { sick.type = boolean, code { type = number, minimum = 1, maximum = 2 } }";
        var query = $"SELECT *, 2 - drug::INT AS code FROM ({GiveDrug(1, 2)})";

        var result =
            await Paper.RunAsync($"{Logistic}, formula = \"sick ~ code\", by-hospital = on, {Dictionary}", query);

        Assert.That(HospitalEstimateRow.Table.Read(result), Is.Empty);
    }

    [Test]
    public async Task A_hospital_without_the_reference_category_does_not_publish_another_comparison_under_its_name()
    {
        var result = await Paper.RunAsync(
            $"{Logistic}, formula = \"sick ~ arm + age\", by-hospital = on, minimum-count = 1",
            "SELECT * FROM 'ward.csv' WHERE hospital <> 'a' OR arm <> 'A'");

        var lacking = HospitalEstimateRow.Table.Read(result).Where(row => double.IsNaN(row.Estimate));
        Assert.That(lacking.Select(row => $"{row.Hospital} {row.Term}"), Is.EqualTo(["a armB", "a armC"]));
    }

    [Test]
    public async Task A_hospital_without_events_adds_nothing_to_a_model_with_its_own_intercept()
    {
        const string Keys = $"{Logistic}, formula = \"sick ~ age + strata(hospital)\"";

        var with = await Paper.RunAsync(Keys, "SELECT * FROM 'ward.csv' WHERE hospital <> 'd' OR sick = 0");
        var without = await Paper.RunAsync(Keys, "SELECT * FROM 'ward.csv' WHERE hospital <> 'd'");

        Assert.That(with.Converged, Is.True);
        Assert.That(with.Terms[0].Estimate, Is.EqualTo(without.Terms[0].Estimate).Within(1e-9));
    }

    [Test]
    public async Task The_unit_of_the_weights_changes_no_estimate()
    {
        const string Keys = $"{Logistic}, formula = \"sick ~ age\", errors = hc0";

        var plain = await Paper.RunAsync($"{Keys}, weights = w, weights-are = precision");
        var tiny = await Paper.RunAsync($"{Keys}, weights = \"w / 1e11\", weights-are = precision");

        Assert.That(tiny.Terms[1].Estimate, Is.EqualTo(plain.Terms[1].Estimate).Within(1e-9));
        Assert.That(tiny.Terms[1].StandardError, Is.EqualTo(plain.Terms[1].StandardError).Within(1e-9));
    }

    [Test]
    public async Task The_stated_error_bounds_the_quartiles_of_numbers_with_many_digits()
    {
        var ages = File.ReadLines(Path.Combine(Paper.Folder, "ward.csv")).Skip(1).Select(line => line.Split(','))
            .Select(cells => SharedFolder.Number(cells[2]) + SharedFolder.Number(cells[9]) / 7).Order().ToList();

        var result = await Paper.RunAsync(
            "analysis = describe, inputs = [x]", "SELECT hospital, age + w / 7 AS x FROM 'ward.csv'");

        var numbers = ResultNumbers.List(result);
        var error = numbers["patients/x//quartile error/all"];
        Assert.That(error, Is.InRange(1e-9, numbers["patients/x//deviation/all"] / 100));
        Assert.That(numbers["patients/x//median/all"], Is.EqualTo((ages[299] + ages[300]) / 2).Within(error));
    }

    [TestCase($"{Logistic}, formula = \"sick ~ I(age < 70) + arm\", by-hospital = on, leave-one-hospital-out = on, "
        + "minimum-count = 1", 6)]
    [TestCase("analysis = survival, formula = \"Surv(days, cause) ~ I(age < 70)\", times = [50, 100, 200]", 1)]
    [TestCase("analysis = validate, target = sick, prediction = \"age / 150\"", 3)]
    public async Task Each_figure_is_a_valid_file_of_SVG_and_the_report_has_the_methods(string keys, int figures)
    {
        var result = await Paper.RunAsync(keys);

        var files = Figures.List(result).Select(figure => XDocument.Parse(PageRenderer.Render(figure))).ToList();
        Assert.That(files.Select(file => $"{file.Root!.Name}"),
            Has.Exactly(figures).EqualTo("{http://www.w3.org/2000/svg}svg"));
        Assert.That(string.Concat(files), Does.Not.Contain("NaN"));
        Assert.That(PageRenderer.Render(result), Does.Contain("We analysed 600 patients from 4 hospitals."));
    }

    private static string GiveDrug(int sick, int well) => "SELECT *, row_number() OVER (PARTITION BY hospital, sick) "
        + $"<= if(hospital = 'd', if(sick = 1, {sick}, {well}), 10) AS drug FROM 'ward.csv'";
}
