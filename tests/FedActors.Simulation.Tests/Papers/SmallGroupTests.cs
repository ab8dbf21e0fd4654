using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Regression;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;

namespace FedActors.Simulation.Tests.Papers;

/// <summary>What small groups and small cells do to a regression. A changed job must equal the job that a researcher
/// would have written with the same change.</summary>
[Category("Slow")]
public sealed class SmallGroupTests
{
    private const string Regression = "analysis = regression, family";
    private const string Logistic = $"{Regression} = binomial";

    // The first three patients are rare. They are also the whole hospital "tiny".
    private const string Planted = "SELECT * REPLACE (if(n <= 3, 'tiny', hospital) AS hospital), n <= 3 AS rare, "
        + "CASE WHEN n <= 3 THEN 'x' WHEN n <= 60 THEN 'y' WHEN n <= 200 THEN 'v' ELSE 'w' END AS kind, "
        + "CASE WHEN n <= 60 THEN 'z' WHEN n <= 200 THEN 'v' ELSE 'w' END AS joined, "
        + "CASE WHEN n <= 3 THEN 1 WHEN n <= 150 THEN 2 WHEN n <= 200 THEN 3 ELSE 4 END AS stage, "
        + "CASE WHEN n <= 3 THEN 2 ELSE died END AS ending, nth <= if(sex = 'F', 3, 50) AS uneven, "
        + "if(n % 5 = 0, NULL, age) AS x, if(n <= 3, NULL, sbp) AS stray, if(n % 5 = 0 OR n = 1, NULL, sbp) AS nearly "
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
    [TestCase("cox", "Surv(days, died) ~ age + strata(rare)", "Surv(days, died) ~ age")]
    public async Task A_term_that_cannot_be_joined_is_left_out_and_the_result_names_the_smaller_model(
        string family, string asked, string fitted)
    {
        var changed = await Paper.RunAsync($"{Regression} = {family}, formula = \"{asked}\"", Planted);
        var written = await Paper.RunAsync($"{Regression} = {family}, formula = \"{fitted}\"", Planted);

        Assert.That(changed.Formula, Is.EqualTo(fitted));
        Assert.That(changed.Terms, Is.EqualTo(written.Terms));
        Assert.That(ListChanges(changed), Has.One.Contain("left out"));
    }

    [TestCase("binomial", "sick ~ kind + age", "sick ~ joined + age", "x y")]
    [TestCase("multinomial", "kind ~ age", "joined ~ age", "x y")]
    [TestCase("gaussian", "sbp ~ factor(stage)", "sbp ~ cut(stage, c(0, 2, 3, 4))", "1 2")]
    [TestCase("ordinal", "factor(stage) ~ age", "cut(stage, c(0, 2, 3, 4)) ~ age", "1 2")]
    public async Task A_small_level_joins_the_next_smallest_or_its_neighbour(
        string family, string asked, string fitted, string values)
    {
        var changed = await Paper.RunAsync($"{Regression} = {family}, formula = \"{asked}\"", Planted);
        var written = await Paper.RunAsync($"{Regression} = {family}, formula = \"{fitted}\"", Planted);

        Assert.That(changed.Joined.Single().Values, Is.EqualTo(values.Split(' ')));
        Assert.That(changed.Terms.Select(term => term.Estimate), Has.None.Null);
        AssertEqual(changed.Terms, written.Terms);
    }

    [Test]
    public async Task The_formula_that_predicts_gives_each_joined_value_the_joined_coefficient()
    {
        var result = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ kind\"", Planted);

