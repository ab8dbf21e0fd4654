using FedActors.Statistics.FormulaFits.Hospitals;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>Many trials at clinics whose mortality ranges from about 10% to 80%, and whose patients differ in age.
/// </summary>
[Category("Slow")]
public sealed class TrialTests
{
    private const int Trials = 25;

    private static readonly string[] Jobs =
    [
        "analysis = regression, family = binomial, formula = \"died ~ drug * smoker + age\", effects = drug",
        "analysis = regression, family = gaussian, formula = \"died ~ drug + age\"",
        "analysis = survival, formula = \"Surv(days, died) ~ drug\"",
    ];

    [Test]
    public async Task A_randomised_trial_keeps_its_pooled_estimates([ValueSource(nameof(Jobs))] string job) =>
        Assert.That(await CountSwitchesAsync(job, preference: 0), Is.Zero);

    [Test]
    public async Task A_trial_whose_riskiest_clinics_favour_the_drug_does_not([ValueSource(nameof(Jobs))] string job) =>
        Assert.That(await CountSwitchesAsync(job, preference: 0.4), Is.EqualTo(Trials));

    private static async Task<int> CountSwitchesAsync(string job, double preference)
    {
        var switches = 0;
        foreach (var seed in Enumerable.Range(0, Trials))
        {
            var clinics = new MadeUpClinics(seed);
            clinics.Spoil("age", 1, (age, _) => age + 4);
            clinics.Set("drug", row => clinics.Draw(preference * (MadeUpClinics.FindClinic(row) - 1.5)));
            clinics.Set("died", row => clinics.Draw(
                clinics.Score(row) + 1.4 * (MadeUpClinics.FindClinic(row) - 1.5) - clinics.Read("drug", row)));
            switches += (await clinics.RunAsync(job)).IsWithinHospitals ? 1 : 0;
        }
        return switches;
    }
}
