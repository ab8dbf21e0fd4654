using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

/// <summary>The groups that one column makes. A patient with several rows can be in several groups.</summary>
/// <param name="Missing">Patients without a value in a row.</param>
/// <param name="Others">Patients with another number than 0 and 1.</param>
/// <param name="Levels">The patients of each value of a category. A number has two levels: not 1, and not 0. For yes
/// and no, these are its two sides. For other numbers, they show if only a few patients have a value, or differ from 0.
/// </param>
public sealed record ColumnSizes(DeclaredColumn Input, long Missing, long Others, ImmutableArray<long> Levels)
{
    public const int No = 0, Yes = 1;

    private const int MissingIndex = 0, KnownIndex = 1, OthersIndex = 2, LevelsOffset = 3;

    /// <summary>Patients with a value in a row.</summary>
    public long Known { get; init; }

    public bool IsCategory => Input.Type == ColumnType.Category;

    /// <summary>The length of <see cref="Count"/>.</summary>
    public static int GetLength(DeclaredColumn input) =>
        LevelsOffset + (input.Type == ColumnType.Category ? input.Values.Length : 2);

    /// <summary>Reads <see cref="Count"/>, or a sum of such counts. Further numbers may follow them.</summary>
    public static ColumnSizes Read(DeclaredColumn input, ReadOnlySpan<double> counts)
    {
        ImmutableArray<long> levels =
            [.. counts[LevelsOffset..GetLength(input)].ToArray().Select(count => (long)count)];
        return new ColumnSizes(input, (long)counts[MissingIndex], (long)counts[OthersIndex], levels)
        {
            Known = (long)counts[KnownIndex],
        };
    }

    /// <summary>One hospital's counts.</summary>
    public static double[] Count(DeclaredColumn input, PatientRecords records)
    {
        var groups = new PatientCounter(GetLength(input));
        // A pattern also declares columns that the query does not return.
        if (records.Table.Find(input.Name) is not { } column)
            return groups.Counts;
        if (input.Type == ColumnType.Category)
        {
            AddWords(groups, input, column, records);
            return groups.Counts;
        }
        var rows = records.RowsToCount;
        Span<double> buffer = stackalloc double[ValueReader.RowsAtOnce];
        for (var first = 0; first < rows.Length; first += buffer.Length)
        {
            var numbers = buffer[..Math.Min(buffer.Length, rows.Length - first)];
            column.CopyNumbers(rows.AsSpan(first, numbers.Length), numbers);
            AddNumbers(groups, numbers, records.Patients.AsSpan(first));
        }
        return groups.Counts;
    }

    private static void AddWords(PatientCounter groups, DeclaredColumn input, Column column, PatientRecords records)
    {
        var levels = input.Values.Index().DistinctBy(word => word.Item)
            .ToDictionary(item => item.Item, item => item.Index);
        int[] ofWords = [.. column.DistinctValues.Select(FindLevel)];
        var rows = records.RowsToCount;
        for (var i = 0; i < rows.Length; i++)
        {
            if (column.IsMissing(rows[i]))
            {
                groups.Add(MissingIndex, records.Patients[i]);
                continue;
            }
            groups.Add(KnownIndex, records.Patients[i]);
            var level = column.IsText ? ofWords[column.Code(rows[i])] : FindLevel(column.Text(rows[i])!);
            if (level >= 0)
                groups.Add(LevelsOffset + level, records.Patients[i]);
        }

        int FindLevel(string word) => levels.GetValueOrDefault(word, -1);
    }

    private static void AddNumbers(PatientCounter groups, ReadOnlySpan<double> numbers, ReadOnlySpan<int> patients)
    {
        for (var i = 0; i < numbers.Length; i++)
            AddNumber(groups, numbers[i], patients[i]);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void AddNumber(PatientCounter groups, double number, int patient)
    {
        if (double.IsNaN(number))
        {
            groups.Add(MissingIndex, patient);
            return;
        }
        groups.Add(KnownIndex, patient);
        if (number != 1)
            groups.Add(LevelsOffset + No, patient);
        if (number != 0)
            groups.Add(LevelsOffset + Yes, patient);
        if (number is not (0 or 1))
            groups.Add(OthersIndex, patient);
    }
}
