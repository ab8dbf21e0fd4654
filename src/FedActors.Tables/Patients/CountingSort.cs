//  Counting sort
//      Counts the entries of each group. The counts tell where each group begins. Numbers are sorted like this
//      by one digit after the other, from the lowest one on.
//  Source:   Knuth, The Art of Computer Programming, volume 3, 5.2, algorithm D.
//  Why:      Array.Sort needs a third of a second for a million hashes, because it is not compiled ahead.

using System.Runtime.CompilerServices;
using FedActors.Core.Privacy.Sampling;

namespace FedActors.Tables.Patients;

/// <summary>Sorts in linear time.</summary>
public static class CountingSort
{
    private const int DigitBits = 11, DigitMask = (1 << DigitBits) - 1;

    /// <summary>The places of the entries, by group. The entries of one group keep their order.</summary>
    /// <param name="groupOf">The group of each entry: at least 0, and less than <paramref name="groups"/>.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static int[] OrderOf(int[] groupOf, int groups)
    {
        var next = new int[groups + 1];
        var order = new int[groupOf.Length];
        foreach (var group in groupOf)
            next[group + 1]++;
        for (var group = 0; group < groups; group++)
            next[group + 1] += next[group];
        for (var i = 0; i < order.Length; i++)
            order[next[groupOf[i]]++] = i;
        return order;
    }

    /// <summary>The places of the numbers, from the smallest one on. Equal numbers keep their order.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static int[] OrderOf(ReadOnlySpan<double> numbers)
    {
        var keys = new ulong[numbers.Length];
        var order = new int[numbers.Length];
        for (var i = 0; i < keys.Length; i++)
        {
            // These bits have the order of the numbers, and -0 is 0.
            var bits = BitConverter.DoubleToInt64Bits(numbers[i] + 0.0);
            keys[i] = unchecked((ulong)(bits ^ (bits >> 63 | long.MinValue)));
            order[i] = i;
        }
        var sorted = new int[keys.Length];
        Span<int> next = stackalloc int[DigitMask + 1];
        for (var shift = 0; shift < 64 && keys.Length > 1; shift += DigitBits)
        {
            next.Clear();
            foreach (var key in keys)
                next[(int)(key >> shift & DigitMask)]++;
            if (next.Contains(keys.Length))
                continue;
            for (int digit = 0, start = 0; digit < next.Length; digit++)
                (next[digit], start) = (start, start + next[digit]);
            foreach (var place in order)
                sorted[next[(int)(keys[place] >> shift & DigitMask)]++] = place;
            (order, sorted) = (sorted, order);
        }
        return order;
    }

    /// <summary>The places of the numbers, from the largest one on. Equal numbers keep their order.</summary>
    public static int[] DescendingOrderOf(ReadOnlySpan<double> numbers) =>
        OrderOf(Array.ConvertAll(numbers.ToArray(), number => -number));

    /// <summary>The numbers that are not NaN, from the smallest one on.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static List<double> SortKnown(ReadOnlySpan<double> numbers)
    {
        var sorted = new List<double>(numbers.Length);
        foreach (var place in OrderOf(numbers))
        {
            if (!double.IsNaN(numbers[place]))
                sorted.Add(numbers[place]);
        }
        return sorted;
    }

    /// <summary>The places of the hashes, from the smallest one on. Equal hashes keep their order.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static int[] OrderOf(UInt128[] hashes)
    {
        // Hashes are spread evenly. So with one group for each hash, most groups hold at most one hash.
        var groupOf = new int[hashes.Length];
        for (var i = 0; i < groupOf.Length; i++)
            groupOf[i] = KeyedHoldout.GetPartition((ulong)(hashes[i] >> 64), hashes.Length);
        var order = OrderOf(groupOf, hashes.Length);
        Comparison<int> byHash = [MethodImpl(MethodImplOptions.AggressiveOptimization)] (number, other) =>
            (hashes[number], number).CompareTo((hashes[other], other));
        for (int first = 0, next; first < order.Length; first = next)
        {
            next = first + 1;
            while (next < order.Length && groupOf[order[next]] == groupOf[order[first]])
                next++;
            if (next - first > 1)
                order.AsSpan(first..next).Sort(byHash);
        }
        return order;
    }
}
