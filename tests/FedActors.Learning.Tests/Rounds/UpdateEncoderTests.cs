using CsCheck;
using FedActors.Core.Quantization;
using FedActors.Learning.Models;
using FedActors.Learning.Rounds;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Tests.Rounds;

public sealed class UpdateEncoderTests
{
    [Test]
    public void An_update_beyond_the_range_is_shortened_as_a_whole_so_that_its_direction_stays() =>
        Gen.Select(Gen.Double[-300, 300], Gen.Double[-6, 6], Gen.Double[-1, 1].Array[1, 70]).Sample((log, range, x) =>
        {
            var code = new FixedPointEncoding(64, 4, 1, Math.Pow(10, range), x.Length) { Tensors = 1 };
            double[] update = [.. x.Select(one => one * Math.Pow(10, log))];
            var sum = code.Decode(Encode(code, update, weight: 1), parties: 1)!;
            var largest = update.Max(Math.Abs);
            var factor = Math.Min(1, code.Range / largest);
            return sum.Shortened == (largest > code.Range ? 1 : 0) && sum.OutOfRangeTensors.Length == sum.Shortened
                && update.Zip(sum.Mean).All(pair => Math.Abs(pair.Second - factor * pair.First) < 1e-7 * code.Range);
        });

    // Clipping each coordinate separately would leave only signs. The weights in the sum would then reveal the signs of
    // each hospital's update.
    [Test]
    public void A_tiny_range_does_not_turn_a_sum_into_signs()
    {
        var code = new FixedPointEncoding(64, 3, 100, 1e-6, 2) { Tensors = 1 };
        var sum = new ModularSum(64, code.Bytes);
        foreach (var (update, weight) in ((double[], long)[])[([0.5, -0.25], 10), ([-0.1, -0.4], 20), ([0.3, 0.6], 40)])
            sum.Add(Encode(code, update, weight));
        var decoded = code.Decode(sum.Words.ToArray(), 3)!;

        Assert.That((decoded.Shortened, decoded.Failed), Is.EqualTo((3, 0)));
        Assert.That(decoded.Mean.Select(mean => mean * 70 / 1e-6),
            Is.EqualTo(new[] { 10 - 20 * 0.25 + 40 * 0.5, -10 * 0.5 - 20 + 40 }).Within(1e-6));
    }

    private static byte[] Encode(FixedPointEncoding encoding, double[] update, long weight)
    {
        var layout = ModelLayout.Parse([$"weights {update.Length}"], OutcomeKind.Binary, 1);
        var encoded = new byte[encoding.Bytes];
        var numbers = GlobalModel.Of(update).ToBytes().ToArray();
        new UpdateEncoder(layout, encoding, GlobalModel.Of(new double[update.Length]))
            .Encode(ElementType.Float64, numbers, new UpdateDetails(weight), encoded);
        return encoded;
    }
}
