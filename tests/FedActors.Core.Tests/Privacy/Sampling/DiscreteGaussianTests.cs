using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Tests.Privacy.Sampling;

public sealed class DiscreteGaussianTests
{
    [Test]
    public void Frequencies_fit_the_probabilities(
        [Values(0.05, 0.5, 1, 2.5, 10, 16.1, 64, 90.5, 90.6, 180, 300)] double sigma) =>
        Fits(sigma, draws: 1_000_000, seed: 20261123);

    [Test]
    public void A_sampler_that_is_off_by_two_hundredths_is_caught() => Assert.That(
        () => Fits(100, draws: 1_000_000, seed: 20261123, claimed: 102), Throws.TypeOf<AssertionException>());

    [Test]
    [Category("ManyRuns")]
    public void Frequencies_of_a_hundred_million_draws_fit_the_probabilities(
        [Values(0.5, 1, 2.5, 10, 64, 91, 1000)] double sigma) =>
        Fits(sigma, draws: 100_000_000, seed: 7);

    [Test]
    [Category("Slow")]
    public void Draws_on_fine_grids_fit_the_normal_distribution([Values(1000.5, 1048576, 3.7e6, 1e9)] double sigma)
    {
        const ulong Seed = 42;
        var draws = new long[1_000_000];
        OfSigma(sigma).Fill(new SeededSource(Seed), draws);

        // Kolmogorov-Smirnov: beyond 2.2/sqrt(n) with probability 1.3e-4; the grid itself adds 0.4/sigma at most.
        Array.Sort(draws);
        var distance = 0.0;
        for (var i = 0; i < draws.Length; i++)
        {
            var below = 1 - StandardNormal.UpperTail((draws[i] + 0.5) / sigma);
            distance = Math.Max(distance, Math.Abs(below - (i + 0.5) / draws.Length));
        }
        Assert.That(distance, Is.LessThan(2.2 / Math.Sqrt(draws.Length) + 0.5 / sigma), $"seed {Seed}");
        Assert.That(draws.Average(x => x / sigma * (x / sigma)),
            Is.EqualTo(1).Within(4.5 * Math.Sqrt(2.0 / draws.Length)), $"seed {Seed}");
        // On average, 6.8 draws lie beyond 4.5 sigma. The lowest bit is unbiased.
        Assert.That(draws.Count(x => Math.Abs((double)x) > 4.5 * sigma), Is.InRange(0, 22), $"seed {Seed}");
        Assert.That(draws.Count(x => (x & 1) == 0),
            Is.EqualTo(draws.Length / 2).Within(4 * Math.Sqrt(draws.Length) / 2), $"seed {Seed}");
    }

    [Test]
    [Category(Needs.SharedData)]
    public void The_variance_is_the_one_of_the_reference()
    {
        const ulong Seed = 3;
        foreach (var group in ReferenceTable.Of("j_discrete_gaussian_pmf")
            .GroupBy(row => (Sigma: row["sigma"], Variance: row["variance"])))
        {
            var draws = new long[1_000_000];
            OfSigma(group.Key.Sigma).Fill(new SeededSource(Seed), draws);
            Assert.That(
                draws.Average(x => (double)x * x) / group.Key.Variance,
                Is.EqualTo(1).Within(5 * Math.Sqrt(3.0 / group.Key.Variance / draws.Length + 2.0 / draws.Length)),
                $"sigma {group.Key.Sigma}, seed {Seed}");
            foreach (var row in group)
            {
                var expected = row["pmf"] * draws.Length;
                Assert.That(draws.Count(x => x == (long)row["k"]),
                    Is.EqualTo(expected).Within(5 * Math.Sqrt(expected) + 1), $"{row.Line}, seed {Seed}");
            }
        }
    }

