using CsCheck;
using FedActors.Core.Faults;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Tests.Privacy.Clipping;

public sealed class QuantizationGridTests
{
    private const ulong Seed = 11;

    [Test]
    public void A_step_in_one_pass_moves_the_weights_as_a_release_does()
    {
        const int Count = 1003;
        var grid = new QuantizationGrid(Count, clip: 0.7, noiseMultiplier: 1.3, shares: 1, bits: 20, maxUnits: 64);
        var random = new SplitMix64(Seed);
        double[] sums = [.. Enumerable.Range(0, Count).Select(_ => (300 * random.NextUniform() - 150) / 64)];
        sums[7] = double.NaN;
        var sum = new ClippedSum(sums, grid.Clip);
        double[] start = [.. Enumerable.Range(0, Count).Select(_ => random.NextNormal())];
        var (moved, released, values) = (start.ToArray(), new long[Count], new double[Count]);
        // In two parts, as the tensors of a model are.
        using (var noise = grid.OpenNoiseStream(new SeededSource(Seed)))
        {
            grid.ApplyNoisyStep(sum, first: 0, maxUnits: 3, noise, moved.AsSpan(0, 500), keep: 0.999, rate: 0.01);
            grid.ApplyNoisyStep(sum, first: 500, maxUnits: 3, noise, moved.AsSpan(500), keep: 0.999, rate: 0.01);
        }
        grid.Release(sum, maxUnits: 3, new SeededSource(Seed), released);
        grid.ToReals(released, values);
        var expected = start.Zip(values, (weight, value) => 0.999 * weight - 0.01 * value);
        Assert.That(moved, Is.EqualTo(expected).Within(1e-12));
    }

    [Test]
    public void Only_equal_variances_share_a_table_of_noise()
    {
        Rational[] variances = [new(301, 3), new(301, 2), new(302, 3)];

        var samplers = Array.ConvertAll(variances, DiscreteGaussian.GetShared);

        Assert.That(samplers.Select(sampler => sampler.Variance), Is.EqualTo(variances));
        Assert.That(DiscreteGaussian.GetShared(new Rational(302, 3)), Is.SameAs(samplers[^1]));
    }

    [Test]
    public void One_more_unit_moves_the_integer_sum_by_at_most_the_sensitivity() =>
        Gen.Select(Gen.Int[1, 12], Gen.Int[0, 60], Gen.Double[0.01, 100], Gen.Int[0, 20], Gen.ULong)
            .Sample((dimension, others, clip, bits, seed) =>
        {
            // At 0 bits, the clip is one unit, so the rounding of the coordinates dominates.
            var grid = new QuantizationGrid(dimension, clip, 100, 1, bits, maxUnits: 64);
            var random = new SplitMix64(seed);
            var with = new double[dimension];
            for (var unit = 0; unit < others; unit++)
                Add(with, Contribution(random, dimension, clip));
            var without = with.ToArray();
            Add(with, Contribution(random, dimension, clip));
            return Distance(Whole(grid, with), Whole(grid, without)) <= grid.L2;
        });

    [Test]
    public void Clamping_to_the_range_keeps_two_sums_within_the_sensitivity()
    {
        var grid = new QuantizationGrid(3, clip: 1, noiseMultiplier: 20, shares: 1, bits: 10, maxUnits: 4);
        Assert.That(Distance(Whole(grid, [4.9, -6, 1], 4), Whole(grid, [4.2, -5.5, 1.4], 4)),
            Is.LessThanOrEqualTo(grid.L2));
        Assert.That(Whole(grid, [4.9, -6, 1], 4), Is.EqualTo((long[])[4096, -4096, 1024]));
    }

    [Test]
    public void NaN_counts_as_zero_and_infinity_as_the_end_of_the_range()
    {
        var grid = new QuantizationGrid(3, 1, 20, 1, 10, 4);
        Assert.That(Whole(grid, [double.NaN, double.PositiveInfinity, double.NegativeInfinity], 4),
            Is.EqualTo((long[])[0, 4096, -4096]));
    }

    [TestCase(1)]
    [TestCase(7)]
    public void The_shares_of_the_noise_add_up_to_the_promised_variance(int shares)
    {
        const int Draws = 100, Wide = 1000;                                     // a release begins with fresh tables
        var grid = new QuantizationGrid(Wide, clip: 2, noiseMultiplier: 1.5, shares, bits: 12, maxUnits: 100);
        var source = new SeededSource(Seed);
        var squares = 0.0;
        for (var draw = 0; draw < Draws; draw++)
        {
            var sum = new long[Wide];
            for (var share = 0; share < shares; share++)
                sum = [.. sum.Zip(Released(grid, new double[Wide], source), (a, b) => a + b)];
            squares += sum.Sum(x => (double)x * x);
        }
        var promised = grid.NoiseMultiplier * grid.L2;
        Assert.That(squares / (Draws * (double)Wide) / (promised * promised),
            Is.EqualTo(1).Within(5 * Math.Sqrt(2.0 / (Draws * Wide))), $"seed {Seed}");
    }

    [Test]
    public void An_empty_sum_releases_fresh_noise_each_time()
    {
        var grid = new QuantizationGrid(40, 1, 2, 1, 16, 10);
        var first = Released(grid, new double[40], SecureRandomSource.Instance);
        var second = Released(grid, new double[40], SecureRandomSource.Instance);
        Assert.That(first.Count(x => x != 0), Is.GreaterThan(30));
        Assert.That(first, Is.Not.EqualTo(second));
    }

