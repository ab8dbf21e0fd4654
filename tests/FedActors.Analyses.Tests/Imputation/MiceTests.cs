using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FedActors.Analyses.Tests.Papers;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Imputation;

namespace FedActors.Analyses.Tests.Imputation;

/// <summary>Multiple imputation of the made-up patients that reference.R writes.</summary>
[Category("Slow")]
public sealed partial class MiceTests
{
    private const string All = "SELECT * FROM 'gaps.csv'";
    private const string Numbered = "(SELECT *, row_number() OVER () AS n FROM 'gaps.csv')";
    private const string Trial = "family = gaussian, formula = \"week12 ~ drug + base\"";
    private const int Patients = 1200;

    private static readonly string Folder =
        Path.Combine(Checkout.Root, "tests", "FedActors.Analyses.Tests", "Imputation");

    private static readonly JsonObject Reference =
        JsonNode.Parse(File.ReadAllText(Path.Combine(Folder, "reference.json")))!.AsObject();

    private static readonly string[] Quick =
    [
        "log2", "variable", "outcome", "binary-outcome", "count-outcome", "number, strata(hospital)",
        "class, strata(hospital)",
    ];

    private static IEnumerable<TestCaseData> Cases => Reference.Select(one =>
        Quick.Contains(one.Key) ? new TestCaseData(one.Key) : new TestCaseData(one.Key).SetCategory("ManyRuns"));

    // With 20 imputations, chance moves an estimate by up to 0.16 standard errors, and its error by a tenth.
    [TestCaseSource(nameof(Cases))]
    public async Task An_imputation_keeps_all_patients_and_agrees_with_Rs_mice(string name)
    {
        var expected = Reference[name]!;
        var error = (double)expected["error"]!;

        var result = await RunAsync(
            $"{expected["keys"]}, mice {{ m = 20, maxit = 5, auxiliary = {expected["auxiliary"]!.ToJsonString()} }}");

        var slope = result.Terms.First(term => term.Name != "(Intercept)");
        Assert.That(slope.Estimate, Is.EqualTo((double)expected["estimate"]!).Within(error / 2));
        Assert.That(slope.StandardError, Is.EqualTo(error).Within(25).Percent);
        Assert.That(result.Patients!.Used, Is.EqualTo(Patients));
        Assert.That(ListLosses(result), Is.Empty);
        Assert.That(result.Warnings.Select(warning => warning.Text), Has.None.Contain("is skewed"));
    }

    [Test]
    public async Task A_skewed_number_is_warned_of_and_the_proposed_logarithm_works()
    {
        var first = await RunAsync("family = binomial, formula = \"died ~ crp\", mice.m = 2");
        var advice = first.Warnings.Single(one => one.Text.StartsWith("'crp' is skewed", StringComparison.Ordinal));
        var term = Proposal().Match(advice.Text).Groups[1].Value;

        var second = await RunAsync($"family = binomial, formula = \"died ~ {term}\", mice.m = 2");

        Assert.That(second.Terms[1].Name, Does.StartWith("log(crp"));
        Assert.That(second.Warnings.Select(warning => warning.Text), Has.None.Contain("is skewed"));
    }

    [Test]
    public async Task A_number_that_is_still_skewed_on_its_scale_is_warned_of()
    {
        var result = await RunAsync("family = binomial, formula = \"died ~ sqrt(crp)\", mice.m = 2");

        Assert.That(result.Warnings.Select(warning => warning.Text), Has.One.StartWith("'sqrt(crp)' is skewed"));
    }

    [Test]
    public async Task A_logarithm_that_only_some_patients_need_costs_no_patient()
    {
        var result =
            await RunAsync("family = binomial, formula = \"died ~ ifelse(area > 20, log(area - 20), 0)\", mice.m = 2");

        Assert.That(result.Patients!.Used, Is.EqualTo(Patients));
    }

    [Test]
    public async Task Missing_outcomes_are_warned_of_and_the_proposed_auxiliary_keeps_their_patients()
    {
        var first = await RunAsync($"{Trial}, mice.m = 2");
        var second = await RunAsync($"{Trial}, mice {{ m = 2, auxiliary = [week4] }}");

        Assert.That(ListLosses(first), Has.One.StartWith("Nothing was imputed").And.One.Contain("mice.auxiliary"));
        Assert.That(ListLosses(second), Is.Empty);
        Assert.That(ImputedRow.Table.Read(second),
            Is.EqualTo([new ImputedRow("week12", second.SmallCounts.Round(Patients - first.Patients!.Used))]));
    }