    /// <summary>
    /// Looks up all 65,536 words. Each value must get its share of the words, rounded down. The exact sampler covers
    /// the remainder. A wrong table entry would give some value too many words.
    /// </summary>
    [TestCase(0.3)]
    [TestCase(20)]
    [TestCase(90.5)]
    [TestCase(64.0 * (1 << 14))]
    [TestCase(2e9)]
    public void The_table_gives_every_value_its_share_of_words_rounded_down(double sigma)
    {
        var table = OfSigma(sigma).Table;
        var words = new int[256];
        for (var word = 0; word < 1 << 16; word++)
            words[table.LookUp(word)]++;
        Assert.That(words, Is.EqualTo(table.Counts.ToArray()));

        var k = 1.0;
        while (sigma / k * (sigma / k) >= 1 << 13)
            k *= 2;
        var small = sigma / k;
        var weights = Enumerable.Range(0, 2000).Select(x => Math.Exp(-x * (double)x / (2 * small * small))).ToArray();
        var total = weights.Sum();
        for (var x = 0; x < 255; x++)
        {
            var gamma = (k - 1) * (k - 1 + 2 * k * x) / (2 * sigma * sigma);
            var share = weights[x] / total * (1 - Math.Min(1, Math.Ceiling(4096 * gamma) / 4096)) * 65536;
            Assert.That(words[x], Is.InRange(share - 1 - 1e-6, share + 1e-6), $"{x}");
        }
        Assert.That(words[255], Is.InRange(1, 0.03 * 65536), "words that stand for the rest");
    }

    [Test]
    public void Both_forms_give_the_same_values_from_the_same_bits(
        [Values(0.2, 3, 90.5, 181, 1048576, 2965821, 2e8, 3e10)] double sigma)
    {
        Needs.SkipWithoutHardware(GaussianBlock.IsAccelerated, "AVX-512");
        const ulong Seed = 9;
        var gaussian = OfSigma(sigma);
        var (wide, portable) = (new long[50_007], new long[50_007]);
        gaussian.Fill(new RandomWordBuffer(new SeededSource(Seed), 1000), wide, accelerated: true);
        gaussian.Fill(new RandomWordBuffer(new SeededSource(Seed), 1000), portable, accelerated: false);
        Assert.That(wide, Is.EqualTo(portable), $"seed {Seed}");
    }

    [Test]
    [Category("Slow")]
    public void A_draw_combines_a_table_value_low_bits_and_a_sign(
        [Values(0, 4, 15, 16, 21, 31)] int scaleBits, [Values] bool accelerated)
    {
        if (accelerated)
            Needs.SkipWithoutHardware(GaussianBlock.IsAccelerated, "AVX-512");
        const ulong Seed = 11;
        var table = OfSigma(60).Table;
        var (bits, values) =
            (new byte[3 * 8 * GaussianBlock.GetWordsPerBlock(scaleBits)], new long[3 * GaussianBlock.Size]);
        var marks = new (ulong OfRest, ulong MinusZero)[3];
        var source = new SeededSource(Seed);
        for (var run = 0; run < 200; run++)
        {
            source.Fill(bits);
            // Force one lane to zero, in both its table word and its low bits. Its sign alternates.
            (bits[5], bits[64 + 5], bits[128 + 10], bits[128 + 11]) = (0, 0, 0, (byte)(run << 7));
            if (scaleBits > 15)
                (bits[256 + 10], bits[256 + 11]) = (0, 0);
            GaussianBlock.Fill(table, scaleBits, bits, values, marks, accelerated);
            for (var i = 0; i < values.Length; i++)
            {
                var (block, lane) = (i / GaussianBlock.Size, i % GaussianBlock.Size);
                var own = bits.AsSpan(block * 8 * GaussianBlock.GetWordsPerBlock(scaleBits));
                var x = table.LookUp(own[lane] << 8 | own[64 + lane]);
                var upper = BitConverter.ToUInt16(own[(128 + 2 * lane)..]);
                var y = scaleBits <= 15
                    ? upper & (1L << scaleBits) - 1
                    : (upper & 0x7fffL) << scaleBits - 15
                        | BitConverter.ToUInt16(own[(256 + 2 * lane)..]) & (1L << scaleBits - 15) - 1;
                var magnitude = ((long)x << scaleBits) + y;
                var isNegative = upper >> 15 == 1;
                Assert.That(
                    (values[i], marks[block].OfRest >> lane & 1, marks[block].MinusZero >> lane & 1),
                    Is.EqualTo((isNegative ? -magnitude : magnitude, x == DyadicTable.Rest ? 1UL : 0,
                        isNegative && magnitude == 0 ? 1UL : 0)), $"seed {Seed}, run {run}, draw {i}");
            }
            Assert.That(marks[0].MinusZero >> 5 & 1, Is.EqualTo((ulong)run & 1));
        }
    }

