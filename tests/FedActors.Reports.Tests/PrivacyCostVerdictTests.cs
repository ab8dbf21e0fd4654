using FedActors.Reports.Comparisons;

namespace FedActors.Reports.Tests;

public sealed class PrivacyCostVerdictTests
{
    private static readonly RunSummary Private = MadeUpRun.Summary with { WithoutNoise = MadeUpRun.Summary.Pooled };

    [Test]
    public void A_hospital_that_does_better_alone_is_named_beside_the_model_without_noise()
    {
        var page = PageRenderer.Render(MadeUpRun.Show(Private));

        Assert.That(page, Does.Contain("Federated model with DP").And.Contain("Federated model without DP"));
        Assert.That(
            page, Does.Contain("1 hospital does better alone than the private model: milan. AUROC: 0.9918 for the "
            + "private model, 0.9932 for the best hospital alone, and 0.9943 for the federation without differential "
            + "privacy."));
    }

    [TestCase(2.5, "No hospital does better alone")]
    [TestCase(3.5, "1 hospital does better alone than the private model: a.")]
    [TestCase(4.5, "2 hospitals do better alone than the private model: a, b.")]
    public void A_smaller_error_is_better(double error, string verdict)
    {
        var alone = AloneSummary.Of([Measure(4) with { Hospital = "b" }, Measure(3) with { Hospital = "a" }]);

        var run = Private with { Federated = Measure(error), WithoutNoise = Measure(2), Alone = alone };

        Assert.That(PrivacyCostVerdict.Describe(run), Does.StartWith(verdict));

        static ComparedMetrics Measure(double error) => new() { N = 100, Rmse = error };
    }

    [Test]
    public void Less_noise_is_advised_only_if_the_federation_without_it_wins([Values] bool wins)
    {
        var run = Private with { WithoutNoise = wins ? Private.Pooled : Private.Federated };

        Assert.That(PrivacyCostVerdict.Describe(run)!.Contains("a larger epsilon"), Is.EqualTo(wins));
        Assert.That(PrivacyCostVerdict.Describe(run), Does.Contain("chance may decide"));
    }

    [Test]
    public void There_is_no_verdict_without_noise() =>
        Assert.That(PrivacyCostVerdict.Describe(MadeUpRun.Summary), Is.Null);

    [Test]
    public void A_test_on_training_patients_is_called_too_good()
    {
        var run = Private with { Patients = Private.Patients with { HeldOut = 0 } };

        Assert.That(PrivacyCostVerdict.Describe(run), Does.Contain("milan").And.Contain("looks too good"));
    }
}
