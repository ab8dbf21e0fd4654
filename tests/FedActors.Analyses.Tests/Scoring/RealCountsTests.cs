using FedActors.Analyses.Scoring;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Tests.Scoring;

public class RealCountsTests
{
    [Test]
    public void Errors_are_reported_in_the_units_of_the_column([Values(10.0, -10.0)] double unit)
    {
        var figures = Figures([1, 2, 3], [1.5, 1.5, 3.5], unit, bits: 20);
        Assert.That(figures.Rmse, Is.EqualTo(10 * 0.5).Within(figures.RmseError!.Value));
        Assert.That(figures.RmseError, Is.InRange(1e-15, 1e-9));
    }

    [Test]
    public void An_error_too_large_to_count_makes_the_figure_a_lower_bound_and_says_so(
        [Values(100, double.NaN)] double answer)
    {
        var figures = Figures([0, answer], [0, 0], unit: 1, bits: 20);
        Assert.That((figures.Beyond, figures.Rmse, figures.RmseError, figures.RSquared),
            Is.EqualTo(
                (1L, Math.Sqrt(RealCounts.Largest * RealCounts.Largest / 2), double.PositiveInfinity, double.NaN)));
    }

    [Test]
    public void Labels_that_all_agree_have_no_share_of_variance() =>
        Assert.That(Figures([1, 2], [3, 3], unit: 1, bits: 4).RSquared, Is.NaN);

    [Test]
    public void The_stated_errors_are_those_of_the_coarsest_rounding()
    {
        // The last digit has steps of 2^-24. 0.49 steps round to 0, so the sum is off by almost half a step.
        var figures = Figures([0.7 / 4096, 4], [0, 4], unit: 1, bits: 0);
        Assert.That(figures.Rmse, Is.Zero);
        Assert.That(figures.RmseError, Is.EqualTo(0.5 / 4096).Within(0.01).Percent, "the root of half a step over two");
    }

    private static Metrics Figures(double[] answers, double[] labels, double unit, int bits)
    {
        var counting = new RealCounts(unit);
        var counts = new long[counting.Length];
        counting.Count(answers, Outcomes.Real(labels, unit), bits, counts);
        return counting.Of(counts, bits)!;
    }
}
