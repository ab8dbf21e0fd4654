using FedActors.Learning.DpAuto;
using FedActors.Learning.Evaluation;

namespace FedActors.Learning.Tests.DpAuto;

public sealed class LocationScaleTests
{
    // A sparse feature has a mean as small as its spread. A pH has one that is a hundred times as large.
    [TestCase(0.01, false)]
    [TestCase(1, true)]
    public void Only_a_narrow_column_far_from_its_origin_is_measured_again(double centre, bool isRepeated)
    {
        var location = LocationScale.Begin(longestRow: 1, mayWiden: [true, true]) with
        {
            Centre = [0, centre],
            Origins = [0, 0],
            Stage = LocationStage.Spreads,
            Widenings = LocationScale.MaxWidenings,
        };

        var widened = location.Update(new NoisyMeans([0.5, 0.01], Noise: 0.001), countError: 0);

        Assert.That(widened.Gains[1], Is.GreaterThan(10 * widened.Gains[0]));
        Assert.That(widened.MayWiden, Is.EqualTo(new[] { false, isRepeated }));
    }
}
