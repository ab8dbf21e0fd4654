using FedActors.Statistics.Describe;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>The same patients give one Table 1 and one survival figure, whichever job asks.</summary>
public sealed class OneTableAndCurveTests
{
    private const string Curve = "analysis = survival, formula = \"Surv(days, died) ~ 1\"";

    [Test]
    public async Task A_training_has_the_table_of_a_description_without_its_quartiles()
    {
        const string Inputs = "inputs = [age, crp, sex, smokes]";

        var trained = await Paper.RunAsync($"{Inputs}, target = sick, evaluation.held-out = 0");
        var described = await Paper.RunAsync($"analysis = describe, {Inputs}");

        static IEnumerable<(string, string, string, double)> List(IEnumerable<PatientsRow> rows) =>
            rows.Where(row => row.Column != "sick").Select(row => (row.Column, row.Value, row.Statistic, row.All));
        var withoutQuartiles = PatientsRow.Table.Read(described)
            .Where(row => row.Statistic != "median" && !row.Statistic.Contains("quartile", StringComparison.Ordinal));
        Assert.That(List(PatientsRow.Table.Read(trained)), Is.EquivalentTo(List(withoutQuartiles)).And.Not.Empty);
    }

    [Test]
    public async Task Patients_without_a_value_in_by_are_left_out_and_counted()
    {
        var result = await Paper.RunAsync("analysis = describe, inputs = [age], by = sick",
            "SELECT * REPLACE (if(row_number() OVER () <= 20, NULL, sick) AS sick) FROM 'ward.csv'");

        var statistics = PublishedStatistics.Read(result);
        Assert.That((statistics.Patients, statistics.LeftOut), Is.EqualTo((580, 20)));
        Assert.That(statistics.Needed, Is.EqualTo(["sick"]));
    }

    // At each of five visits, 60 patients die and 60 leave.
    [Test]
    public async Task Times_that_many_patients_share_give_the_curve_of_Kaplan_and_Meier([Values(1, 42, 365)] int days)
    {
        var result = await Paper.RunAsync(Curve,
            $"SELECT range % 3 AS hospital, {days} * (range % 5) AS days, range % 2 = 0 AS died FROM range(600)");

        double[] survival = [0.9, 0.9 * 7 / 8, 0.9 * 7 / 8 * 5 / 6];
        var points = result.Curves[0].Points.Take(survival.Length).ToList();
        Assert.That(points.Select(point => point[1]), Is.EqualTo(survival).Within(1e-12));
        Assert.That(points.Select(point => point[0]), Is.EqualTo([0, days, 2 * days]));
    }

    [Test]
    public async Task A_time_in_years_gives_the_curve_of_the_time_in_days()
    {
        var days = await Paper.RunAsync($"{Curve}, times = [200]");
        var scaled = await Paper.RunAsync($"{Curve.Replace("days", "days / 200")}, times = [1]");

        Assert.That(scaled.Curves[0].Points[0][1], Is.EqualTo(days.Curves[0].Points[0][1]).Within(1e-12));
    }
}
