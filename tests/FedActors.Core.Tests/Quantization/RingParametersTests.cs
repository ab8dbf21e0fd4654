using FedActors.Core.Quantization;

namespace FedActors.Core.Tests.Quantization;

public class RingParametersTests
{
    // n * (1024 * 1 * 2^f + 1) < 2^31
    [TestCase(10, 17, false)]
    [TestCase(10, 18, true)]
    [TestCase(100, 14, false)]
    [TestCase(100, 15, true)]
    [TestCase(1000, 11, false)]
    [TestCase(1000, 12, true)]
    public void Overflow_depends_on_the_number_of_hospitals_and_the_fraction_bits(
        int n, int fractionBits, bool overflows) =>
        Assert.That(
            new RingParameters(32, fractionBits, Range: 1, 1024, NoiseTail: 0).Overflows(n), Is.EqualTo(overflows));

    [Test]
    public void The_overflow_check_is_exact_at_the_limit()
    {
        // 2 * (2^30 - 2 + 1) = 2^31 - 2 fits; with 2^30 - 1 it is 2^31, which does not.
        var ring = new RingParameters(32, FractionBits: 0, Math.Pow(2, 30) - 2, FullWeight: 1, NoiseTail: 0);

        Assert.That(ring.Overflows(2), Is.False);
        Assert.That((ring with { Range = Math.Pow(2, 30) - 1 }).Overflows(2), Is.True);
        Assert.That((ring with { NoiseTail = 0.5 }).Overflows(2), Is.False, "2 * (2^30 - 0.5) = 2^31 - 1");
        Assert.That((ring with { NoiseTail = 1 }).Overflows(2), Is.True);
        Assert.That((ring with { WordBits = 64, Range = Math.Pow(2, 62) - 512 }).Overflows(2), Is.False);
        Assert.That((ring with { WordBits = 64, Range = Math.Pow(2, 62) }).Overflows(2), Is.True);
    }
}