        Assert.That(result.Score!.Prediction, Does.Contain("(kind %in% c('x', 'y'))").Or.Contain("c(\"x\", \"y\")"));
    }

    [Test]
    public async Task Small_hospitals_join_as_other_centres_and_fit_one_model_together()
    {
        var term = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ age + hospital\"", Planted);
        var own = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ age\", by-hospital = on", Planted);
        var names = string.Join(", ", own.Joined.Single().Values.Select(name => $"'{name}'"));
        var pooled = await Paper.RunAsync(
            $"{Logistic}, formula = \"sick ~ age\", where = \"hospital %in% c({names})\"", Planted);

        Assert.That(term.Terms[^1].Name, Is.EqualTo("hospitalother centres"));
        var row = HospitalEstimateRow.Table.Read(own)[^1];
        Assert.That(row.Hospital, Is.EqualTo("other centres"));
        Assert.That(row.Estimate, Is.EqualTo(pooled.Terms[1].Estimate).Within(1e-9));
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
        Assert.That(all.Patients.Total, Is.NaN);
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

    [TestCase($"{Logistic}, formula = \"sick ~ treated\", effects = treated, subgroups = [rare, sex]", "job.subgroups")]
    [TestCase($"{Logistic}, formula = \"sick ~ rare + age\", effects = rare, subgroups = [sex]", "the model")]
    [TestCase($"{Logistic}, formula = \"sick ~ treated\", propensity.formula = \"treated ~ age + rare\"", "propensity")]
    [TestCase($"{Logistic}, formula = \"sick ~ age\", propensity.formula = \"rare ~ age\"", "without job.propensity")]
    [TestCase($"{Logistic}, formula = \"sick ~ x + stray\", mice.m = 5", "lack 'stray'. They are left out")]
    [TestCase($"{Logistic}, formula = \"sick ~ x + nearly\", mice.m = 5", "lack 'nearly' and have 'x'")]
    [TestCase($"{Logistic}, formula = \"sick ~ x\", mice {{ m = 5, auxiliary = [kind, rare] }}", "job.mice")]
    [TestCase($"{Logistic}, formula = \"sick ~ kind\", contrasts.two = \"kindx - kindy\"", "count as one")]
    [TestCase($"{Regression} = cox, formula = \"Surv(days, died) ~ rare\"", "left out")]
    [TestCase($"{Regression} = fine-gray, formula = \"Surv(days, ending) ~ age\", etype = 1", "count as censored")]
    [TestCase(
        $"{Regression} = piecewise-exponential, formula = \"Surv(n, died) ~ age\", times = [3, 100, 200]", "job.times")]
    public async Task No_other_small_group_ends_a_job(string keys, string change)
    {
        var result = await Paper.RunAsync(keys, Planted);

        Assert.That(ListChanges(result), Has.Some.Contain(change));
    }

    [Test]
    public async Task Stray_missing_values_cost_only_their_own_patients()
    {
        var all = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ x\", mice.m = 5", Planted);
        var stray = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ x + stray\", mice.m = 5", Planted);

        Assert.That(stray.Patients!.Used, Is.EqualTo(all.Patients!.Used - 3));
    }

    [Test]
    public async Task A_small_cell_in_the_reference_hides_every_comparison_and_the_proposed_reference_works()
    {
        var first = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ kind + age\"", FewEvents);
        var advice = first.Warnings.Single(warning => warning.Code == JobFaults.FiguresHidden.Code()).Text;
        var term = advice[advice.IndexOf("factor(", StringComparison.Ordinal)..advice.IndexOf(
            " in its place", StringComparison.Ordinal)];

        var second = await Paper.RunAsync($"{Logistic}, formula = \"\"\"sick ~ {term} + age\"\"\"", FewEvents);

        Assert.That(
            first.Terms.Select(one => one.Estimate is not null), Is.EqualTo([false, false, false, false, true]));
        Assert.That(second.Terms.Select(one => one.Estimate is not null), Is.EqualTo([true, false, true, true, true]));
        Assert.That(second.Score, Is.Null);
    }

    [Test]
    public async Task A_saturated_model_also_hides_the_smallest_level_that_would_give_the_small_one()
    {
        const string Formula = "sick ~ factor(kind, levels = c('c', 'a', 'b', 'd'))";

        var result = await Paper.RunAsync($"{Logistic}, formula = \"{Formula}\"", FewEvents);

        Assert.That(result.Terms.Select(one => one.Estimate is not null), Is.EqualTo([true, false, true, false]));
        Assert.That(StatisticRow.Fit.Read(result).Single(row => row.Statistic == "deviance").Value, Is.NaN);
    }

    [Test]
    public async Task An_adjusted_risk_does_not_give_back_the_events_that_cover_a_small_cell()
    {
        const string Arms = "factor(kind, levels = c('c', 'a', 'b', 'd'))";

        var result =
            await Paper.RunAsync($"{Logistic}, formula = \"sick ~ {Arms} + age\", effects = \"{Arms}\"", FewEvents);

        Assert.That(ArmRow.Table.Read(result).Select(row => row.Events), Is.EqualTo([20, double.NaN, 15, double.NaN]));
        Assert.That(
            result.Effects!.Value.Take(4).Select(one => one.Estimate is null), Is.EqualTo([false, true, false, true]));
        Assert.That(result.Terms[3].Estimate, Is.Null);
    }

    [Test]
    public async Task A_subgroup_that_is_also_a_covariate_covers_its_small_cell()
    {
        const string Query = $"SELECT *, kind IN ('a', 'b') AS first, kind IN ('a', 'c') AS drug FROM ({FewEvents})";

        var result = await Paper.RunAsync(
            $"{Logistic}, formula = \"sick ~ drug + first\", effects = drug, subgroups = [first]", Query);

        Assert.That(result.Effects!.Value.TakeLast(2).Select(effect => effect.Estimate), Is.All.Null);
    }

    [Test]
    public async Task A_reference_that_joins_others_stays_the_reference()
    {
        var result = await Paper.RunAsync(
            $"{Regression} = gaussian, formula = \"sbp ~ factor(kind, levels = c('x', 'v', 'w', 'y'))\"", Planted);

        Assert.That(result.Terms.Skip(1).Select(term => term.Name[^1]), Is.EqualTo("vw"));
        Assert.That(ListChanges(result), Has.One.Contain("now means 'other'"));
    }

    [Test]
    public async Task A_table_hides_what_two_cuts_of_one_column_or_the_moments_of_three_values_would_give()
    {
        const string Keys = "analysis = describe, inputs = [high, higher, score], "
            + "variables { high.is = \"x >= 60\", higher.is = \"x >= 62\" }, "
            + "dictionary { x { type = number, step = 1 }, score.type = number }";
        const string Query =
            "SELECT range % 3 AS hospital, range AS x, if(range < 2, 3, 1 + range % 2) AS score FROM range(200)";

        var rows = PatientsRow.Table.Read(await Paper.RunAsync(Keys, Query));

        Assert.That(rows.Where(row => row is { Value: "yes", Statistic: "patients" }).Select(row => row.All),
            Is.EqualTo([140, double.NaN]));
        Assert.That(rows.Single(row => row.Statistic == "deviation").All, Is.NaN);
    }

    [Test]
    public async Task A_small_pair_of_groups_hides_the_covariances_and_the_contrast_that_would_give_one()
    {
        const string Query = "SELECT *, n <= 20 AS a, n BETWEEN 19 AND 60 AS b FROM (SELECT *, row_number() OVER () AS "
            + "n FROM 'ward.csv')";
        const string Keys = $"{Regression} = gaussian, formula = \"sbp ~ a + b + age\", "
            + "contrasts { both = \"a + b\", older = \"a + 10 * age\" }";

        var result = await Paper.RunAsync(Keys, Query);

        Assert.That(result.Covariance![1], Has.Exactly(1).Not.NaN);
        Assert.That(result.Terms.Select(term => term.StandardError), Has.None.Null);
        Assert.That(
            result.Effects!.Value.Where(one => one.Estimate is null).Select(one => one.Name), Is.EqualTo(["both"]));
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
