using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports.Papers;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.Regression;
using FedActors.Statistics.Survival;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>The drug has no effect, but clinics with a low mortality give it more often.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ConfounderTests
{
    private const string Weighted = "analysis = regression, family = binomial, formula = \"died ~ drug\"\n";
    private const string Alike = "hospitals-alike = true";
    private const string Strata = " + strata(hospital)";

    private readonly MadeUpClinics _clinics = new();

    public ConfounderTests()
    {
        _clinics.Set("drug", row => _clinics.Draw(0.9 * (MadeUpClinics.FindClinic(row) - 1.5)));
        _clinics.Set("died", row => _clinics.Draw(_clinics.Score(row) - 0.5 * MadeUpClinics.FindClinic(row)));
    }

    [TestCase("gaussian", "died ~ drug + age")]
    [TestCase("binomial", "died ~ age + drug")]
    [TestCase("binomial", "died ~ 0 + stage + drug")]
    [TestCase("binomial, effects = drug, subgroups = [smoker], contrasts.twice = \"2 * drug\"", "died ~ age + drug")]
    [TestCase("binomial, test = lrt, by-hospital = on", "died ~ drug + age")]
    [TestCase("binomial, l2 = 1", "died ~ drug + age")]
    [TestCase("poisson", "died ~ drug + age")]
    [TestCase("ordinal", "factor(died) ~ drug + age")]
    [TestCase("multinomial", "factor(died) ~ drug + age")]
    [TestCase("piecewise-exponential, times = [200, 900]", "Surv(days, died) ~ drug + age")]
    public async Task A_confounded_regression_gives_every_figure_of_the_model_with_strata(string keys, string formula)
    {
        var result = await _clinics.RunAsync(Fit(keys, formula));
        var within = await _clinics.RunAsync(Fit(keys, formula + Strata));

        Assert.That(result.Terms, Is.EqualTo(within.Terms));
        Assert.That(result.Effects ?? [], Is.EqualTo(within.Effects ?? []));
        Assert.That(result.Tests ?? [], Is.EqualTo((within.Tests ?? []).Where(test => test.Name != ArmRow.Fisher)));
        Assert.That(ArmRow.Table.IsIn(result), Is.False);
        Assert.That(Headline.Create(result), Does.Contain("within hospitals"));
        Assert.That(result.Methods, Has.One.Contains("only within their hospital"));
        Assert.That(ListWarnings(result), Has.One.Contains(Alike));
        Assert.That(ListWarnings(within), Is.Empty);
    }

    [Test]
    public async Task Imputation_follows_the_model_within_hospitals()
    {
        _clinics.Spoil("crp", 4, (crp, row) => row % 7 == 0 ? double.NaN : crp);

        var result = await _clinics.RunAsync(Fit("binomial, mice.m = 3", "died ~ drug + crp"));

        Assert.That(result.Methods, Has.One.Contains("In these models, each hospital had its own intercept"));
        Assert.That(FindDrug(result).P, Is.GreaterThan(0.05));
    }

    [Test]
    public async Task Predictions_and_their_validation_still_pool_the_hospitals()
    {
        var job = Fit("binomial, leave-one-hospital-out = on", "died ~ drug + age");

        var result = await _clinics.RunAsync(job);
        var pooled = await _clinics.RunAsync($"{job}, {Alike}");

        Assert.That((result.IsWithinHospitals, pooled.IsWithinHospitals), Is.EqualTo((true, false)));
        Assert.That(FindDrug(pooled).High, Is.LessThan(0));
        Assert.That(result.Score!.Prediction, Is.EqualTo(pooled.Score!.Prediction));
        Assert.That(result.Predictor!.Coefficients, Is.EqualTo(pooled.Predictor!.Coefficients));
        Assert.That(result.Metrics!.Brier, Is.EqualTo(pooled.Metrics!.Brier).And.Not.Null);
    }

    [TestCase("analysis = regression, family = binomial, firth = on")]
    [TestCase("model.kind = logistic-regression, training { algorithm = newton, l2 = 0 }, evaluation.held-out = 0")]
    public async Task A_fit_that_cannot_have_strata_hides_the_confounded_coefficient(string keys)
    {
        var result = await _clinics.RunAsync($"{keys}, formula = \"died ~ drug + age\"");

        Assert.That(FindDrug(result), Is.EqualTo(JobResult.Term.Hide("drug")));
        Assert.That(result.Tests!.Value.Single(test => test.Name == "drug").P, Is.NaN);
        Assert.That(result.Terms.Single(term => term.Name == "age").Low, Is.GreaterThan(0));
        Assert.That(ListWarnings(result), Has.One.Contains("no estimate for 'drug'"));
    }

    [TestCase("family = binomial, formula = \"died ~ drug + strata(hospital)\"")]
    [TestCase("family = binomial, formula = \"died ~ drug + (1 | hospital)\"")]
    [TestCase("family = cox, formula = \"Surv(days, died) ~ drug\", propensity.formula = \"drug ~ strata(hospital)\"")]
    public void Hospitals_cannot_be_alike_and_different(string keys)
    {
        var refusal = Assert.ThrowsAsync<FaultException>(
            () => _clinics.RunAsync($"analysis = regression, {keys}, {Alike}"))!;

        Assert.That(refusal.Message, Does.StartWith("FA-1008").And.Contain("Remove either hospitals-alike"));
    }

    [Test]
    public async Task Confounded_curves_lead_with_the_hazard_ratio_within_hospitals()
    {
        const string Formula = "formula = \"Surv(days, died) ~ drug\"";

        var curves = await _clinics.RunAsync($"analysis = survival, {Formula}, rmean = 300");
        var pooled = await _clinics.RunAsync($"analysis = survival, {Formula}, rmean = 300, {Alike}");
        var cox = FindDrug(await _clinics.RunAsync($"analysis = regression, family = cox, {Formula}"));

        var ratio = HazardRatioRow.Table.Read(curves).Single();
        Assert.That((double[])[Math.Log(ratio.HazardRatio), Math.Log(ratio.Low)],
            Is.EqualTo([cox.Estimate!.Value, cox.Low!.Value]).Within(0.01));
        Assert.That(Headline.Create(curves), Does.Contain("Hazard ratio").And.Contain("within hospitals"));
        Assert.That(curves.Effects!.Value[^1], Is.EqualTo(JobResult.Term.Hide("difference:1")));
        Assert.That(pooled.Effects!.Value[^1].Estimate, Is.GreaterThan(0));
    }

    [TestCase("analysis = regression, family = binomial, formula = \"died ~ drug + strata(hospital)\"")]
    [TestCase("analysis = regression, family = cox, formula = \"Surv(days, died) ~ drug\"")]
    [TestCase("analysis = survival, formula = \"Surv(days, died) ~ drug\"")]
    public async Task Propensity_weights_balance_the_hospitals_by_themselves(string keys)
    {
        var result = await _clinics.RunAsync($"{keys.Replace(Strata, "")}, propensity.formula = \"drug ~ age\"");
        var within = await _clinics.RunAsync($"{keys}, propensity.formula = \"drug ~ age{Strata}\"");

        Assert.That(ResultNumbers.List(result), Is.EquivalentTo(ResultNumbers.List(within)));
        Assert.That(FindBalance(result)[^1], Is.LessThan(0.02));
        Assert.That(result.Tests!.Value[0].P, Is.GreaterThan(0.05));
    }

    [TestCase("analysis = regression, family = cox")]
    [TestCase("analysis = survival")]
    public async Task Controls_from_other_hospitals_need_the_statement_that_hospitals_are_alike(string keys)
    {
        _clinics.Set("drug", row => MadeUpClinics.FindClinic(row) == 0 ? 1 : 0);
        var job = $"{keys}, formula = \"Surv(days, died) ~ drug\", propensity.formula = \"drug ~ age\"";

        var refusal = Assert.ThrowsAsync<FaultException>(() => _clinics.RunAsync(job))!;
        var result = await _clinics.RunAsync($"{job}, {Alike}");

        Assert.That(refusal.Message, Does.StartWith("FA-4170").And.Contain(Alike));
        Assert.That(FindBalance(result), Is.All.NaN);
        Assert.That(result.Tests!.Value[0].P, Is.LessThan(0.05));
    }

    [Test]
    public async Task An_exposure_of_whole_hospitals_has_no_estimate_and_no_effects()
    {
        _clinics.Set("drug", row => MadeUpClinics.FindClinic(row) / 2);
        var job = Fit("binomial, effects = drug, subgroups = [smoker], contrasts.c = drug", "died ~ drug + age");

        var result = await _clinics.RunAsync(job);
        var alike = await _clinics.RunAsync($"{job}, {Alike}");

        Assert.That(result.Effects!.Value.Append(FindDrug(result)).Select(term => term.Estimate), Is.All.Null);
        Assert.That(result.Tests!.Value.Where(test => test.P >= 0).Select(test => test.Name), Is.EqualTo(["age"]));
        Assert.That(Headline.Create(result), Is.Null);
        Assert.That(result.Warnings.Select(one => $"{one}"), Has.One.Match($@"^FA-4130.*\(1 \| hospital\).*{Alike}"));
        Assert.That(result.Predictor!.Coefficients[1], Is.EqualTo(FindDrug(alike).Estimate));
    }

    [Test]
    public async Task A_reference_level_of_other_hospitals_leaves_its_category_without_estimates()
    {
        _clinics.Set("stage", row => MadeUpClinics.FindClinic(row) == 0 ? 0 : 1 + _clinics.Draw(0));

        var result = await _clinics.RunAsync(Fit("binomial", "died ~ stage"));

        Assert.That(result.Terms.Where(term => term.Name != "(Intercept)").Select(term => term.Estimate), Is.All.Null);
    }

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
        var plain = await _clinics.RunAsync($"{Weighted}propensity.formula = \"drug ~ age\", {Alike}");
        var own = await _clinics.RunAsync($"{Weighted}propensity.formula = \"drug ~ age + strata(hospital)\"");

        Assert.That(FindBalance(plain)[^1], Is.GreaterThan(0.8));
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

    private static JobResult.Term FindDrug(JobResult result) =>
        result.Terms.Single(term => term.Name == "drug");

    private static double[] FindBalance(JobResult result) =>
        result.FindTable("balance")!.Rows.Single(row => row.Labels[0] == "hospital").Values;

    private static List<string> ListWarnings(JobResult result) =>
        [.. result.Warnings.Where(one => one.Code == "FA-4120").Select(one => one.Text)];
}
