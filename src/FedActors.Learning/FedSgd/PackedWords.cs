//  Several small integers in one word of a secure sum
//      word = sum of value_k * 2^(k * Bits), where each value is signed. Each hospital keeps its values within Limit,
//      so the sum of all hospitals' values fits its bits, and no total can reach into its neighbour. The word stays
//      within the bound that the secure sum sets for one hospital, 2^63 / hospitals.
//  Bits:     rounding adds noise that grows with hospitals^1.5 / 2^Bits. The fewest bits are used that keep it below a
//            tenth of a gradient's typical size: 16 for up to 32 hospitals, 21 for up to 322, and otherwise 32.

namespace FedActors.Learning.FedSgd;

/// <summary>Packs a hospital's values into 64-bit words, and reads the exact totals from the sum of such words.
/// </summary>
/// <param name="hospitals">The most hospitals in a sum.</param>
internal readonly struct PackedWords(int hospitals)
{
    public int Bits { get; } = hospitals switch { <= 32 => 16, <= 322 => 21, _ => 32 };

    public int ValuesPerWord => 64 / Bits;

    /// <summary>The largest absolute value of one hospital.</summary>
    public long Limit => ((1L << (Bits - 1)) - 1) / hospitals;

    public int CountWords(int values) => (values + ValuesPerWord - 1) / ValuesPerWord;

    /// <summary>Writes consecutive values. Call it in the order of the indexes.</summary>
    /// <param name="values">Whole numbers within <see cref="Limit"/>.</param>
    public void Write(int index, ReadOnlySpan<double> values, Span<long> words)
    {
        var perWord = ValuesPerWord;
        var (word, place) = Math.DivRem(index, perWord);
        foreach (var value in values)
        {
            var earlier = place == 0 ? 0 : words[word];
            words[word] = earlier + ((long)value << (place * Bits));
            if (++place < perWord)
                continue;
            place = 0;
            word++;
        }
    }

    /// <summary>Reads the totals of consecutive values.</summary>
    public void Read(int index, ReadOnlySpan<long> words, Span<double> totals)
    {
        var perWord = ValuesPerWord;
        var (word, place) = Math.DivRem(index, perWord);
        // With half of its range added, no total is negative and borrows from its neighbour.
        var half = 1L << (Bits - 1);
        var offset = 0L;
        for (var k = 0; k < perWord; k++)
            offset |= half << (k * Bits);
        for (var i = 0; i < totals.Length; i++)
        {
            totals[i] = ((unchecked(words[word] + offset) >>> (place * Bits)) & (2 * half - 1)) - half;
            if (++place < perWord)
                continue;
            place = 0;
            word++;
        }
    }
}
