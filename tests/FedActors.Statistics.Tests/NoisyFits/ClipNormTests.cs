using FedActors.Statistics.NoisyFits;

namespace FedActors.Statistics.Tests.NoisyFits;

public sealed class ClipNormTests
{
    [TestCase(new[] { 0, 40, 90, 20, 0, 0, 0, 4.0, 0 }, new[] { 1, 2, 3 }, Description = "a chance peak")]
    [TestCase(new[] { 0, 40, 90, 20, 0, 0, 0, 6.0, 0 }, new[] { 1, 2, 3, 7 }, Description = "a real second group")]
    [TestCase(new[] { 0, 40, 90, 20, 0, 4.0, 4, 0, 0 }, new[] { 1, 2, 3, 5, 6 }, Description = "a thin tail")]
    [TestCase(new[] { 0, 1, 2.0, -1, 0 }, new[] { 2 }, Description = "only noise")]
    public void A_bin_beyond_a_gap_counts_only_with_a_clear_signal(double[] counts, int[] clear) =>
        Assert.That(ClipNormStage.ListClearBins(counts, noise: 1), Is.EqualTo(clear));
}
