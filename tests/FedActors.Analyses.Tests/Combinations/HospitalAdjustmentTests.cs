using FedActors.Analyses.Tests.Papers;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Tests.Combinations;

/// <summary>The hospital as a confounder, and as the unit of an exposure.</summary>
public sealed class HospitalAdjustmentTests
{
    private const string WithBundle = "SELECT *, hospital IN ('a', 'b') AS bundle FROM 'ward.csv'";

    // R: summary(nlme::lme(sbp ~ bundle + age, ward, ~ 1 | hospital)) has 2 and 595 degrees of freedom.
    [Test]
    public async Task A_linear_mixed_model_counts_hospitals_as_nlme_does()
    {
        var result = await Paper.RunAsync(
            "analysis = regression, family = gaussian, formula = \"sbp ~ bundle + age + (1 | hospital)\"", WithBundle);

        Assert.That(Find(result, "bundle").P, Is.EqualTo(0.415200).Within(1e-4));
        Assert.That(Find(result, "age").P, Is.EqualTo(5.02125e-7).Within(0.01).Percent);
        Assert.That(result.Tests!.Value.Single(test => test.Name == "bundle").P, Is.EqualTo(0.4152).Within(1e-4));
        Assert.That(result.Warnings.Select(one => $"{one}"), Has.One.Match("^FA-4130.*4 hospitals.*2 degrees"));
    }

    [Test]
    public async Task Two_hospitals_cannot_show_an_effect_of_their_exposure()
    {
        var result = await Paper.RunAsync("analysis = regression, family = binomial, formula = \"sick ~ bundle\"\n"
            + "where = \"hospital %in% c('a', 'c')\"", WithBundle);

        Assert.That(result.Warnings.Select(one => $"{one}"), Has.One.Match("^FA-4130.*too few.*no estimate"));
        Assert.That(Find(result, "bundle").Estimate, Is.Null);
    }

    [Test]
    public async Task Curves_by_an_exposure_of_hospitals_name_their_units_too()
    {
        var result = await Paper.RunAsync("analysis = survival, formula = \"Surv(days, died) ~ bundle\"", WithBundle);

        Assert.That(result.Warnings.Select(one => one.Code), Does.Contain("FA-4130").And.Not.Contain("FA-4108"));
    }

    [Test]
    public async Task A_code_in_a_column_of_hospitals_is_still_found()
    {
        var result = await Paper.RunAsync(
            "analysis = regression, family = poisson, formula = \"visits ~ bundle + offset(log(beds))\"",
            $"SELECT *, if(hospital = 'd', 9999, 200 + ascii(hospital)) AS beds FROM ({WithBundle})");

        Assert.That(result.Warnings.Select(one => $"{one}"), Has.Some.Match("^FA-41.*'beds'"));
    }

    [Test]
    public async Task A_subgroup_that_only_two_hospitals_have_is_left_out()
    {
        var result = await Paper.RunAsync(
            "analysis = regression, family = binomial, formula = \"sick ~ treated\"\n"
                + "effects = treated, subgroups = [sex]",
            "SELECT * REPLACE (if(hospital < 'c', sex, NULL) AS sex) FROM 'ward.csv'");

        Assert.That(result.Patients!.Used, Is.EqualTo(600));
        Assert.That(result.FindTable("subgroups")?.Rows.Length ?? 1, Is.EqualTo(1));
        Assert.That(result.Warnings.Select(one => one.Text), Has.One.Contains("Fewer than 3 hospitals have 'sex'"));
    }

    [Test]
    public async Task A_filter_on_hospitals_hides_no_warning_of_one_whose_patients_have_no_weight()
    {
        var result = await Paper.RunAsync(
            "analysis = regression, family = binomial, formula = \"sick ~ treated\", where = \"hospital != 'd'\"\n"
                + "propensity { formula = \"treated ~ age + strata(hospital)\", estimand = overlap }",
            "SELECT * REPLACE (if(hospital = 'c', 0, treated) AS treated) FROM 'ward.csv'");

        Assert.That(result.Warnings.Select(one => $"{one}"), Has.One.StartsWith("FA-4116: Only 2 of 4"));
    }

    [TestCase("sbp")]
    [TestCase("age")]
    public void No_imputation_learns_from_two_hospitals_alone(string column)
    {
        var end = Assert.ThrowsAsync<FaultException>(() => Paper.RunAsync(
            "analysis = regression, family = gaussian, formula = \"sbp ~ age\", mice { m = 2, auxiliary = [year] }",
            $"SELECT * REPLACE (if(hospital < 'c', {column}, NULL) AS {column}) FROM 'ward.csv'"))!;

        Assert.That(end.Message, Does.Contain("FA-6016").And.Contain($"only 2 have '{column}'"));
    }

    // One hospital lacks the reference class, and another one lacks a middle class.
    [TestCase("ordinal", "errors = cluster, weights = w, weights-are = sampling")]
    [TestCase("multinomial", "errors = cluster, weights = w, weights-are = sampling")]
    [TestCase("ordinal", "test = lrt, errors = model")]
    [TestCase("multinomial", "test = lrt, errors = model")]
    public async Task Own_intercepts_give_the_slopes_and_tests_of_the_term_hospital(string family, string keys)
    {
        var own = await FitAsync("strata(hospital)");
        var named = await FitAsync("hospital");

        Assert.That(own.Converged, Is.True);
        Assert.That(own.Terms.Select(term => term.Name.Split(':')[^1]).Distinct(), Is.EqualTo(["age", "smokes"]));
        foreach (var term in own.Terms)
        {
            Assert.That(term.Estimate, Is.EqualTo(Find(named, term.Name).Estimate).Within(1e-6));
            Assert.That(term.StandardError, Is.EqualTo(Find(named, term.Name).StandardError).Within(1e-6));
        }
        Assert.That(own.Tests!.Value[0].Statistic, Is.EqualTo(named.Tests!.Value[0].Statistic).Within(1e-5));

        Task<JobResult> FitAsync(string term) => Paper.RunAsync(
            $"minimum-count = 1, analysis = regression, family = {family}, {keys}\n"
                + $"formula = \"factor(grade) ~ age + smokes + {term}\"",
            "SELECT *, person AS patient FROM 'ward.csv' WHERE (hospital, grade) NOT IN (('c', 0), ('d', 2))");
    }

    [Test]
    public async Task A_result_with_noise_says_which_checks_ran()
    {
        var result = await new PlantedClinics(Planted.Confounding).RunAsync("analysis = regression, family = binomial, "
            + "formula = \"sick ~ drug\", privacy { mode = patient-distributed, epsilon = 8 }");

        Assert.That(result.Methods, Has.One.Contains("the data checks do not run"));
        Assert.That(result.Methods, Has.One.Contains("the hospitals differ in both the outcome and the terms"));
    }

    private static JobResult.Term Find(JobResult result, string name) => result.Terms.Single(term => term.Name == name);
}