    /// <summary>
    /// Floating-point noise leaves gaps that depend on the true value (Mironov 2012). Integer noise has no gaps. The
    /// low bits of a release are unbiased, and take the same values for any sum.
    /// </summary>
    [Test]
    public void No_low_bit_of_a_release_depends_on_what_was_summed()
    {
        const int Draws = 100, Wide = 1000;
        var grid = new QuantizationGrid(Wide, 1, 1, 1, 16, 10);
        foreach (var value in (double[])[0, 1, 0.3333333333333333, 1e-9])
        {
            var counts = new long[8];
            var source = new SeededSource(Seed);
            var sum = Enumerable.Repeat(value, Wide).ToArray();
            for (var draw = 0; draw < Draws; draw++)
                foreach (var released in Released(grid, sum, source))
                    counts[released & 7]++;
            ChiSquare.Fits(
                Enumerable.Range(0, 8).ToDictionary(i => (long)i, i => counts[i]),
                Enumerable.Range(0, 8).ToDictionary(i => (long)i, _ => 1.0),
                Draws * Wide, $"value {value}, seed {Seed}");
        }
    }

    [Test]
    public void Two_values_a_unit_apart_differ_in_a_release_by_that_unit_and_no_more()
    {
        var grid = new QuantizationGrid(2, 1, 3, 1, 8, 10);
        var zero = Released(grid, [0, 0], new SeededSource(5));
        var one = Released(grid, [1 / 256.0, -2 / 256.0], new SeededSource(5));
        Assert.That(one.Zip(zero, (a, b) => a - b), Is.EqualTo((long[])[1, -2]));
    }

    [Test]
    public void Grid_units_convert_to_real_values_as_fractions_of_the_clip()
    {
        var grid = new QuantizationGrid(2, clip: 0.5, noiseMultiplier: 3, shares: 1, bits: 4, maxUnits: 10);
        var values = new double[2];
        grid.ToReals([16, -1], values);
        Assert.That(values, Is.EqualTo((double[])[0.5, -0.03125]));
    }

    [Test]
    public void Shares_too_small_to_add_up_to_one_discrete_gaussian_are_refused()
    {
        var refusal =
            Assert.Throws<FaultException>(() => new QuantizationGrid(10, 1, 1, shares: 50, bits: 4, maxUnits: 10));
        Assert.That(refusal!.Faults.Single().Number, Is.EqualTo(PrivacyFaults.NoiseShareTooSmall));
    }

    [Test]
    public void Shared_noise_costs_as_much_as_a_single_draw_at_every_sampling_rate()
    {
        foreach (var (rate, noise) in new[] { (1.0, 12.0), (0.2, 1.4), (0.01, 0.9) })
        {
            var shared =
                Spent(new QuantizationGrid(500, 1, noise, shares: 44, bits: 12, maxUnits: 4096).ToDpEvent(rate, 300));
            var whole =
                Spent(new QuantizationGrid(500, 1, noise, shares: 1, bits: 12, maxUnits: 4096).ToDpEvent(rate, 300));
            Assert.That(shared / whole - 1, Is.InRange(-1e-9, 1e-9), $"rate {rate}");
        }

        static double Spent(DpEvent @event) => RdpAccountant.Integer.Compose(@event).ComputeSpent(1e-5).Epsilon;
    }

    [Test]
    public void The_sum_of_doubles_is_charged_more_the_more_roundings_it_may_hold()
    {
        Assert.That(GridSensitivity.Summed(1, 4096), Is.GreaterThan(1).And.LessThan(1 + Math.ScaleB(1, -27)));
        Assert.That(GridSensitivity.Summed(1, 1 << 24), Is.LessThan(1.07));
        Assert.Throws<ArgumentException>(() => GridSensitivity.Summed(0, 10));
        Assert.Throws<ArgumentException>(() => GridSensitivity.Summed(1, 0));
    }

    [TestCase(0.5, 20)]
    [TestCase(1000, 20)]
    [TestCase(1e6, 14)]
    [TestCase(1e9, 4)]
    public void The_grid_is_as_fine_as_the_sampler_can_follow(double noise, int bits)
    {
        Assert.That(QuantizationGrid.GetMaxBits(noise), Is.EqualTo(bits));
        Assert.DoesNotThrow(() => new QuantizationGrid(3, 1, noise, 1, bits, 10));
    }

    private static double[] Contribution(SplitMix64 random, int dimension, double clip)
    {
        // The length varies widely before clipping, and can be far above the clip.
        var values = Enumerable.Range(0, dimension).Select(_ => random.NextNormal()).ToArray();
        var size = Math.Pow(10, 6 * random.NextUniform() - 3);
        for (var i = 0; i < dimension; i++)
            values[i] *= size * clip;
        NormClippingTests.Clip(values, clip);
        return values;
    }

    private static void Add(double[] sum, double[] contribution)
    {
        for (var i = 0; i < sum.Length; i++)
            sum[i] += contribution[i];
    }

    /// <summary>
    /// Returns the release without its noise. The noise is the release of a zero sum with the same seed.
    /// </summary>
    private static long[] Whole(QuantizationGrid grid, double[] sum, int maxUnits = 64) =>
        [.. Released(grid, sum, new SeededSource(Seed), maxUnits)
            .Zip(Released(grid, new double[sum.Length], new SeededSource(Seed)), (a, b) => a - b)];

    private static long[] Released(QuantizationGrid grid, double[] sum, IRandomSource random, int maxUnits = 64)
    {
        var released = new long[sum.Length];
        grid.Release(new ClippedSum(sum, grid.Clip), maxUnits, random, released);
        return released;
    }

    private static double Distance(long[] left, long[] right) =>
        Math.Sqrt(left.Zip(right, (a, b) => (double)(a - b) * (a - b)).Sum());
}
