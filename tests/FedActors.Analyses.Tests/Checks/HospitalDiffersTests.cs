using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>What the checks of the hospitals' data find, and what they leave alone.</summary>
public sealed class HospitalDiffersTests
{
    private const string Logistic = "analysis = regression, family = binomial";
    private const string Inputs = "age, crp, weight, excess, visits, stage, drug, smoker, treated";

    private const string Everything = $"{Logistic}, formula = "
        + "\"died ~ age + log2(crp) + weight + excess + visits + stage + drug + smoker + treated\"";

    private static readonly string[] Analyses =
    [
        Everything,
        $"target = died, inputs = [{Inputs}]",
        "formula = \"died ~ age + log(crp)\"",
        $"analysis = describe, by = died, inputs = [{Inputs}]",
        "analysis = regression, family = cox, formula = \"Surv(days, died) ~ age + crp\"",
        "analysis = survival, formula = \"Surv(days, died) ~ drug\", times = [30, 90], where = \"!is.na(crp)\"",
        "analysis = validate, target = died, prediction = \"plogis(0.05 * age + 0.008 * crp - 4)\"",
    ];

    private static IEnumerable<TestCaseData> Faults =>
    [
        Case("crp", 1, (value, _) => value / 10, "is far"),
        Case("crp", 2, (value, _) => value * 10, "is far"),
        Case("weight", 1, (value, _) => value * 2.2, "is far"),
        Case("weight", 2, (value, _) => value * 1000, "is far"),
        Case("excess", 1, (value, _) => value * 10, "is far"),
        Case("visits", 1, (value, _) => value * 7, "is far"),
        Case("age", 1, (value, _) => 2026 - value, "is far"),
        Case("weight", 1, (_, _) => 0, "is constant"),
        Case("smoker", 2, (_, _) => 0, "is constant"),
        Case("stage", 1, (_, _) => 1, "is constant"),
        Case("weight", 1, (value, row) => row % 20 == 0 ? 0 : value, "has a spike"),
        Case("age", 2, (value, row) => row / 4 % 3 == 0 ? 65 : value, "has a spike"),
        Case("smoker", 1, (value, _) => 1 - value, "differs from the other hospitals in the distribution"),
        Case("stage", 1, (value, _) => 2 - value, "differs from the other hospitals in the distribution"),
        Case("treated", 1, (value, _) => 1 - value, "does not relate to the outcome"),
        Case("weight", 1, (value, row) => row % 100 == 0 ? value : double.NaN, "is empty or nearly empty"),
        Case("age", 1, (value, row) => row < 8 ? 999 : value, "has values that are far from the rest"),
    ];

    [TestCaseSource(nameof(Analyses))]
    public async Task Sound_data_give_no_finding(string job)
    {
        var clinics = new MadeUpClinics();

        var result = await clinics.RunAsync(job);

        Assert.That(ListFindings(result), Is.Empty);
        Assert.That(clinics.Dealt.Findings, Is.Empty);
        Assert.That(result.Patients!.Hospitals, Is.EqualTo(4));
        Assert.That(result.Methods, Has.One.StartsWith("We analysed 2,000 patients from 4 hospitals."));
    }

    [TestCaseSource(nameof(Analyses))]
    public async Task Every_analysis_notices_another_unit_and_only_that_hospital_learns_the_details(string job)
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil("crp", 1, (value, _) => value / 10);

        var result = await clinics.RunAsync(job);

