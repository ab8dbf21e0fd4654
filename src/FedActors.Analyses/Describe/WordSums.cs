//  Finding words in a secure sum
//      Hospitals use words that nobody listed before. Each hospital adds its frequent words to a table of cells, and
//      the sum of the tables reveals the words of all hospitals, but not which hospital has which word.
//  Method:   an invertible Bloom lookup table. A word is stored in one cell of each of four parts. A cell that holds a
//            single word shows it. Taking this word out of its other cells leaves more cells with a single word.
//  Source:   Goodrich, Mitzenmacher, "Invertible Bloom lookup tables", Allerton 2011.
//  Size:     192 cells hold about 150 different words.
//  Privacy:  a hospital adds a word of a column only if at least SmallestGroup of its patients have it. So no name of a
//            person leaves.

using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Describe;

/// <summary>Counts the hospitals and the patients of each word.</summary>
internal static class WordSums
{
    /// <summary>A word that fewer patients of a hospital have never leaves the hospital.</summary>
    public const int SmallestGroup = PreparedTable.SmallestCategory;

    /// <summary>The largest number of words that a hospital adds.</summary>
    public const int MostWords = 64;

    /// <summary>The most bytes of a column's word in UTF-8. A hospital does not add a longer word.</summary>
    public const int LongestValue = 64;

    /// <summary>Numbers in a table.</summary>
    public const int Length = Parts * CellsInPart * Cell;

    private const int Parts = 4;
    private const int CellsInPart = 48;
    private const int MostInCell = 15;                                          // keeps each number below the limit
    private const int HospitalsAt = 0, PatientsAt = 1, CheckAt = 3, LettersAt = 4;
    private const int Cell = LettersAt + LongestValue / 2;

    /// <summary>Adds the words of a column that enough of a hospital's patients have.</summary>
    /// <param name="words">Each word with its number of patients.</param>
    /// <param name="into">Length <see cref="Length"/>, all zeros; overwritten.</param>
    public static void AddFrequent(IEnumerable<(string Word, int Patients)> words, Span<double> into)
    {
        var frequent = words
            .Where(one => one.Patients >= SmallestGroup && Encoding.UTF8.GetByteCount(one.Word) <= LongestValue)
            .OrderByDescending(one => one.Patients).ThenBy(one => one.Word, StringComparer.Ordinal).Take(MostWords);
        foreach (var (word, patients) in frequent)
        {
            var hasRoom = true;
            foreach (var cell in CellsOf(word))
                hasRoom &= into[cell * Cell + HospitalsAt] < MostInCell;
            if (hasRoom)
                AddTo(into, word, 1, patients);
        }
    }

    /// <summary>All words in the sum, the most frequent first.</summary>
    /// <param name="sums">Length <see cref="Length"/>.</param>
    public static List<(string Word, int Hospitals, long Patients)> Read(ReadOnlySpan<double> sums)
    {
        var (left, found) = (sums.ToArray(), new List<(string Word, int Hospitals, long Patients)>());
        for (var isProgress = true; isProgress;)
        {
            isProgress = false;
            for (var cell = 0; cell < Parts * CellsInPart; cell++)
            {
                if (WordIn(left.AsSpan(cell * Cell, Cell)) is not { } word || !CellsOf(word).Contains(cell))
                    continue;
                var hospitals = (int)left[cell * Cell + HospitalsAt];
                var patients = Digits.Count(left.AsSpan(cell * Cell + PatientsAt));
                AddTo(left, word, -hospitals, -patients);
                found.Add((word, hospitals, patients));
                isProgress = true;
            }
        }
        return [.. found.OrderByDescending(one => one.Patients).ThenBy(one => one.Word, StringComparer.Ordinal)];
    }

    /// <summary>Whether <see cref="Read"/> missed more than a tenth of the sum's words. A full table gives only a
    /// few words, and not the most frequent ones.</summary>
    /// <param name="found">The result of <see cref="Read"/> for these sums.</param>
    public static bool IsFull(ReadOnlySpan<double> sums, IEnumerable<(string Word, int Hospitals, long Patients)> found)
    {
        var entries = 0.0;
        for (var cell = 0; cell < Parts * CellsInPart; cell++)
            entries += sums[cell * Cell + HospitalsAt];
        return 0.9 * entries > Parts * found.Sum(one => (long)one.Hospitals);
    }

    // The only word of a cell; null if the cell is empty or holds several words.
    private static string? WordIn(ReadOnlySpan<double> cell)
    {
        var hospitals = cell[HospitalsAt];
        if (hospitals < 1)
            return null;
        Span<byte> letters = stackalloc byte[LongestValue];
        for (var k = 0; k < LongestValue / 2; k++)
        {
            var pair = cell[LettersAt + k] / hospitals;
            if (pair != Math.Floor(pair) || pair is < 0 or > 0xFFFF)
                return null;
            (letters[2 * k], letters[2 * k + 1]) = ((byte)((int)pair >> 8), (byte)pair);
        }
        var word = Encoding.UTF8.GetString(letters.TrimEnd((byte)0));
        return cell[CheckAt] == hospitals * CheckOf(word) ? word : null;
    }

    private static void AddTo(Span<double> table, string word, int hospitals, long patients)
    {
        Span<byte> letters = stackalloc byte[LongestValue];
        letters.Clear();
        Encoding.UTF8.GetBytes(word, letters);
        var check = CheckOf(word);
        foreach (var at in CellsOf(word))
        {
            var cell = table.Slice(at * Cell, Cell);
            cell[HospitalsAt] += hospitals;
            cell[PatientsAt] += Math.Sign(patients) * (Math.Abs(patients) & 0xFFFF);
            cell[PatientsAt + 1] += Math.Sign(patients) * (Math.Abs(patients) >> 16);
            cell[CheckAt] += hospitals * check;
            for (var k = 0; k < LongestValue / 2; k++)
                cell[LettersAt + k] += hospitals * ((letters[2 * k] << 8) + letters[2 * k + 1]);
        }
    }

    private static int[] CellsOf(string word)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(word));
        return [.. Enumerable.Range(0, Parts).Select(part =>
            part * CellsInPart + BinaryPrimitives.ReadUInt16LittleEndian(hash.AsSpan(2 * part)) % CellsInPart)];
    }

    private static int CheckOf(string word)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(word));
        return (hash[^2] << 8) + hash[^1];
    }
}
