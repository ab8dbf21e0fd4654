using FedActors.Core.Quantization;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Models;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Tests.FedSgd;

/// <summary>Three hospitals send gradients in round 2, after a first gradient of the size <see cref="Sizes"/>.
/// </summary>
public sealed class GradientCodeTests
{
    private const int Length = 2000;

    private static readonly int[] Weights = [900, 97, 3];
    private static readonly ModelLayout Layout =
        ModelLayout.Parse(["small 1x1000", "large 1000"], OutcomeKind.Binary, 1);
    private static readonly double[] Sizes = [.. Enumerable.Range(0, Length).Select(i => i < 1000 ? 1e-7 : 1e4)];

    [Test]
    public void Tiny_and_huge_gradients_keep_their_precision_without_bias()
    {
        var (mean, cut) = Send(factor: 0.3);

        double[] errors = [.. mean.Zip(Sizes, (value, size) => value / size - 0.3)];
        Assert.That(errors.Max(Math.Abs), Is.LessThan(0.01));
        Assert.That(errors.Average(), Is.Zero.Within(2e-4));
        Assert.That(cut, Is.Zero);
    }

    [Test]
    public void A_gradient_beyond_its_range_keeps_its_sign_and_is_counted()
    {
        var (mean, cut) = Send(factor: -1e6);

        Assert.That(mean.Zip(Sizes, (value, size) => value / size), Is.All.EqualTo(-3 * 32).Within(0.01));
        Assert.That(cut, Is.EqualTo(3 * Length));
    }

    private static (double[] Mean, long Cut) Send(double factor)
    {
        double[] state = [.. new double[Length], .. Sizes.Select(size => 0.001 * size * size)];
        var model = GlobalModel.Of(new double[Length], state, ElementType.Float32);
        var ranges = new GradientRanges(Layout, model, round: 2, new GradientSizes(Weights.Sum(), Largest: []));
        var words = new PackedWords(Weights.Length);
        var carrier = new FixedPointEncoding(64, Weights.Length, 1000, range: 1e6, words.CountWords(Length), counts: 1);
        var sum = new ModularSum(64, carrier.Bytes);
        foreach (var weight in Weights)
        {
            var code = new GradientCode(carrier, ranges, new SplitMix64((ulong)weight));
            var encoded = new byte[carrier.Bytes];
            code.WriteValues(0, [.. Sizes.Select(size => factor * size)], weight, encoded);
            code.WriteDetails(new UpdateDetails(weight), encoded);
            sum.Add(encoded);
        }
        var decoded = carrier.Decode(sum.Words.ToArray(), Weights.Length)!;
        var mean = new double[Length];
        GradientCode.ReadMean(decoded, words, ranges, index: 0, mean);
        return (mean, decoded.Counts[0]);
    }
}
