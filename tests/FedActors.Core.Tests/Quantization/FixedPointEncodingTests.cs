using CsCheck;
using FedActors.Core.Quantization;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Tests.Quantization;

public sealed class FixedPointEncodingTests
{
    private static readonly Gen<int> RingBits = Gen.Bool.Select(wide => wide ? 64 : 32);

    private static readonly Gen<(int Bits, int Parties, int Cap, double Range)> Codes =
        Gen.Select(RingBits, Gen.Int[1, 300], Gen.Int[1, 4096], Gen.Double[0.1, 10]);

    [Test]
    public void The_largest_sum_of_all_parties_stays_inside_the_ring() => Codes.Sample(c =>
    {
        var code = new FixedPointEncoding(c.Bits, c.Parties, c.Cap, c.Range, 1);
        return (double)c.Parties * (c.Cap * c.Range * code.Scale + 1) < Math.ScaleB(1, c.Bits - 1);
    });

    [Test]
    public void Many_values_at_once_get_the_bits_of_single_values_also_at_a_tie() =>
        Gen.Select(Codes, Gen.ULong).Sample((c, seed) =>
        {
            var code = new FixedPointEncoding(c.Bits, c.Parties, c.Cap, c.Range, values: 67);
            var random = new SplitMix64(seed);
            var values = new double[code.Values];
            var factor = c.Cap * code.Scale;
            for (var i = 0; i < values.Length; i++)
                values[i] = (2 * random.NextUniform() - 1) * c.Range;
            values[0] = Math.Min(c.Range, 0.5 / factor);
            values[1] = Math.Max(-c.Range, -2.5 / factor);
            values[2] = -c.Range;
            var encoded = new byte[code.Bytes];

            code.Encode(values, c.Cap, encoded);

            var words = values.Select(value => (long)Math.Round(value * factor, MidpointRounding.ToEven));
            return code.Decode(encoded, parties: 1)!.Mean.SequenceEqual(words.Select(word => word / factor));
        });

    [Test]
    public void One_bad_value_among_many_is_refused([Values(double.NaN, 1.5)] double bad, [Values(3, 29)] int at)
    {
        var code = new FixedPointEncoding(ringBits: 32, parties: 3, weightCap: 1, range: 1, values: 64);
        var values = new double[code.Values];
        values[at] = bad;

        Assert.That(() => code.Encode(values, 1, new byte[code.Bytes]), Throws.ArgumentException);
    }

    [Test]
    public void The_decoded_mean_is_within_the_stated_error_of_the_true_one() =>
        Gen.Select(Codes, Gen.Int[1, 12], Gen.ULong).Sample((c, length, seed) =>
        {
            var code = new FixedPointEncoding(c.Bits, c.Parties, c.Cap, c.Range, length);
            var random = new SplitMix64(seed);
            var sum = new ModularSum(c.Bits, code.Bytes);
            var (truth, total) = (new double[length], 0L);
            for (var party = 0; party < c.Parties; party++)
            {
                var weight = 1 + (long)(random.NextUniform() * (c.Cap - 1));
                var update = Enumerable.Range(0, length).Select(_ => c.Range * (2 * random.NextUniform() - 1))
                    .ToArray();
                var residues = new byte[code.Bytes];
                code.Encode(update, weight, residues);
                sum.Add(residues);
                total += weight;
                for (var i = 0; i < length; i++)
                    truth[i] += weight * update[i];
            }
            var decoded = code.Decode(sum.Words.ToArray(), c.Parties)!;
            var bound = c.Parties / (2 * code.Scale * total) + 1e-12 * c.Range;
            return decoded.TotalWeight == total
                && decoded.Mean.Zip(truth, (mean, t) => Math.Abs(mean - t / total)).All(error => error <= bound);
        }, iter: 300);

    [Test]
    public void The_sum_does_not_depend_on_the_order_of_arrival() =>
        Gen.Select(RingBits, Gen.Byte.Array[64].Array[1, 9], Gen.Int).Sample((bits, updates, seed) =>
        {
            var (forth, shuffled) = (new ModularSum(bits, 64), new ModularSum(bits, 64));
            foreach (var update in updates)
                forth.Add(update);
            foreach (var index in new SplitMix64((ulong)seed).Permutation(updates.Length))
                shuffled.Add(updates[index]);
            return forth.Words.SequenceEqual(shuffled.Words);
        });

    [Test]
    public void Every_word_is_its_value_rounded_to_the_nearest_with_ties_to_even(
        [Values(1, 40)] int length, [Values(32, 64)] int bits)
    {
        var code = new FixedPointEncoding(bits, 4, 16, 8, length);
        var random = new SplitMix64((ulong)length);
        // Every third value is a rounding tie. In the wide ring, some values need more than half a word.
        var update = Enumerable.Range(0, length).Select(i => Math.Clamp(i % 3 == 0
            ? (Math.Floor(random.NextNormal() * Math.ScaleB(1000, i % 2 * 30)) + 0.5) / (5 * code.Scale)
            : Math.ScaleB(3 * random.NextNormal(), -i % 50), -8, 8)).ToArray();
        var residues = new byte[code.Bytes];
        code.Encode(update, 5, residues);
        for (var i = 0; i < length; i++)
            Assert.That(
                bits == 32 ? BitConverter.ToInt32(residues, 4 * i) : BitConverter.ToInt64(residues, 8 * i),
                Is.EqualTo((long)Math.Round(update[i] * (5 * code.Scale), MidpointRounding.ToEven)));
    }

