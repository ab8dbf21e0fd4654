using CsCheck;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy.Clipping;

namespace FedActors.Core.Tests.Privacy.Clipping;

public sealed class NormClippingTests
{
    [Test]
    public void The_exact_norm_is_never_beyond_the_clip() =>
        Gen.Select(Gen.Double[-1e3, 1e3].Array[1, 50], Gen.Double[1e-3, 1e4], Gen.Int[-150, 150]).Sample(
            (values, clip, exponent) =>
            {
                var clipped = values.Select(value => value * Math.Pow(10, exponent)).ToArray();
                return Clip(clipped, clip) && Exact(clipped, clip) <= 0;
            });

    [Test]
    public void The_exact_norm_is_never_beyond_the_clip_with_lent_coordinates_of_any_size() =>
        Gen.Select(
            Gen.Float[-1, 1].Array[1, 40], Gen.Int[-45, 38], Gen.Int[-250, 250], Gen.Double[-1, 1], Gen.Int[-200, 300],
            Gen.Double[1e-3, 1e4]).Sample((values, size, scale, other, otherSize, clip) =>
            {
                var lent = new BorrowedCoordinates(
                    Array.ConvertAll(values, value => (float)(value * Math.Pow(10, size))), Math.Pow(10, scale));
                var sum = new double[values.Length + 1];
                var isFinite = NormClipping.AddClipped(lent, [other * Math.Pow(10, otherSize), 0], clip, sum);
                return isFinite && Exact(sum, clip) <= 0;
            });

    [Test]
    public void A_lent_gradient_stays_within_a_small_clip_at_the_largest_scales() =>
        Gen.Select(Gen.Double[1e300, 1e307], Gen.Double[1e-9, 1e-6]).Sample((scale, clip) =>
        {
            var sum = new double[1];
            NormClipping.AddClipped(new BorrowedCoordinates((float[])[1], scale), [0], clip, sum);
            return Exact(sum, clip) <= 0;
        });

    [Test]
    public void A_long_lent_gradient_ends_just_within_the_clip() =>
        Gen.Select(Gen.Float[0.1f, 1].Array[1000, 2100], Gen.Double[1, 1e6]).Sample((values, scale) =>
        {
            var sum = new double[values.Length + 1];
            NormClipping.AddClipped(new BorrowedCoordinates(values, -scale), [0.3, 0], clip: 1, sum);
            var isParallel = Math.Abs(sum[^2] / sum[^1] * 0.3 / (-scale * values[^1]) - 1) < 1e-12;
            return isParallel && Exact(sum, 1) <= 0 && Exact(sum, 1 - 1e-11) > 0;
        }, iter: 10);

    [TestCase(float.NaN, 1, 1, true)]
    [TestCase(float.PositiveInfinity, 0, 1, true)]
    [TestCase(1, double.NaN, 1, true)]
    [TestCase(1, 1, double.NaN, true)]
    [TestCase(float.NaN, 1, 1, false)]
    [TestCase(1, 1, 1, false)]
    public void Lent_coordinates_add_nothing_if_the_vector_is_unused_or_not_finite(
        float value, double scale, double other, bool isUsed)
    {
        double[] sum = [1, 2, 3];

        NormClipping.AddClipped(new BorrowedCoordinates((float[])[value, 1], scale), [other, 0], clip: 1, sum, isUsed);

        Assert.That(sum, Is.EqualTo([1, 2, 3]));
    }

    [Test]
    public void Adding_gives_the_same_bits_as_clipping_first() =>
        Gen.Select(Gen.Double.Array[0, 50], Gen.Double[-1e3, 1e3].Array[0, 50], Gen.Double[1e-3, 1e4]).Sample(
            (any, ordinary, clip) => AddsAsClipped(any, clip) && AddsAsClipped(ordinary, clip));

    [Test]
    public void A_contribution_shorter_than_the_clip_is_unchanged()
    {
        double[] values = [0.3, -0.4, 1e-200, 5e-324];
        var clipped = values.ToArray();

        Assert.That(Clip(clipped, 0.51), Is.True);
        Assert.That(clipped, Is.EqualTo(values));
    }

    [TestCase(double.NaN)]
    [TestCase(double.PositiveInfinity)]
    [TestCase(double.NegativeInfinity)]
    public void A_contribution_that_is_not_finite_counts_as_nothing(double bad)
    {
        double[] values = [1, bad, 3];

        Assert.That(Clip(values, 1), Is.False);
        Assert.That(values, Is.All.Zero);
    }

    [TestCase(1e200)]
    [TestCase(double.MaxValue)]
    [TestCase(5e-324)]
    [TestCase(0)]
    public void The_largest_and_the_smallest_numbers_are_clipped_like_others(double size)
    {
        double[] values = [size, -size, size];

        Assert.That(Clip(values, 1), Is.True);
        Assert.That(values, Is.All.Matches<double>(double.IsFinite));
        Assert.That(Exact(values, 1), Is.LessThanOrEqualTo(0));
        if (size > 1)
            Assert.That(values[0], Is.EqualTo(1 / Math.Sqrt(3)).Within(1e-12));
    }

    [Test]
    public void A_huge_contribution_is_shortened_to_at_most_a_tiny_clip()
    {
        double[] values = [1e300, 1e300];

        Assert.That(Clip(values, 1e-10), Is.True);
        Assert.That(Exact(values, 1e-10), Is.LessThanOrEqualTo(0));
    }

    [TestCase(0)]
    [TestCase(-1)]
    [TestCase(double.NaN)]
    [TestCase(double.PositiveInfinity)]
    public void An_invalid_clip_is_refused(double clip) =>
        Assert.Throws<ArgumentOutOfRangeException>(() => Clip([1.0], clip));

    [TestCase(double.NaN, 0)]
    [TestCase(double.PositiveInfinity, 0)]
    [TestCase(-1, 0)]
    [TestCase(0, 1)]
    public void An_invalid_norm_gives_the_factor_zero(double norm, double factor) =>
        Assert.That(NormClipping.ComputeFactor(norm, 1, 10), Is.EqualTo(factor));

    /// <summary>The sign of |values|^2 - clip^2, in whole numbers.</summary>
    private static int Exact(double[] values, double clip)
    {
        var square = new Rational(0, 1);
        foreach (var x in values.Select(value => Rational.Of(value) * Rational.Of(value)))
        {
            var numerator = square.Numerator * x.Denominator + x.Numerator * square.Denominator;
            square = new Rational(numerator, square.Denominator * x.Denominator).Reduced();
        }
        var bound = Rational.Of(clip) * Rational.Of(clip);
        return (square.Numerator * bound.Denominator).CompareTo(bound.Numerator * square.Denominator);
    }

    private static bool AddsAsClipped(double[] values, double clip)
    {
        var clipped = values.ToArray();
        var isFinite = Clip(clipped, clip);
        var sum = Array.ConvertAll(values, _ => 0.1);
        return NormClipping.AddClipped(default, [.. values, 0], clip, sum) == isFinite
            && sum.SequenceEqual(clipped.Select(value => 0.1 + value));
    }

    /// <summary>Replaces the values by what they add to a sum.</summary>
    internal static bool Clip(Span<double> values, double clip)
    {
        double[] contribution = [.. values, 0];
        values.Clear();
        return NormClipping.AddClipped(default, contribution, clip, values);
    }
}
