using System.Runtime.InteropServices;
using FedActors.Core.Numerics;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Tests.Training;

/// <summary>Compares each kernel with a plain binary64 loop, on sizes that leave a SIMD vector partly filled.</summary>
public class AggregationKernelTests
{
    private static readonly int[] Counts = [1, 2, 3, 4, 5, 8, 9, 33, 100];
    private static readonly int[] Lengths = [1, 7, 31, 32, 33, 255, 256, 257, 511, 512, 513, 1023, 1025, 2049];

    [Test]
    public void The_median_is_that_of_a_sort(
        [ValueSource(nameof(Counts))] int count, [ValueSource(nameof(Lengths))] int length)
    {
        var updates = MadeUp(count, length);
        var network = SortingNetwork.For(count, (count - 1) / 2, count - 2 * ((count - 1) / 2));
        var means = new double[length];
        CoordinateRanks.Mean(Single(updates), network, means);
        for (var k = 0; k < length; k++)
        {
            var column = updates.Select(update => (double)update[k]).Order().ToArray();
            Assert.That(means[k], Is.EqualTo((column[(count - 1) / 2] + column[count / 2]) / 2),
                $"coordinate {k}");
        }
    }

    [Test]
    public void A_trimmed_mean_is_that_of_a_sort(
        [Values(5, 8, 33, 100)] int count, [ValueSource(nameof(Lengths))] int length)
    {
        var (updates, trim) = (MadeUp(count, length), count / 5);
        var network = SortingNetwork.For(count, trim, count - 2 * trim);
        var means = new double[length];
        CoordinateRanks.Mean(Single(updates), network, means);
        for (var k = 0; k < length; k++)
            Assert.That(means[k],
                Is.EqualTo(updates.Select(update => (double)update[k]).Order().Skip(trim).SkipLast(trim).Average())
                    .Within(1e-13));
    }

    [Test]
    public void A_signed_zero_is_read_as_zero()
    {
        float[][] updates = [[-0f, 0f], [0f, -0f], [-0f, -0f]];
        var means = new double[2];
        CoordinateRanks.Mean(Single(updates), SortingNetwork.For(3, 1, 1), means);
        AssertSameBits([0, 0], means);
    }

    [Test]
    public void Distances_are_those_of_a_double_loop(
        [ValueSource(nameof(Counts))] int count, [ValueSource(nameof(Lengths))] int length)
    {
        AssertDistances(MadeUp(count, length));
    }

    [Test]
    public void Distances_stay_within_their_error_bound_for_nearly_equal_updates()
    {
        // Attackers who agree may send nearly the same update, and updates may lie far from the origin.
        var updates = MadeUp(13, 4000);
        foreach (var update in updates)
            update.AsSpan()[..2000].Fill(1e4f);
        updates[0] = [.. updates[0].Select(x => 100 * x)];
        updates[5] = [.. updates[0]];
        updates[5][17] += 0.5f;
        updates[9] = [.. updates[2]];
        updates[9][3999] += 1e-3f;
        updates[11] = [.. updates[2]];
        AssertDistances(updates);
    }

    [Test]
    public void Distances_that_overflow_binary32_are_infinite_and_never_NaN()
    {
        var updates = MadeUp(5, 600);
        updates[1] = [.. updates[1].Select(x => 1e30f * x)];
        updates[4] = [.. updates[4].Select(x => 1e30f * x)];
        var distances = SquaredDistances.AllPairs(Single(updates));
        Assert.That(distances[1 * 5 + 4], Is.EqualTo(double.PositiveInfinity));
        Assert.That(distances[0 * 5 + 4], Is.EqualTo(double.PositiveInfinity));
        Assert.That(distances[0 * 5 + 2], Is.EqualTo(Distance(updates[0], updates[2])).Within(0.01));
    }

    [Test]
    public void Distances_from_a_point_are_those_of_a_double_loop([ValueSource(nameof(Lengths))] int length)
    {
        var updates = MadeUp(5, length);
        var point = MadeUpPatients.Normals(new SplitMix64(3), length);
        var distances = new double[5];
        SquaredDistances.From(Single(updates), point, distances);
        for (var i = 0; i < 5; i++)
        {
            var exact = point.Zip(updates[i], (a, b) => (a - b) * (a - b)).Sum();
            Assert.That(distances[i], Is.EqualTo(exact).Within(1e-12 * exact));
        }
    }

