using FedActors.Learning.FedSgd;
using FedActors.Protocol.Randomness;

namespace FedActors.Learning.Tests.FedSgd;

public sealed class PackedWordsTests
{
    private const int Values = 83;

    [TestCase(1, 16)]
    [TestCase(5, 16)]
    [TestCase(32, 16)]
    [TestCase(33, 21)]
    [TestCase(322, 21)]
    [TestCase(323, 32)]
    [TestCase(10_000, 32)]
    public void The_totals_are_exact_even_if_all_hospitals_send_their_limits(int hospitals, int bits)
    {
        var packing = new PackedWords(hospitals);
        var random = new SplitMix64((ulong)hospitals);
        var sum = new long[packing.CountWords(Values)];
        var expected = new double[Values];
        for (var hospital = 0; hospital < hospitals; hospital++)
        {
            double[] values = [.. Enumerable.Range(0, Values).Select(Draw)];
            var words = Array.ConvertAll(sum, _ => -1L);
            packing.Write(0, values.AsSpan(..7), words);
            packing.Write(7, values.AsSpan(7..), words);
            // Secure aggregation would clamp a larger word.
            Assert.That(words.Max(Math.Abs), Is.LessThanOrEqualTo(long.MaxValue / hospitals));
            sum = [.. sum.Zip(words, (total, word) => checked(total + word))];
            expected = [.. expected.Zip(values, (total, value) => total + value)];
        }

        var totals = new double[Values];
        packing.Read(0, sum, totals.AsSpan(..5));
        packing.Read(5, sum, totals.AsSpan(5..));

        Assert.That(packing.Bits, Is.EqualTo(bits));
        Assert.That(totals, Is.EqualTo(expected));

        // The first 64 values fill words with every combination of the two limits.
        double Draw(int index) => index < 64
            ? packing.Limit * (1 - 2 * ((index / packing.ValuesPerWord >> index % packing.ValuesPerWord) & 1))
            : Math.Round(packing.Limit * (2 * random.NextUniform() - 1));
    }
}
