using FedActors.Core.Results;
using FedActors.Reports.Papers;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Regression;
using FedActors.Statistics.Survival;
using FedActors.Tables.Faults;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>What small groups do to a regression. A changed job must equal the job that a researcher
/// would have written with the same change.</summary>
[Category("Slow")]
public sealed class SmallGroupTests
{
    private const string Regression = "analysis = regression, family";
    private const string Logistic = $"{Regression} = binomial";

    // The first three patients are rare. They are also the whole hospital "tiny".
    private const string Planted = "SELECT * REPLACE (if(n <= 3, 'tiny', hospital) AS hospital), n <= 3 AS rare, "
        + "CASE WHEN n <= 3 THEN 'x' WHEN n <= 60 THEN 'y' WHEN n <= 200 THEN 'v' ELSE 'w' END AS kind, "
        + "CASE WHEN n <= 3 THEN 1 WHEN n <= 150 THEN 2 WHEN n <= 200 THEN 3 ELSE 4 END AS stage, "
        + "CASE WHEN n <= 3 THEN 2 ELSE died END AS ending, nth <= if(sex = 'F', 3, 50) AS uneven, "
        + "if(n % 5 = 0, NULL, age) AS x, if(n <= 3, NULL, sbp) AS stray "
        + "FROM (SELECT *, row_number() OVER () AS n, row_number() OVER (PARTITION BY sex) AS nth FROM 'ward.csv')";

    // Of 40 patients with each value, 3 with 'a' have the event, and 15 or 20 of the others.
    private const string FewEvents = "SELECT range % 4 AS hospital, chr(97 + (range // 40)::INT) AS kind, "
        + "range % 40 < [3, 15, 20, 12][1 + range // 40] AS sick, range * 7 % 31 AS age FROM range(160)";

    [TestCase("binomial", "sick ~ age + rare", "sick ~ age")]
    [TestCase("binomial", "sick ~ I(1 - rare)", "sick ~ 1")]
    [TestCase("binomial", "sick ~ sex + I(age * rare)", "sick ~ sex")]
    [TestCase("binomial", "sick ~ uneven * sex", "sick ~ uneven + sex")]
    [TestCase("binomial", "sick ~ sex + ns(age, knots = 97, Boundary.knots = c(30, 110))", "sick ~ sex")]
    [TestCase("multinomial", "arm ~ age * rare", "arm ~ age")]
    public async Task A_term_with_a_small_group_is_left_out_and_the_result_names_the_smaller_model(
        string family, string asked, string fitted)
    {
        var changed = await Paper.RunAsync($"{Regression} = {family}, formula = \"{asked}\"", Planted);
        var written = await Paper.RunAsync($"{Regression} = {family}, formula = \"{fitted}\"", Planted);

        Assert.That(changed.Formula, Is.EqualTo(fitted));
        Assert.That(changed.Terms.Take(written.Terms.Length), Is.EqualTo(written.Terms));
        Assert.That(changed.Terms.Skip(written.Terms.Length).Select(term => term.Estimate), Is.All.Null, "exposure");
        Assert.That(ListChanges(changed), Has.One.Contain("left out").And.One.EndsWith(SmallCounts.Remedies));
        Assert.That(changed.Patients!.Used, Is.EqualTo(600));
    }

    [TestCase("binomial", "sick ~ kind + age", "'kind' ('x')")]
    [TestCase("binomial", "sick ~ age + hospital", "'hospital' ('tiny')")]
    [TestCase("gaussian", "sbp ~ factor(stage) * sex", "'factor(stage)' ('1')")]
    public async Task A_small_level_loses_its_patients(string family, string formula, string level)
    {
        var keys = $"{Regression} = {family}, formula = \"{formula}\"";

        var changed = await Paper.RunAsync(keys, Planted);
        var written = await Paper.RunAsync($"{keys}, where = \"!rare\", minimum-count = 1", Planted);

        Assert.That(changed.Patients!.LeftOut,
            Is.EqualTo([new LeftOutPatients($"a small level of {level}", PublishedCount.Hidden)]));
        Assert.That(ListChanges(changed).Single(), Does.EndWith(SmallCounts.Remedies));
        Assert.That(changed.Score, Is.Not.Null);
        AssertEqual(changed.Terms, written.Terms);
    }

    [Test]
    public async Task An_imputation_loses_no_patient_for_a_small_level_that_the_formula_has_joined()
    {
        var result = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ I(kind == 'w') + x\", mice.m = 2", Planted);

