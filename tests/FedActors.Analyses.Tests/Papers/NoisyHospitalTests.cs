using FedActors.Protocol.Faults;
using FedActors.Statistics.FormulaFits.Hospitals;
using static FedActors.Analyses.Tests.Papers.NoisyStudy;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>With differential privacy, differences between hospitals never pass for an effect.</summary>
[Category("Slow")]
public sealed class NoisyHospitalTests
{
    private const string Risk = "-2.5 + 0.9 * site - 0.6 * arm + 0.02 * (age - 65)";
    private const string Cox = "family = cox, formula = \"Surv(days, died) ~ arm + age\"";
    private const string Weights = "propensity { formula = \"arm ~ age + male\", estimand = overlap }";

    // The treatment helps everywhere, but the hospitals with the sickest patients give it most often.
    private static readonly NoisyStudy Confounded = new("0.1 + 0.2 * site", Risk);

    private static readonly NoisyStudy OneTreatingHospital =
        new("(site = 0)::int", "-1 - 0.6 * arm + 0.02 * (age - 65)");

    [TestCase("binomial", "dead ~ arm + age", "")]
    [TestCase("binomial", "dead ~ arm", ", effects = arm")]
    [TestCase("gaussian", "score ~ arm + age", "")]
    [TestCase("poisson", "dead ~ arm + age", "")]
    [TestCase("piecewise-exponential", "Surv(days, died) ~ arm + age", ", times = [100, 400, 1500]")]
    public async Task A_confounded_job_compares_patients_within_hospitals(string family, string formula, string more)
    {
        var noisy = await Confounded.RunAsync($"family = {family}, formula = \"{formula}\"{more}", epsilon: 2);

        var within = await Confounded.RunExactlyAsync(
            $"family = {family}, formula = \"{formula} + strata(hospital)\"{more}");
        AssertAgree(noisy, within, "arm", maxWidth: 1.8);
        Assert.That(Find(noisy, "arm").High, Is.Negative);
        Assert.That(noisy.IsWithinHospitals, Is.True);
        Assert.That(noisy.Warnings.Select(warning => warning.Text), Has.Some.Contain("only within their hospital"));
    }

    [Test]
    public async Task Hospitals_alike_keeps_the_pooled_estimate()
    {
        const string Keys = "family = binomial, formula = \"dead ~ arm + age\", hospitals-alike = true";

        var noisy = await Confounded.RunAsync(Keys);

        AssertAgree(noisy, await Confounded.RunExactlyAsync(Keys), "arm");
        Assert.That(Find(noisy, "arm").Low, Is.Positive);
    }

    [TestCase("dead ~ arm + age\"")]
    [TestCase("dead ~ arm\", effects = arm")]
    public async Task A_trial_stays_pooled_however_much_its_hospitals_differ(string keys)
    {
        var run = new NoisyStudy("0.5", Risk).Open($"family = binomial, formula = \"{keys}", epsilon: 1);

        for (var seed = 0ul; seed < 5; seed++)
            Assert.That((await run.RunAsync(seed)).Result.IsWithinHospitals, Is.False, $"seed {seed}");
    }

    // At epsilon 0.7, the hospitals share the shape of their baseline. At 8, each has its own.
    [TestCase(0.7, "0.8", "share one shape")]
    [TestCase(8, "0.5 + 0.4 * site", "its own baseline")]
    public async Task A_Cox_model_is_stratified_by_hospital(double epsilon, string shape, string method)
    {
        var study = Confounded with { Shape = shape };

        var noisy = await study.RunAsync(Cox, epsilon);

        AssertAgree(noisy, await study.RunExactlyAsync(Cox), "arm", maxWidth: epsilon < 1 ? 2 : 1.2);
        Assert.That(noisy.Methods, Has.Some.Contain(method));
    }

    [TestCase("family = binomial, formula = \"dead ~ arm + age\"")]
    [TestCase("family = gaussian, formula = \"score ~ arm\"")]
    [TestCase(Cox)]
    [TestCase($"family = cox, formula = \"Surv(days, died) ~ arm\", {Weights}")]
    public async Task A_treatment_of_one_hospital_has_an_estimate_only_if_hospitals_are_alike(string keys)
    {
        var silent = await OneTreatingHospital.RunAsync(keys);
        var alike = await OneTreatingHospital.RunAsync($"{keys}, hospitals-alike = true");

        Assert.That(Find(silent, "arm").Estimate, Is.Null);
        Assert.That(silent.Warnings.Select(warning => warning.Text), Has.Some.Contain("hospitals-alike = true"));
        AssertAgree(alike, await OneTreatingHospital.RunExactlyAsync($"{keys}, hospitals-alike = true"), "arm");
    }

    [Test]
    public async Task Counts_by_arm_do_not_compare_whole_hospitals_either()
    {
        var noisy = await OneTreatingHospital.RunAsync("family = binomial, formula = \"dead ~ arm\", effects = arm");

        Assert.That(Find(noisy, "difference:1").Estimate, Is.Null);
        Assert.That(noisy.Warnings.Select(warning => warning.Code), Has.Member("FA-4130"));
    }

    [Test]
    public void Too_many_hospitals_for_strata_are_refused_before_any_sum()
    {
        var many = Enumerable.Range(100, 65).Select(k => new Protocol.Identity.HospitalId($"h{k}")).ToArray();

        Fault[] faults = [.. Confounded.Open(Cox).Run.FindFaults([.. many], "job.conf")];

        Assert.That(faults.Select(fault => fault.Where), Is.EqualTo(["job.conf: job.hospitals-alike"]));
        Assert.That(Confounded.Open($"{Cox}, hospitals-alike = true").Run.FindFaults([.. many], "job.conf"), Is.Empty);
    }
}
