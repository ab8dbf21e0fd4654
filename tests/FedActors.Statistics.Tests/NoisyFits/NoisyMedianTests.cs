using FedActors.Statistics.NoisySums;
using FedActors.Statistics.Survival;

namespace FedActors.Statistics.Tests.NoisyFits;

public sealed class NoisyMedianTests
{
    // Of 10,000 patients, 4,800 die by day 100. The curve crosses one half in the second interval.
    [TestCase(1000, true)]
    [TestCase(4200, false)]
    public void A_median_among_the_last_patients_has_only_its_interval(int censored, bool isShown)
    {
        var cells = new NoisyCells(new NoisyTimeGrid([100, 200], Step: 1), Groups: 1, Classes: 2);
        var totals = new NoisyTotals([0, 4800, censored, 500, 4700 - censored, 0], Noise: 1);

        var median = new NoisyCurve(cells.Read(totals, new ErrorSources())[0][0], minimum: 5).FindMedian("all");

        Assert.That(median.Median, isShown ? Is.InRange(100, 200) : Is.NaN);
        Assert.That(median.Lower, Is.InRange(100, 200));
    }
}
