using CsCheck;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Patients;

public sealed class CountingSortTests
{
    [Test]
    public void Entries_are_sorted_by_group_and_keep_their_order_within_a_group() =>
        Gen.Int[0, 9].Array[0, 100].Sample(groupOf =>
            CountingSort.OrderOf(groupOf, 10)
                .SequenceEqual(Enumerable.Range(0, groupOf.Length).OrderBy(i => groupOf[i])));

    [Test]
    public void Numbers_are_sorted_and_equal_ones_keep_their_order() =>
        Gen.OneOf(Gen.Double[-1e300, 1e300], Gen.Int[-3, 3].Select(whole => whole / 2.0), Gen.Const(-0.0))
            .Array[0, 100].Sample(numbers => CountingSort.OrderOf(numbers)
                .SequenceEqual(Enumerable.Range(0, numbers.Length).OrderBy(i => numbers[i])));

    // The rows of one patient share the upper half of their hashes.
    [Test]
    public void Hashes_are_sorted_even_if_they_are_not_spread_evenly() =>
        Gen.OneOf(Gen.ULong.Uniform, Gen.ULong[0, 2], Gen.Const(ulong.MaxValue))
            .Select(Gen.ULong, (upper, lower) => new UInt128(upper, lower)).Array[0, 300].Sample(hashes =>
                CountingSort.OrderOf(hashes).Select(i => hashes[i]).SequenceEqual(hashes.Order()));
}