    /// <summary>
    /// A draw from the remainder is decided by 16 bits of y and bounds on gamma. Exact fractions must give the same
    /// result whenever the known bits of the coin are enough to decide.
    /// </summary>
    [TestCase(90.75)]
    [TestCase(1048576.5)]
    [TestCase(2965821)]
    [TestCase(3e10)]
    public void Rejection_by_y_agrees_with_exact_fractions(double sigma)
    {
        var gaussian = OfSigma(sigma);
        var scaleBits = 0;
        while (sigma * sigma >= Math.ScaleB(1, 2 * scaleBits + 13))
            scaleBits++;
        var (k, twice) = (BigInteger.One << scaleBits, 2 * gaussian.Variance.Numerator);
        BigInteger Gamma(BigInteger x, BigInteger y) => y * (y + 2 * k * x) * gaussian.Variance.Denominator;
        int WordOf(int x) => Enumerable.Range(0, 1 << 16).First(word => gaussian.Table.LookUp(word) == x);
        var (rare, zero) = (WordOf(DyadicTable.Rest), (ulong)WordOf(0) << 48);
        var random = new SplitMix64(17);
        var (kept, undone, open) = (0, 0, 0);
        for (var run = 0; run < 20_000; run++)
        {
            // Script a block whose first lane falls in the remainder, then that draw and its coin, then a draw of 0.
            var block = new ulong[GaussianBlock.GetWordsPerBlock(scaleBits)];
            (block[0], block[8]) = ((ulong)(rare >> 8), (ulong)(rare & 255));
            var (word, coin) = (random.NextUInt64(), random.NextUInt64());
            var guide = new ScriptedSource([0]);
            var drawn = gaussian.Table.DrawRest(word, new RandomWordBuffer(guide, 1));
            if (guide.Taken > 0 || drawn % 2 == 0)
                continue;
            var noise = new long[1];
            gaussian.Fill(new ScriptedSource([.. block, word, coin, zero]), noise);

            var (x, y) = (drawn / 2, (BigInteger)(word & (ulong)(k - 1)));
            var bound = ((Gamma(x, k - 1) << 12) + twice - 1) / twice;
            var first = ((coin >> 32) * bound >> 32 << 20) + (coin & 0xfffff);
            var gamma = Gamma(x, y);
            var isKept = first * twice >= gamma << 32;
            var isUndone = (first + 1) * twice <= gamma << 32 && (coin >> 20 & 0xfff) * twice >= gamma << 11;
            if (isKept || isUndone)
            {
                var value = (long)(k * x + y) * ((word >> 47 & 1) == 0 ? 1 : -1);
                Assert.That(noise[0], Is.EqualTo(isKept ? value : 0), $"run {run}");
            }
            (kept, undone, open) = (kept + (isKept ? 1 : 0), undone + (isUndone ? 1 : 0),
                open + (isKept || isUndone ? 0 : 1));
        }
        Assert.That(kept, Is.GreaterThan(5_000));
        Assert.That(undone, Is.GreaterThan(5_000));
        Assert.That(open, Is.LessThan(200));
    }

