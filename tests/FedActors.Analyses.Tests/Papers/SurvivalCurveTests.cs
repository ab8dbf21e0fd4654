using FedActors.Statistics.Survival;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Survival curves. The expected numbers are those of R's survfit.</summary>
[Category("Slow")]
public sealed class SurvivalCurveTests
{
    private const string Curve = "analysis = survival, formula = \"Surv(days, died) ~ 1\"";

    // 10,007 different times with ten digits. Some belong to two patients.
    private const string ManyTimes = "SELECT range % 3 AS hospital, pow(range * 7919 % 10007 + 1, 1.5) / 7.3 AS days, "
        + "range * 31 % 7 < 4 AS died, if(died, 1 + (range % 5 = 0)::INT, 0) AS cause FROM range(12000)";

    private const string LateHospital = "SELECT hospital, least(death, visit) AS days, death <= visit AS died FROM "
        + "(SELECT range % 4 AS hospital, ceil(-400 * ln((range * 7919 % 1601 + 0.5) / 1601)) / 10 AS death, "
        + "if(range % 4 = 0, 6 + range % 13, 30 + range % 51) AS visit FROM range(1600))";

    private const string Daily = "dictionary { days { type = number, minimum = 0, maximum = 1000000, step = 1 }, "
        + "died.type = boolean, cause { type = number, minimum = 0, maximum = 2, step = 1 } }";

    [Test]
    public async Task With_a_count_of_1_any_times_give_the_curve_the_median_and_the_mean_of_R()
    {
        var result = await Paper.RunAsync(
            $"{Curve}, times = [1234, 98765], rmean = 100000, minimum-count = 1, {Daily}", ManyTimes);

        var points = SurvivalPoint.Survival.Read(result, "all");
        var (_, median, lower, upper) = MedianRow.Table.Read(result).Single();
        var mean = result.Effects!.Value.Single();
        double?[] found =
        [
            .. points.Select(point => point.Share), .. points.Select(point => point.StandardError),
            .. points.Select(point => point.Remaining.Value), mean.Estimate, mean.StandardError,
            median, lower, upper,
        ];
        double[] ofR =
        [
            0.974931931275, 0.394824087029, 0.00143391573222, 0.00550670371092, 11482, 2359,
            66893.583730948, 353.239436801, 80795.666149549, 78993.063769552, 82681.226176770,
        ];
        Assert.That(found, Is.EqualTo(ofR).Within(1e-6).Percent);
    }

    [TestCase(1)]
    [TestCase(0.5)]
    public async Task Times_on_the_grid_need_one_sum_for_any_number_of_patients(double step)
    {
        var dictionary = "dictionary { died.type = boolean, days { type = number, minimum = 0, maximum = 4000, "
            + FormattableString.Invariant($"step = {step} }} }}");

        foreach (var patients in (int[])[600, 6000])
        {
            var result = await Paper.RunAsync($"{Curve}, times = [300], minimum-count = 1, {dictionary}",
                FormattableString.Invariant($"SELECT range % 3 AS hospital, (range + 1) * {step} % 3000 AS days, ")
                + $"range % 1200 < 900 AS died FROM range({patients})");

            Assert.That(result.Steps.Single(one => one.Name == "curves").Rounds, Is.EqualTo(1));
            if (patients == 600 && step == 1)
                Assert.That(SurvivalPoint.Survival.Read(result, "all").Single().Share, Is.EqualTo(0.5).Within(1e-12));
        }
    }

    [Test]
    public async Task The_incidence_of_a_cause_has_the_error_of_R()
    {
        var result = await Paper.RunAsync(
            $"{Curve.Replace("died", "cause")}, times = [98765], {Daily}", ManyTimes);

        var point = SurvivalPoint.Incidence.Read(result, "all; cause=2").Single();
        Assert.That(point.Share, Is.EqualTo(0.12135623380952).Within(1e-10));
        Assert.That(point.StandardError, Is.EqualTo(0.00350995677826).Within(1e-10));
    }

    [Test]
    public async Task The_restricted_mean_is_right_if_a_hospital_joined_late()
    {
        var result = await Paper.RunAsync($"{Curve}, rmean = 60", LateHospital);

        Assert.That(result.Effects!.Value.Single().Estimate, Is.EqualTo(31.1003).Within(1e-4));
        Assert.That(result.Warnings.Select(warning => warning.Text), Has.None.Contain("Lower rmean"));
    }

    [Test]
    public async Task A_drawn_curve_has_an_exact_point_at_every_fifth_event()
    {
        var result = await Paper.RunAsync($"{Curve}, times = [32]",
            "SELECT range % 3 AS hospital, range + 1 AS days, range < 40 AS died FROM range(50)");

        var points = DrawnPoint.Curve.Read(result, "all");
        Assert.That(points.Select(point => point.Time), Is.EqualTo([5, 10, 15, 20, 25, 30]));
        Assert.That(points.Select(point => point.Share), Is.EqualTo([0.9, 0.8, 0.7, 0.6, 0.5, 0.4]).Within(1e-12));
        Assert.That(SurvivalPoint.Survival.Read(result, "all").Single().Share, Is.EqualTo(0.36).Within(1e-12));
    }

    [Test]
    public async Task A_small_group_has_no_curve_and_no_median_but_stays_in_the_test()
    {
        var result = await Paper.RunAsync("analysis = survival, formula = \"Surv(days, died) ~ sex + uneven\"",
            "SELECT *, row_number() OVER (PARTITION BY sex) <= if(sex = 'F', 3, 50) AS uneven FROM 'ward.csv'");

        var small = MedianRow.Table.Read(result)[1];
        Assert.That(small, Is.EqualTo(new MedianRow(small.Group, double.NaN, double.NaN, double.NaN)));
        Assert.That(result.Curves.Select(curve => curve.Group), Has.No.Member(small.Group));
        Assert.That(result.Warnings.Select(warning => warning.Text), Has.One.Contain(small.Group));
        Assert.That(result.Tests!.Value.Single().Df, Is.EqualTo(3));
    }
}