    [Test]
    public void A_coordinate_that_is_not_finite_or_beyond_the_range_is_refused_wherever_it_stands(
        [Values(double.NaN, double.PositiveInfinity, double.NegativeInfinity, 8.01)] double bad,
        [Values(0, 19)] int index, [Values(32, 64)] int bits)
    {
        var code = new FixedPointEncoding(bits, 5, 100, 8, 20);
        var update = new double[20];
        update[index] = bad;
        Assert.Throws<ArgumentException>(() => code.Encode(update, 10, new byte[code.Bytes]));
    }

    [TestCase(0)]
    [TestCase(-1)]
    [TestCase(101)]
    public void A_weight_outside_the_agreed_range_is_refused(long weight)
    {
        var code = new FixedPointEncoding(32, 5, 100, 8, 1);
        Assert.Throws<ArgumentException>(() => code.Encode([1], weight, new byte[code.Bytes]));
    }

    [TestCase(32)]
    [TestCase(64)]
    public void Counts_are_summed_without_weights_and_a_count_that_could_overflow_is_refused(int bits)
    {
        var code = new FixedPointEncoding(bits, 2, 100, 8, 1, counts: 2);
        var sum = new ModularSum(bits, code.Bytes);
        foreach (var weight in (int[])[1, 100])
        {
            var residues = new byte[code.Bytes];
            code.Encode([1], weight, residues, [weight, code.CountCap]);
            sum.Add(residues);
        }
        var decoded = code.Decode(sum.Words.ToArray(), 2)!;
        Assert.That(decoded.Counts, Is.EqualTo(new[] { 101, 2 * code.CountCap }));
        Assert.That(decoded.Mean.Single(), Is.EqualTo(1));

        Assert.Throws<ArgumentException>(() => code.Encode([1], 1, new byte[code.Bytes], [0, code.CountCap + 1]));
        Assert.Throws<ArgumentException>(() => code.Encode([1], 1, new byte[code.Bytes], [-1, 0]));
        Assert.Throws<ArgumentException>(() => code.Encode([1], 1, new byte[code.Bytes], [0]));
        Assert.Throws<ArgumentException>(() => code.Encode([1], 1, new byte[code.Bytes]));
    }

    [Test]
    public void Shortened_updates_and_failures_are_counted_by_hospital_in_the_sum_alone([Values(32, 64)] int bits)
    {
        var code = new FixedPointEncoding(bits, 4, 100, 8, 1, counts: 1);
        var sum = new ModularSum(bits, code.Bytes);
        foreach (var (isShortened, hasFailed) in ((bool, bool)[])[(true, false), (true, true), (false, false)])
        {
            var residues = new byte[code.Bytes];
            code.WriteDetails(
                new UpdateDetails(1) { Counts = [5], IsShortened = isShortened, HasFailed = hasFailed }, residues);
            sum.Add(residues);
        }
        var decoded = code.Decode(sum.Words.ToArray(), 3)!;

        Assert.That((decoded.Shortened, decoded.Failed, decoded.Counts.Single()), Is.EqualTo((2, 1, 15)));
    }

    [Test]
    public void A_sum_of_the_wrong_length_is_not_decoded()
    {
        var code = new FixedPointEncoding(32, 3, 100, 8, 2);
        Assert.That(code.Decode(new byte[code.Bytes - 4], 2), Is.Null);
    }

    [Test]
    public void A_sum_that_holds_another_number_of_updates_is_not_decoded()
    {
        var code = new FixedPointEncoding(64, 3, 100, 8, 2);
        var sum = new ModularSum(64, code.Bytes);
        var residues = new byte[code.Bytes];
        code.Encode([1, -2], 10, residues);
        sum.Add(residues);
        sum.Add(residues);

        Assert.That(code.Decode(sum.Words.ToArray(), 3), Is.Null);
        Assert.That(code.Decode(sum.Words.ToArray(), 2), Is.Not.Null);
    }

    [Test]
    public void A_ring_without_room_is_refused() =>
        Assert.Throws<ArgumentException>(() => _ = new FixedPointEncoding(32, 1000, 1 << 22, 8, 1));

    [TestCase(32)]
    [TestCase(64)]
    public void Whole_numbers_add_up_and_are_decoded_with_the_scale_and_the_total_weight(int bits)
    {
        var code = new FixedPointEncoding(bits, 3, weightCap: 100, range: 1, values: 3, maxScaleBits: 12);
        var sum = new ModularSum(bits, code.Bytes);
        foreach (var (whole, weight) in (((long, long), long)[])[((5000, -70), 40), ((-9000, 1), 60), ((1, 2), 100)])
        {
            var residues = new byte[code.Bytes];
            code.EncodeIntegers(0, [whole.Item1], residues);
            code.EncodeIntegers(1, [whole.Item2], residues);
            code.WriteDetails(new UpdateDetails(weight), residues);
            sum.Add(residues);
        }
        var decoded = code.Decode(sum.Words.ToArray(), 3)!;
        Assert.That(code.ScaleBits, Is.EqualTo(12));
        Assert.That(decoded.Mean, Is.EqualTo((double[])[-3999 / (4096.0 * 200), -67 / (4096.0 * 200), 0]));
        Assert.That((decoded.TotalWeight, decoded.Shortened, decoded.Failed), Is.EqualTo((200, 0, 0)));
    }

    [Test]
    public void Whole_numbers_that_do_not_fit_the_code_are_refused()
    {
        var code = new FixedPointEncoding(32, 3, 100, 1, 2);
        Assert.Throws<IndexOutOfRangeException>(() => code.EncodeIntegers(0, [1, 2, 3], new byte[code.Bytes]));
        Assert.Throws<ArgumentException>(() => code.WriteDetails(new UpdateDetails(101), new byte[code.Bytes]));
        Assert.Throws<ArgumentException>(() => code.WriteDetails(new UpdateDetails(0), new byte[code.Bytes]));
    }
}
