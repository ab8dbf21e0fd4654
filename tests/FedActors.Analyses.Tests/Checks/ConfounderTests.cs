using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>The drug has no effect, but clinics with a low mortality give it more often.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ConfounderTests
{
    private const string Weighted = "analysis = regression, family = binomial, formula = \"died ~ drug\"\n";

    private readonly MadeUpClinics _clinics = new();

    public ConfounderTests()
    {
        _clinics.Set("drug", row => _clinics.Draw(0.9 * (MadeUpClinics.FindClinic(row) - 1.5)));
        _clinics.Set("died", row => _clinics.Draw(_clinics.Score(row) - 0.5 * MadeUpClinics.FindClinic(row)));
    }

    [TestCase("gaussian")]
    [TestCase("binomial")]
    [TestCase("binomial, firth = on")]
    [TestCase("poisson, errors = hc0")]
    public async Task A_regression_says_how_far_own_intercepts_would_move_an_estimate(string family)
    {
        var pooled = await _clinics.RunAsync(Fit(family, "died ~ drug + age"));
        var within =
            await _clinics.RunAsync(Fit(family.Replace(", firth = on", ""), "died ~ drug + age + strata(hospital)"));

        var errors = Math.Abs(FindDrug(within).Estimate!.Value - FindDrug(pooled).Estimate!.Value)
            / FindDrug(pooled).StandardError!.Value;
        var warning = ListWarnings(pooled).Single();
        var said = double.Parse(warning.Split("'drug' by about ")[1].Split(' ', ',')[0], null);
        Assert.That(said, Is.EqualTo(errors).Within(10).Percent);
        Assert.That(warning, Does.Match(@"add (strata\(hospital\)|the term hospital) to job.formula"));
        Assert.That(ListWarnings(within), Is.Empty);
    }

    [Test]
    public async Task A_formula_without_an_intercept_is_checked_too() =>
        Assert.That(ListWarnings(await _clinics.RunAsync(Fit("binomial", "died ~ 0 + stage + drug"))),
            Has.One.Contains("'drug' by about"));

    [Test]
    public void A_job_ends_if_too_few_hospitals_have_patients_with_a_weight()
    {
        _clinics.Spoil("drug", 2, (_, _) => 0);

        var end = Assert.ThrowsAsync<FaultException>(() => _clinics.RunAsync(
            $"{Weighted}propensity {{ formula = \"drug ~ age + strata(hospital)\", estimand = overlap }}"))!;

        Assert.That(end.Message, Does.StartWith("FA-6016").And.Contain("in one arm"));
    }

    [Test]
    public async Task A_treatment_that_does_not_depend_on_the_hospital_gives_no_warning()
    {
        var result = await _clinics.RunAsync(
            "analysis = regression, family = binomial, formula = \"died ~ smoker\", propensity.formula = \"smoker ~ "
                + "age\"");

        Assert.That(ListWarnings(result), Is.Empty);
    }

    [Test]
    public async Task The_balance_covers_the_hospital_and_own_intercepts_restore_it()
    {
        var plain = await _clinics.RunAsync($"{Weighted}propensity.formula = \"drug ~ age\"");
        var own = await _clinics.RunAsync($"{Weighted}propensity.formula = \"drug ~ age + strata(hospital)\"");

        Assert.That(FindBalance(plain)[^1], Is.GreaterThan(0.8));
        Assert.That(ListWarnings(plain), Has.One.Contains("arms still differ by hospital"));
        Assert.That(FindDrug(plain).High, Is.LessThan(0));
        Assert.That(FindBalance(own)[^1], Is.LessThan(0.02));
        Assert.That(ListWarnings(own), Is.Empty);
        Assert.That((FindDrug(own).Low < 0, FindDrug(own).High > 0), Is.EqualTo((true, true)));
    }

    [Test]
    public async Task Own_intercepts_give_the_same_weights_as_a_term_for_each_hospital()
    {
        _clinics.Set("visits", row => MadeUpClinics.FindClinic(row));
        var terms = "I(visits == 1) + I(visits == 2) + I(visits == 3)";

        var own = await _clinics.RunAsync($"{Weighted}propensity.formula = \"drug ~ age + strata(hospital)\"");
        var named = await _clinics.RunAsync($"{Weighted}propensity.formula = \"drug ~ age + {terms}\"");

        Assert.That(FindDrug(own).Estimate, Is.EqualTo(FindDrug(named).Estimate).Within(1e-8));
        Assert.That(FindDrug(own).StandardError, Is.EqualTo(FindDrug(named).StandardError).Within(1e-8));
    }

    [TestCase("ate", 1)]
    [TestCase("overlap", 0)]
    public async Task A_hospital_with_one_arm_cannot_be_balanced_unless_it_gets_no_weight(string estimand, int warnings)
    {
        _clinics.Spoil("drug", 1, (_, _) => 0);

        var result = await _clinics.RunAsync(
            $"{Weighted}propensity {{ formula = \"drug ~ age + strata(hospital)\", estimand = {estimand} }}");

        Assert.That(ListWarnings(result), Has.Exactly(warnings).Contains("all patients are in one arm"));
        Assert.That(
            result.Warnings.Select(one => $"{one}"), Has.Exactly(1 - warnings).StartsWith("FA-4116: Only 3 of 4"));
        Assert.That(result.Converged, Is.True);
    }

    private static string Fit(string family, string formula) =>
        $"analysis = regression, family = {family}, formula = \"{formula}\"";

    private static JobResult.Term FindDrug(JobResult result) => result.Terms.Single(term => term.Name == "drug");

    private static double[] FindBalance(JobResult result) =>
        result.FindTable("balance")!.Rows.Single(row => row.Labels[0] == "hospital").Values;

    private static List<string> ListWarnings(JobResult result) =>
        [.. result.Warnings.Where(one => one.Code == "FA-4120").Select(one => one.Text)];
}
