using FedActors.Reports.Papers;
using FedActors.Statistics.Evaluation.BySubgroup;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>A result answers the question that was asked, and only with figures that enough patients support.</summary>
[Category("Slow")]
public sealed class HeadlineQuestionTests
{
    private const string Patients = "SELECT 'h' || n % 3 AS hospital, 30 + n * 7 % 60 AS age, n < 3 AS rare, "
        + "'only' AS site, n % 4 = 0 AS died FROM range(600) t(n)";

    [TestCase("rare")]
    [TestCase("site")]
    public async Task A_lost_exposure_keeps_an_empty_row_and_no_other_term_takes_its_headline(string exposure)
    {
        var result = await Paper.RunAsync(
            $"analysis = regression, family = binomial, formula = \"died ~ {exposure} + age\", dictionary {{ "
                + "age.type = number, rare.type = boolean, died.type = boolean, "
                + "site { type = category, values = [only, other] } }", Patients);

        Assert.That(result.Terms.Single(term => term.Name.StartsWith(exposure, StringComparison.Ordinal)).Estimate,
            Is.Null);
        Assert.That(result.Terms.Single(term => term.Name == "age").Estimate, Is.Not.Null);
        Assert.That(result.Covariance, Has.Length.EqualTo(3).And.All.Length.EqualTo(3));
        Assert.That(Headline.Create(result), Is.Null);
    }

    [TestCase("[100, 200, 900]", "Survival at 200")]
    [TestCase("[900]", "Log-rank")]
    public async Task A_survival_headline_uses_a_time_at_which_enough_patients_are_at_risk(string times, string start)
    {
        // Of the 300 treated patients, 15 are followed beyond day 300.
        const string Followed = "SELECT 'h' || n % 3 AS hospital, n % 2 = 0 AS treated, n % 5 < 2 AS died, "
            + "CASE WHEN n % 2 = 1 THEN 1 + n * 7 % 1000 WHEN n < 30 THEN 1000 ELSE n // 2 END AS days "
            + "FROM range(600) t(n)";

        var result = await Paper.RunAsync(
            $"analysis = survival, formula = \"Surv(days, died) ~ treated\", times = {times}, dictionary {{ "
                + "treated.type = boolean, died.type = boolean, "
                + "days { type = number, minimum = 0, maximum = 1000, step = 1 } }", Followed);

        Assert.That(Headline.Create(result), Does.Contain(start).And.Not.Contain("at 900"));
    }

    [TestCase(1, false)]
    [TestCase(119, false)]
    [TestCase(5, true)]
    public async Task A_subgroup_has_no_metrics_if_its_events_or_its_other_patients_are_a_small_group(
        int events, bool isShown)
    {
        var result = await Paper.RunAsync(
            "analysis = validate, target = died, prediction = \"plogis((age - 70) / 8)\", subgroups = [ward], "
                + "dictionary { age.type = number, died.type = boolean, "
                + "ward { type = category, values = [eye, other] } }",
            "SELECT 'h' || n % 3 AS hospital, 30 + n * 7 % 60 AS age, if(n < 120, 'eye', 'other') AS ward, "
                + $"if(n < 120, n < {events}, n % 4 = 0) AS died FROM range(600) t(n)");

        var eye = PerformanceRow.Table.Read(result).Single(row => row.Level == "eye");
        double[] figures = [eye.Auroc, eye.Accuracy, eye.Sensitivity, eye.Specificity, eye.ObservedRisk];
        Assert.That(eye.Patients.Value, Is.EqualTo(120));
        Assert.That(figures.Select(double.IsFinite), Is.All.EqualTo(isShown));
    }
}