    [Test]
    public void A_weighted_mean_is_that_of_a_double_loop(
        [ValueSource(nameof(Counts))] int count, [ValueSource(nameof(Lengths))] int length)
    {
        var updates = MadeUp(count, length);
        var weights = MadeUpPatients.Normals(new SplitMix64(5), count);
        weights[count / 2] = 0;
        var sum = new double[length];
        WeightedMean.Of(Single(updates), weights, sum);
        for (var k = 0; k < length; k++)
            Assert.That(sum[k], Is.EqualTo(weights.Select((weight, u) => weight * updates[u][k]).Sum())
                .Within(1e-13));
    }

    [Test]
    public void Updates_in_a_stream_give_the_same_bits_as_in_memory()
    {
        // The updates are longer than a window, and are stored in a different order than they are read.
        var updates = MadeUp(4, 70_001);
        using var stream = new MemoryStream();
        var places = new long[4];
        foreach (var u in (int[])[2, 0, 3, 1])
        {
            places[u] = stream.Position;
            stream.Write(MemoryMarshal.AsBytes(updates[u].AsSpan()));
            stream.Write(new byte[12]);
        }
        var streamed = new SingleUpdates(stream, [.. places], 70_001);
        IRobustRule[] rules =
            [new TrimmedMean(null), new TrimmedMean(1), new Krum(0, 1), new GeometricMedian(), new NormBound(null)];
        foreach (var rule in rules)
        {
            var (a, b) = (new double[70_001], new double[70_001]);
            rule.Aggregate(Single(updates), a);
            rule.Aggregate(streamed, b);
            AssertSameBits(a, b);
        }
    }

    [Test]
    public void Lengths_that_do_not_fit_are_refused()
    {
        var updates = Single(MadeUp(3, 5));
        Assert.That(() => new SingleUpdates([new float[2], new float[3]]), Throws.ArgumentException);
        Assert.That(() => new SingleUpdates([]), Throws.ArgumentException);
        Assert.That(() => CoordinateRanks.Mean(updates, SortingNetwork.For(4, 1, 2), new double[5]),
            Throws.ArgumentException);
        Assert.That(() => CoordinateRanks.Mean(updates, SortingNetwork.For(3, 1, 1), new double[4]),
            Throws.ArgumentException);
        Assert.That(() => WeightedMean.Of(updates, [1, 1], new double[5]), Throws.ArgumentException);
    }

    internal static SingleUpdates Single(float[][] updates) =>
        new([.. updates.Select(update => (ReadOnlyMemory<float>)update)]);

    internal static float[][] MadeUp(int count, int length, ulong seed = 1)
    {
        var source = new SplitMix64(seed);
        return [.. Enumerable.Range(0, count)
            .Select(_ => MadeUpPatients.Normals(source, length).Select(x => (float)x).ToArray())];
    }

    private static void AssertDistances(float[][] updates)
    {
        var distances = SquaredDistances.AllPairs(Single(updates));
        AssertWithinBound(updates, distances);
    }

    private static void AssertWithinBound(float[][] updates, double[] distances)
    {
        // The bound at the top of SquaredDistances.cs.
        const double RelativeError = 90.0 / (1 << 24);
        for (var i = 0; i < updates.Length; i++)
        {
            for (var j = 0; j < updates.Length; j++)
            {
                var exact = Distance(updates[i], updates[j]);
                Assert.That(Math.Abs(distances[i * updates.Length + j] - exact),
                    Is.LessThanOrEqualTo(RelativeError * exact), $"{i} and {j}");
            }
        }
    }

    private static double Distance(float[] a, float[] b) => a.Zip(b, (x, y) => ((double)x - y) * ((double)x - y)).Sum();

    private static void AssertSameBits(double[] expected, double[] actual) => Assert.That(
        actual.Select(BitConverter.DoubleToInt64Bits), Is.EqualTo(expected.Select(BitConverter.DoubleToInt64Bits)));
}