    [TestCase($"{Trial}, mice.complete = [week12]", "no value in 'week12'")]
    [TestCase("family = binomial, formula = \"died ~ sbp + start\", mice.complete = [start]", "no value in 'start'")]
    [TestCase("family = cox, formula = \"Surv(days, relapse) ~ sbp\"", "does not impute times or events")]
    public async Task Patients_whose_value_is_not_imputed_are_left_out_with_a_warning(string keys, string cause)
    {
        var result = await RunAsync($"{keys}, mice.m = 2, mice.auxiliary = [week4]");

        Assert.That(result.Patients!.Used, Is.LessThan(Patients));
        Assert.That(ListLosses(result), Has.One.Contain(cause));
    }

    [Test]
    public async Task The_proposed_numbers_of_imputations_and_cycles_work()
    {
        const string Job = "family = gaussian, formula = \"albumin ~ sbp + smokes\"";
        const string Query = $"{All} WHERE base = 34";

        var first = await RunAsync($"{Job}, mice {{ m = 2, maxit = 1 }}", Query);
        var keys = first.Warnings.Select(warning => RaisedKey().Match(warning.Text)).Where(match => match.Success)
            .Select(match => $"{match.Groups[1]} = {match.Groups[2]}").ToList();
        var second = await RunAsync($"{Job}, {string.Join(", ", keys)}", Query);

        Assert.That(keys, Has.Count.EqualTo(2));
        Assert.That(second.Methods, Has.One.Contain("in 5 cycles"));
    }

    [TestCase("log(pmax(sbp - least, 0.1))\"", Patients)]
    [TestCase("log(sbp - least)\", mice.complete = [sbp, least]", null)]
    public async Task Each_remedy_for_a_term_that_no_draw_suits_works(string remedy, int? patients)
    {
        const string Job = "family = binomial, mice.m = 2, formula = \"poor ~";
        const string Query = "SELECT *, if(sbp IS NULL, 1000, 10) AS least FROM 'gaps.csv'";

        var refusal = Assert.ThrowsAsync<FaultException>(() => RunAsync($"{Job} log(sbp - least)\"", Query))!;
        var result = await RunAsync($"{Job} {remedy}", Query);

        // The hospitals find this fault, so the remedies are in their logs.
        Assert.That(refusal.Message, Does.Contain("could not answer the step 'fit'"));
        Assert.That(result.Patients!.Used, patients is null ? Is.LessThan(Patients) : Is.EqualTo(patients));
    }

    [Test]
    public async Task A_hospital_without_any_value_gets_those_of_the_others()
    {
        var result = await RunAsync(
            "family = poisson, formula = \"attacks ~ drug + sbp + smokes + strata(hospital)\", "
            + "mice { m = 3, maxit = 2, auxiliary = [week4] }",
            "SELECT * REPLACE (if(hospital = 'a', NULL, sbp) AS sbp, if(hospital = 'b', NULL, smokes) AS smokes, "
            + "if(hospital = 'c', NULL, attacks) AS attacks) FROM 'gaps.csv'");

        Assert.That(result.Patients!.Used, Is.EqualTo(Patients));
        Assert.That(result.Terms.Select(term => term.StandardError), Has.Exactly(3).InRange(1e-4, 0.5));
    }

    [Test]
    public async Task The_patterns_of_a_real_cohort_cost_no_patient()
    {
        // As in R's pbc, a block lacks several laboratory values, and 10 patients have a pattern of their own.
        const string Query = "SELECT hospital, days, event, if(n <= 106 OR n IN (201, 202), NULL, base) AS copper, "
            + "if(n <= 134, NULL, week4) AS chol, if(n <= 136, NULL, albumin) AS trig, "
            + "if(n IN (1, 2), NULL, n % 7) AS protime, if(n BETWEEN 3 AND 9 OR n IN (301, 302, 303, 304), NULL, "
            + $"n % 11) AS platelet FROM {Numbered}";

        var result = await RunAsync("family = cox, mice { m = 2, maxit = 1 }, "
            + "formula = \"Surv(days, event) ~ log(copper) + chol + log(trig) + protime + platelet\"", Query);

        Assert.That(result.Patients!.Used, Is.EqualTo(Patients));
        Assert.That(ImputedRow.Table.Read(result), Has.Exactly(5).Items);
    }

    private static Task<JobResult> RunAsync(string keys, string query = All) => Paper.RunTextAsync(
        $"job {{\nname = gaps, analysis = regression\n{keys}\ndata.query = \"{query}\"\n}}", Folder);

    private static List<string> ListLosses(JobResult result) =>
        [.. result.Warnings.Where(one => one.Code == ImputationFaults.NotImputed.Code()).Select(one => one.Text)];

    [GeneratedRegex(@"Raise (mice\.\w+) to at least (\d+)")]
    private static partial Regex RaisedKey();

    [GeneratedRegex("write (.+) in its place")]
    private static partial Regex Proposal();
}
