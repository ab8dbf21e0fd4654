using FedActors.Reports.Comparisons;

namespace FedActors.Reports.Tests;

public sealed class ComparisonVerdictTests
{
    private const string Pays = "Judged by log loss, the federated model outperforms ";
    private const string DoesNotPay =
        "Federation does not pay off here: judged by log loss, the federated model outperforms ";

    // The three hospitals alone have 0.5, 0.625 and 0.75.
    [TestCase(0.53125, 0.5, Pays + "2 of the 3 single-hospital models, and recovers 75% of the gain from pooling")]
    [TestCase(0.25, 0.375, Pays + "all 3 single-hospital models, and recovers all of the gain from pooling")]
    [TestCase(0.6875, 0.5, DoesNotPay + "only 1 of the 3 single-hospital models, and recovers none of the gain")]
    [TestCase(0.75, 0.5, DoesNotPay + "none of the 3 single-hospital models, and recovers none of the gain")]
    [TestCase(0.6875, 0.6875, DoesNotPay + "only 1 of the 3 single-hospital models. Even pooling the data is no")]
    [TestCase(0.5625, double.NaN, Pays + "2 of the 3 single-hospital models.")]
    public void The_verdict_counts_the_beaten_hospitals_and_the_share_of_the_gain(
        double federated, double pooled, string verdict) =>
        Assert.That(ComparisonVerdict.Describe(CreateRun(federated, pooled)), Does.StartWith(verdict));

    [Test]
    public void One_very_bad_hospital_does_not_make_federation_pay() => Assert.That(
        ComparisonVerdict.Describe(CreateRun(0.7, pooled: 0.5, alone: [0.5, 0.6, 9])),
        Does.StartWith("Federation does not pay off for most hospitals").And.Not.Contain("recovers"));

    [TestCase(0.45, true)]
    [TestCase(0.55, false)]
    public void A_model_that_may_be_guessing_is_called_so(double lowestAuroc, bool isCalled)
    {
        var run = CreateRun(0.4, pooled: 0.4);
        run = run with { Federated = run.Federated with { AurocInterval = new(lowestAuroc, 0.9) } };

        Assert.That(ComparisonVerdict.Describe(run)!.Contains("guessing"), Is.EqualTo(isCalled));
    }

    [Test]
    public void A_lucky_auroc_does_not_decide()
    {
        var run = CreateRun(0.4, pooled: 0.4);

        var verdict = ComparisonVerdict.Describe(run with { Federated = run.Federated with { Auroc = 0.1 } });

        Assert.That(verdict, Does.StartWith($"{Pays}all 3"));
    }

    [Test]
    public void A_hospital_without_a_model_is_not_counted_as_beaten()
    {
        var run = CreateRun(0.4, pooled: 0.4);
        var failed = ComparedMetrics.CreateFailed(100, "It has one class.") with { Hospital = "small" };

        run = run with { Alone = AloneSummary.Create(run.Alone.ByHospital.Add(failed)) };

        Assert.That(ComparisonVerdict.Describe(run), Does.StartWith($"{Pays}all 3 single"));
    }

    [TestCase(0.5, true)]
    [TestCase(0.7, false)]
    public void Less_noise_is_advised_only_if_the_federation_would_pay_without_it(double withoutNoise, bool isAdvised)
    {
        var run = CreateRun(0.8, pooled: 0.5) with { WithoutNoise = Measure(withoutNoise) };

        Assert.That(ComparisonVerdict.Describe(run)!.Contains("a larger epsilon"), Is.EqualTo(isAdvised));
    }

    [Test]
    public void Other_outcomes_are_judged_by_their_own_proper_score()
    {
        Assert.That(Judge(new() { Rmse = 2 }), Does.Contain("by RMSE"));
        Assert.That(Judge(new() { CIndex = 0.7, PartialLogLoss = 2 }), Does.Contain("by partial log loss"));

        static string? Judge(ComparedMetrics model) => ComparisonVerdict.Describe(
            MadeUpRun.Summary with { Federated = model, Pooled = model, Alone = AloneSummary.Create([model]) });
    }

    [Test]
    public void An_evaluation_on_training_data_is_called_flattering()
    {
        var run = CreateRun(0.4, pooled: 0.4);

        var verdict = ComparisonVerdict.Describe(run with { Patients = run.Patients with { HeldOut = 0 } });

        Assert.That(verdict, Does.EndWith("flatters it."));
    }

    [TestCase(30)]
    [TestCase(31)]
    public void The_report_has_the_verdict_and_lists_every_hospital(int hospitals)
    {
        var run = CreateRun(0.4, pooled: 0.4, [.. Enumerable.Range(0, hospitals).Select(k => 0.5 + k / 100.0)]);

        var page = PageRenderer.Render(MadeUpRun.Show(run));

        Assert.That(page, Does.Contain($"{Pays}all {hospitals}"));
        Assert.That(run.Alone.ByHospital.Where(model => !page.Contains(model.Hospital!)), Is.Empty);
    }

    private static RunSummary CreateRun(double federated, double pooled, double[]? alone = null)
    {
        var hospitals = (alone ?? [0.5, 0.625, 0.75]).Select((loss, k) => Measure(loss) with { Hospital = $"s{k}x" });
        return MadeUpRun.Summary with
        {
            Federated = Measure(federated),
            Pooled = Measure(pooled),
            Alone = AloneSummary.Create([.. hospitals]),
        };
    }

    private static ComparedMetrics Measure(double logLoss) => new() { N = 100, Auroc = 0.7, LogLoss = logLoss };
}