        Assert.That(ListFindings(result).Single(), Does.StartWith("FA-4108: At one hospital, 'crp' is far"));
        var (hospital, finding) = clinics.Dealt.Findings.Single();
        Assert.That((hospital, finding.Text.Any(char.IsDigit)), Is.EqualTo((0, false)));
        Assert.That(finding.Details,
            Does.Match(@"The mean is \d\.?\d? here, compared with \d\d at the other hospitals"));
    }

    [TestCaseSource(nameof(Analyses))]
    public async Task Every_analysis_notices_a_swapped_outcome(string job)
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil("died", 1, (value, _) => 1 - value);

        var result = await clinics.RunAsync(job);

        Assert.That(ListFindings(result), Has.One.StartsWith("FA-4112: At one hospital, the outcome 'died' contra"));
        Assert.That(clinics.Dealt.Findings.Select(one => one.Hospital), Is.All.Zero);
    }

    [TestCaseSource(nameof(Faults))]
    public async Task A_warning_names_the_column_and_the_kind(
        string column, int hospitals, Func<double, int, double> change, string kind)
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil(column, hospitals, change);

        var result = await clinics.RunAsync(Everything);

        Assert.That(ListFindings(result), Has.One.Contains($"'{column}' {kind}"));
    }

    [TestCase("stage", "ordinal", "stage ~ age + crp + treated")]
    [TestCase("stage", "multinomial", "stage ~ age + crp + treated")]
    [TestCase("visits", "poisson", "visits ~ age + crp + treated")]
    [TestCase("visits", "gaussian", "visits ~ age + crp + treated + (1 | hospital)")]
    public async Task Every_family_notices_a_reversed_outcome_with_equal_shares(
        string outcome, string family, string formula)
    {
        var clinics = new MadeUpClinics();
        clinics.Set(outcome, row => clinics.Draw(2 * clinics.Score(row)) + clinics.Draw(2 * clinics.Score(row)));
        var job = $"analysis = regression, family = {family}, formula = \"{formula}\"";
        Assert.That(ListFindings(await clinics.RunAsync(job)), Is.Empty);

        clinics.Spoil(outcome, 1, (value, _) => 2 - value);

        Assert.That(ListFindings(await clinics.RunAsync(job)),
            Has.One.StartsWith($"FA-4112: At one hospital, the outcome '{outcome}' contradicts"));
    }

    [TestCase("mice { m = 2, maxit = 1, auxiliary = [weight] }")]
    [TestCase("weights = weight, weights-are = sampling")]
    public async Task Imputation_and_weights_keep_the_checks(string option)
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil("age", 4, (value, row) => row % 7 == 0 ? double.NaN : value);
        clinics.Spoil("weight", 1, (value, _) => value * 2.2);
        clinics.Spoil("treated", 1, (value, _) => 1 - value);

        var result = await clinics.RunAsync($"{Logistic}, formula = \"died ~ age + crp + treated\", {option}");

        Assert.That(ListFindings(result), Has.One.Contains("'weight' is far"));
        Assert.That(ListFindings(result), Has.One.Contains("'treated' does not relate to the outcome"));
    }

    [Test]
    public async Task Other_shares_are_not_called_a_swap()
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil("smoker", 1, (_, _) => clinics.Draw(1.3));

        Assert.That(ListFindings(await clinics.RunAsync(Everything)).Single(), Does.Not.Contain("swap"));
    }

    [Test]
    public async Task A_mark_turns_only_its_own_hospitals_warning_into_a_sentence_of_the_methods()
    {
        var clinics = new MadeUpClinics { HasChecked = clinic => clinic == 0 };
        clinics.Spoil("weight", 2, (_, _) => 0);

        var result = await clinics.RunAsync(Everything);

        Assert.That(ListFindings(result).Single(), Does.StartWith("FA-4108: At one hospital, 'weight' is constant"));
        Assert.That(result.Methods, Has.One.EqualTo(
            "At one hospital, 'weight' is constant. A data officer has marked this finding as checked."));
    }

    [Test]
    public async Task A_result_does_not_tell_which_hospital_has_set_a_mark()
    {
        var clinics = new MadeUpClinics { HasChecked = clinic => clinic == 0 };
        clinics.Spoil("weight", 2, (_, _) => 0);
        var first = await clinics.RunAsync(Everything);

        clinics.HasChecked = clinic => clinic == 1;
        var second = await clinics.RunAsync(Everything);

        Assert.That(second.Warnings, Is.EqualTo(first.Warnings));
        Assert.That(second.Methods, Is.EqualTo(first.Methods));
    }

    [Test]
    public async Task A_mark_also_covers_the_test_of_a_model()
    {
        var clinics = new MadeUpClinics { HasChecked = _ => true };
        clinics.Spoil("died", 1, (value, _) => 1 - value);

        var result = await clinics.RunAsync("analysis = validate, target = died, prediction = risk");

        Assert.That(ListFindings(result), Is.Empty);
        Assert.That(result.Methods, Has.Some.Match("the outcome contradicts .* as checked"));
    }

    [TestCase("crp", "analysis = describe, inputs = [age, crp]", "did not run for 'crp'")]
    [TestCase("died", "analysis = describe, inputs = [age], by = died", "relation to the outcome did not run")]
    [TestCase("died", "analysis = survival, formula = \"Surv(days, 1 - died) ~ 1\"", "and censoring did not run")]
    public async Task A_result_says_which_check_did_not_run(string column, string job, string says)
    {
        var clinics = new MadeUpClinics();
        Assert.That((await clinics.RunAsync(job)).Methods, Has.None.Contains("did not run"));

        clinics.Spoil(column, 4, (_, row) => row < 3 ? 1 : 0);

        Assert.That((await clinics.RunAsync(job)).Methods, Has.One.Contains(says));
    }

    [TestCase("days", "analysis = survival, formula = \"Surv(days, died) ~ drug\"")]
    [TestCase("weight", $"{Logistic}, formula = \"died ~ age\", weights = weight, weights-are = sampling")]
    [TestCase("weight", "analysis = regression, family = gaussian, formula = \"weight ~ drug + strata(hospital)\"")]
    public async Task Times_weights_and_outcomes_are_checked_too(string column, string job)
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil(column, 1, (value, _) => value * 30);

        Assert.That(ListFindings(await clinics.RunAsync(job)), Has.One.Contains($"one hospital, '{column}' is far"));
    }

    [TestCase(1, "'visits' has a spike")]
    [TestCase(2, "'visits' has values that are frequent at some hospitals")]
    public async Task Zeros_for_an_unmeasured_score_are_noticed(int hospitals, string says)
    {
        var clinics = new MadeUpClinics();
        clinics.Set("visits", _ => Enumerable.Range(0, 10).Sum(_ => clinics.Draw(0)));
        clinics.Spoil("visits", hospitals, (value, row) => row / 4 % 10 < 3 ? 0 : value);

        Assert.That(ListFindings(await clinics.RunAsync(Everything)), Has.Some.Contains(says));
    }

    [Test]
    public async Task Weeks_at_half_of_the_hospitals_are_noticed()
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil("days", 2, (value, _) => value * 7);

        var result = await clinics.RunAsync("analysis = survival, formula = \"Surv(days, died) ~ drug\"");

        Assert.That(ListFindings(result), Has.One.Contains("'days' is far"));
    }

    [Test]
    public async Task No_officer_reads_the_value_of_the_only_patient_of_another_hospital()
    {
        var clinics = new MadeUpClinics();
        clinics.Set("crp", row => MadeUpClinics.FindClinic(row) == 0 ? row % 50 : row == 1 ? 870 : double.NaN);

        await clinics.RunAsync("analysis = describe, inputs = [age, crp]");

        Assert.That(clinics.Dealt.Findings.Select(one => one.Finding.Details), Is.Not.Empty.And.None.Contains("870"));
    }

    [Test]
    public async Task Hospitals_with_another_case_mix_give_no_finding()
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil("age", 1, (value, _) => value + 10);
        clinics.Spoil("crp", 2, (value, _) => value * 1.7);
        clinics.Spoil("weight", 1, (value, _) => 5 * Math.Round(value / 5));
        clinics.Spoil("smoker", 1, (_, _) => clinics.Draw(-0.2));
        clinics.Set("died", row => clinics.Draw(clinics.Score(row) - 0.3 * MadeUpClinics.FindClinic(row)));

        Assert.That(ListFindings(await clinics.RunAsync(Everything)), Is.Empty);
    }

    [Test]
    public async Task Large_numbers_with_a_small_spread_look_alike_at_all_hospitals()
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil("age", 4, (value, _) => 1e12 + value);

        Assert.That(ListFindings(await clinics.RunAsync("analysis = describe, inputs = [age]")), Is.Empty);
    }

    [Test]
    public async Task A_result_counts_the_hospitals_that_gave_patients_and_names_the_column_that_removed_one()
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil("smoker", 1, (_, _) => double.NaN);

        var result = await clinics.RunAsync($"{Logistic}, formula = \"died ~ age + smoker\"");

        Assert.That(result.Patients!.Hospitals, Is.EqualTo(3));
        Assert.That(result.Methods[0], Does.StartWith("We analysed 1,500 patients from 3 hospitals."));
        Assert.That(
            $"{result.Warnings[0]}", Does.StartWith("FA-4116: Only 3 of 4").And.Contain("no value in 'smoker'"));
        Assert.That(clinics.Dealt.Findings.Single().Finding.Text, Does.StartWith("'smoker' is empty"));
    }

    [TestCase($"{Logistic}, formula = \"died ~ age + log(crp)\"")]
    [TestCase("formula = \"died ~ age + crp\"")]
    [TestCase("analysis = describe, by = died, inputs = [age], where = \"!is.na(crp)\"")]
    [TestCase("analysis = validate, target = died, prediction = \"plogis(age / 100 + crp / 100)\"")]
    public void A_job_ends_and_names_the_column_if_too_few_hospitals_are_left(string job)
    {
        var clinics = new MadeUpClinics();
        clinics.Spoil("crp", 3, (_, _) => double.NaN);

        var end = Assert.ThrowsAsync<FaultException>(() => clinics.RunAsync(job))!;

        Assert.That(end.Message, Does.StartWith("FA-6016").And.Contain("only 1 contributed").And.Contain("'crp'"));
        Assert.That(end.Message, Does.Not.Contain("'age'"));
        Assert.That(end.ExitCode, Is.EqualTo(ExitCode.Refused));
    }

    [Test]
    public async Task A_formula_with_several_small_groups_names_all_of_them()
    {
        var clinics = new MadeUpClinics();
        clinics.Set("smoker", row => row < 3 ? 1 : 0);
        clinics.Set("stage", row => row < 4 ? 1 + row % 2 : 0);

        var run = await clinics.RunAsync($"{Logistic}, formula = \"died ~ smoker + stage\"");

        Assert.That(string.Join('\n', run.Warnings),
            Does.Contain("smoker = 1").And.Contain("values of 'stage'"));
    }

    private static TestCaseData Case(string column, int hospitals, Func<double, int, double> change, string kind) =>
        new TestCaseData(column, hospitals, change, kind).SetArgDisplayNames(column, $"{hospitals}", kind);

    private static List<string> ListFindings(JobResult result) =>
        [.. result.Warnings.Where(one => one.Code is "FA-4086" or "FA-4108" or "FA-4112").Select(one => $"{one}")];
}