    /// <summary>
    /// A uniform real number draws from the remainder. Here its 13 guide bits and next 64 bits equal the leading bits
    /// of a threshold. So the following words must decide on which side of the threshold the draw falls.
    /// </summary>
    [TestCase(0.5)]
    [TestCase(3)]
    [TestCase(20)]
    public void Where_77_bits_do_not_decide_a_draw_more_are_taken_until_it_is_certain(double sigma)
    {
        // Compute, to 77 bits, the part of the half-normal's P[X = 0] that the table leaves to the remainder.
        var weights = Enumerable.Range(0, (int)(14 * sigma) + 4).Select(x => Exp(x * x, sigma)).ToArray();
        var total = weights.Aggregate(BigInteger.Zero, (sum, weight) => sum + weight);
        var gaussian = OfSigma(sigma);
        var counts = gaussian.Table.Counts.ToArray();
        var threshold = ((weights[0] << 16) - counts[0] * total << 77) / (total * counts[255]);
        var (bits, rest) = ((ulong)(threshold >> 64), (ulong)(threshold & ulong.MaxValue));
        var rare = Enumerable.Range(0, 1 << 16).First(word => gaussian.Table.LookUp(word) == DyadicTable.Rest);
        foreach (var (next, expected) in new[] { (0UL, 0L), (ulong.MaxValue, 1L) })
        {
            // Script a block whose first lane falls in the remainder. Then come the guide with sign 0, a coin, the 64
            // bits, and the side.
            var block = new ulong[32];
            (block[0], block[8]) = ((ulong)(rare >> 8), (ulong)(rare & 255));
            var noise = new long[1];
            var source = new ScriptedSource([.. block, bits << 51, 0, rest, next]);
            gaussian.Fill(source, noise);
            Assert.That(noise[0], Is.EqualTo(expected), $"{sigma}");
            Assert.That(source.Taken, Is.GreaterThanOrEqualTo(36));
        }
    }

    [TestCase(0)]
    [TestCase(-1)]
    [TestCase(1e-6)]
    [TestCase(1e23)]
    public void A_variance_outside_the_range_is_refused(double variance) =>
        Assert.Throws<ArgumentOutOfRangeException>(() => new DiscreteGaussian(Rational.Of(variance)));

    [Test]
    public void A_sigma_is_rounded_up_to_a_fraction_never_down()
    {
        foreach (var sigma in new[] { 0.1, 1 / 3.0, 2.5, 1e5 + 0.1 })
        {
            var exact = Rational.Of(sigma) * Rational.Of(sigma);
            var rounded = OfSigma(sigma).Variance;
            var difference = rounded.Numerator * exact.Denominator - exact.Numerator * rounded.Denominator;
            Assert.That(difference >= 0 && difference << 20 < rounded.Denominator * exact.Denominator, $"{sigma}");
        }
    }

    // Rounds the variance up, as QuantizationGrid does.
    private static DiscreteGaussian OfSigma(double sigma) =>
        new((Rational.Of(sigma) * Rational.Of(sigma)).CeilingTo(1 << 20));

    private static void Fits(double sigma, int draws, ulong seed, double? claimed = null)
    {
        var gaussian = OfSigma(sigma);
        var counts = new Dictionary<long, long>();
        var (block, source) = (new long[1 << 16], new SeededSource(seed));
        for (var done = 0; done < draws; done += block.Length)
        {
            var part = block.AsSpan(0, Math.Min(block.Length, draws - done));
            gaussian.Fill(source, part);
            foreach (var x in part)
                CollectionsMarshal.GetValueRefOrAddDefault(counts, x, out _)++;
        }
        var (reach, of) = ((int)(40 * sigma + 3), claimed ?? sigma);
        var weights = Enumerable.Range(-reach, 2 * reach + 1)
            .ToDictionary(x => (long)x, x => Math.Exp(-x * (double)x / (2 * of * of)));
        ChiSquare.Fits(counts, weights, draws, $"sigma {sigma.ToString(CultureInfo.InvariantCulture)}, seed {seed}");
    }

    /// <summary>
    /// exp(-square/(2 sigma^2)) in units of 2^-200, for a sigma whose square is a whole number of quarters.
    /// </summary>
    private static BigInteger Exp(long square, double sigma)
    {
        var (numerator, denominator) = ((BigInteger)(4 * square), (BigInteger)(8 * sigma * sigma));
        const int Guard = 4000;
        var (sum, term) = (BigInteger.One << Guard, BigInteger.One << Guard);
        for (var k = 1; term > 0; k++)
            sum += term = term * numerator / (denominator * k);
        return (BigInteger.One << Guard + 200) / sum;
    }

    private sealed class ScriptedSource(ulong[] words) : IRandomSource
    {
        public int Taken { get; private set; }

        public void Fill(Span<byte> bytes)
        {
            foreach (ref var word in MemoryMarshal.Cast<byte, ulong>(bytes))
                word = Taken < words.Length ? words[Taken++] : 0x5555555555555555;
        }
    }
}