        Assert.That(result.Patients!.Used, Is.EqualTo(600));
    }

    [Test]
    public async Task A_category_whose_levels_are_all_small_loses_its_term()
    {
        const string Tiny = "SELECT range % 4 AS hospital, range * 7 % 31 AS age, range * 5 % 13 AS sbp, "
            + "chr(97 + (range // 4)::INT) AS kind FROM range(40)";

        var result = await Paper.RunAsync($"{Regression} = gaussian, formula = \"sbp ~ age + kind\"", Tiny);

        Assert.That(result.Formula, Is.EqualTo("sbp ~ age"));
        Assert.That(result.Patients!.Used, Is.EqualTo(40));
    }

    [Test]
    public async Task A_group_that_meets_no_other_shows_no_true_count_as_its_expected_events()
    {
        var result = await Paper.RunAsync("analysis = survival, formula = \"Surv(days, died) ~ hospital\"", Planted);

        var rows = LogRankRow.Table.Read(result).ToList();
        Assert.That(rows.Select(row => row.Expected), Is.Not.Empty.And.EqualTo(rows.Select(row => row.Observed.Value)));
    }

    [TestCase($"{Regression} = cox, formula = \"Surv(days, died) ~ age + strata(kind)\"", Planted)]
    [TestCase($"{Regression} = fine-gray, formula = \"Surv(days, ending) ~ age\", etype = 1", Planted)]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", where = \"!rare\"", Planted)]
    [TestCase($"{Logistic}, formula = \"sick ~ I(kind %in% c('x', 'y'))\"", Planted)]
    [TestCase($"{Logistic}, formula = \"sick ~ kind + age\"", FewEvents)]
    public async Task No_rule_touches_strata_causes_filters_joined_levels_or_few_events(string keys, string query)
    {
        var usual = await Paper.RunAsync(keys, query);
        var exact = await Paper.RunAsync($"{keys}, minimum-count = 1", query);

        Assert.That(usual.Terms, Is.EqualTo(exact.Terms));
        Assert.That(usual.Covariance, Is.EqualTo(exact.Covariance));
        Assert.That(usual.Score?.Prediction, Is.EqualTo(exact.Score?.Prediction));
        Assert.That(ListChanges(usual), Is.Empty);
    }

    // The hospitals have 22, 21 and 1 patients with a transplant. In 3.0, the other means gave her creatinine.
    [Test]
    public async Task By_hospital_omits_a_term_that_would_give_the_value_of_one_patient()
    {
        const string Keys = $"{Regression} = gaussian, formula = \"crea ~ 0 + factor(transplant)\"";
        const string Query = "SELECT chr(97 + (range // 100)::INT) AS hospital, 50 + range * 37 % 71 AS crea, "
            + "range % 100 < [22, 21, 1][1 + range // 100] AS transplant FROM range(300)";

        var plain = await Paper.RunAsync(Keys, Query);
        var result = await Paper.RunAsync($"{Keys}, by-hospital = on", Query);

        Assert.That(result.Terms, Is.EqualTo(plain.Terms));
        Assert.That(HospitalEstimateRow.Table.Read(result), Is.Empty);
        Assert.That(HeterogeneityRow.Table.Read(result), Is.Empty);
        Assert.That(string.Concat(result.Warnings), Does.Contain("omits 'factor(transplant)'"));
    }

    [TestCase("binomial", "sick")]
    [TestCase("gaussian", "sbp")]
    public async Task A_random_intercept_leaves_a_small_hospital_out_and_warns(string family, string outcome)
    {
        var keys = $"{Regression} = {family}, formula = \"{outcome} ~ age + (1 | hospital)\"";

        var all = await Paper.RunAsync(keys, Planted);
        var others = await Paper.RunAsync(keys, $"SELECT * FROM ({Planted}) WHERE hospital <> 'tiny'");

        AssertEqual(all.Terms, others.Terms);
        Assert.That(all.Patients!.Used, Is.EqualTo(others.Patients!.Used));
        Assert.That(all.Patients.LeftOut.Single().Patients.Value, Is.NaN);
        Assert.That(string.Join('\n', all.Warnings), Does.Contain("their hospital has fewer than 5"));
    }

    // Hospital a has no event.
    [TestCase("binomial", "sick", "")]
    [TestCase("binomial", "sick", ", errors = hc0")]
    [TestCase("poisson", "visits", "")]
    [TestCase("gaussian", "sbp", "")]
    public async Task Absolute_effects_are_the_same_with_strata_and_with_the_hospital_as_a_term(
        string family, string outcome, string keys)
    {
        const string Query = "SELECT * REPLACE (if(hospital = 'a', 0, sick) AS sick) FROM 'ward.csv'";
        var job = $"{Regression} = {family}, effects = treated{keys}, formula = \"{outcome} ~ treated + age + ";

        var strata = await Paper.RunAsync($"{job}strata(hospital)\"", Query);
        var term = await Paper.RunAsync($"{job}hospital\"", Query);

        Assert.That(term.Converged, Is.True);
        Assert.That(term.Terms.Where(one => one.Estimate is null).Select(one => one.Name), Is.SubsetOf(["hospitala"]));
        Assert.That(strata.Effects!.Value.Select(effect => effect.StandardError), Has.Exactly(4).Positive);
        AssertEqual(strata.Effects.Value, term.Effects!.Value);
        Assert.That(MarginalRow.Table.Read(strata).Select(row => row.UnconditionalStandardError),
            Is.EqualTo(MarginalRow.Table.Read(term).Select(row => row.UnconditionalStandardError)).Within(1e-6));
    }

    [TestCase($"{Logistic}, formula = \"sick ~ treated\", effects = treated, subgroups = [rare, sex]", "no estimate")]
    [TestCase($"{Logistic}, formula = \"sick ~ rare + age\", effects = rare, subgroups = [sex]", "the model")]
    [TestCase($"{Logistic}, formula = \"sick ~ treated\", propensity.formula = \"treated ~ age + rare\"", "propensity")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", propensity.formula = \"rare ~ age\"", "ignores job.propensity")]
    [TestCase($"{Logistic}, formula = \"sick ~ factor(rare)\", effects = \"factor(rare)\", subgroups = [sex]", "left")]
    [TestCase($"{Regression} = cox, formula = \"Surv(days, died) ~ factor(rare)\"", "patients are therefore left out")]
    [TestCase($"{Logistic}, formula = \"sick ~ x\", mice {{ m = 5, auxiliary = [kind, rare] }}", "job.mice")]
    [TestCase($"{Logistic}, formula = \"sick ~ kind\", contrasts.two = \"kindx - kindy\"",
        "patients are therefore left out")]
    [TestCase($"{Regression} = cox, formula = \"Surv(days, died) ~ rare\"", "left out")]
    [TestCase(
        $"{Regression} = piecewise-exponential, formula = \"Surv(n, died) ~ age\", times = [100, 597, 600]", "last")]
    public async Task No_other_small_group_ends_a_job(string keys, string change)
    {
        var result = await Paper.RunAsync(keys, Planted);

        Assert.That(ListChanges(result), Has.Some.Contain(change));
    }

    [Test]
    public async Task Stray_missing_values_cost_no_patient()
    {
        var all = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ x\", mice.m = 5", Planted);
        var stray = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ x + stray\", mice.m = 5", Planted);

        Assert.That(stray.Patients!.Used, Is.EqualTo(all.Patients!.Used));
    }

    [Test]
    public async Task The_arms_have_rounded_events_and_exact_risks()
    {
        const string Arms = "factor(kind, levels = c('c', 'a', 'b', 'd'))";

        var result =
            await Paper.RunAsync($"{Logistic}, formula = \"sick ~ {Arms} + age\", effects = \"{Arms}\"", FewEvents);

        var arms = ArmRow.Table.Read(result);
        Assert.That(arms.Select(arm => arm.Events.Value), Is.EqualTo([20, double.NaN, 15, 10]));
        Assert.That(arms.Select(arm => 40 * arm.Risk), Is.EqualTo([20, 3, 15, 12]).Within(1e-9));
        Assert.That(PaperTables.CreateAll(result).First().Rows[0], Has.Member("≤7/40 (7.5)"));
    }

    [Test]
    public async Task A_warning_names_the_level_that_replaces_a_small_reference()
    {
        var result = await Paper.RunAsync(
            $"{Regression} = gaussian, formula = \"sbp ~ factor(kind, levels = c('x', 'v', 'w', 'y'))\"", Planted);

        Assert.That(result.Terms.Skip(1).Select(term => term.Name[^1]), Is.EqualTo("wy"));
        Assert.That(ListChanges(result), Has.One.Contain("The reference is now 'v'"));
    }

    private static IEnumerable<string> ListChanges(JobResult result) =>
        result.Warnings.Where(one => one.Code == AnalysisFaults.InputsChanged.Code()).Select(one => one.Text);

    private static void AssertEqual(IEnumerable<JobResult.Term> actual, IEnumerable<JobResult.Term> expected)
    {
        Assert.That(ListNumbers(actual), Is.EqualTo(ListNumbers(expected)).Within(1e-6));

        static List<double?> ListNumbers(IEnumerable<JobResult.Term> terms) =>
            [.. terms.SelectMany(term => new[] { term.Estimate, term.StandardError })];
    }
}
