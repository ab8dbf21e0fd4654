using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

/// <summary>The groups that one column makes. A patient with several rows can be in several groups.</summary>
/// <param name="Missing">Patients without a value in a row.</param>
/// <param name="Others">Patients with another number than 0 and 1.</param>
/// <param name="Levels">The patients of each value of a category. A number has two levels: not 1, and not 0. For yes
/// and no, these are its two sides. For other numbers, they show if only a few patients have a value, or differ from 0.
/// </param>
public sealed record ColumnSizes(InputPlan Input, long Missing, long Others, ImmutableArray<long> Levels)
{
    public const int No = 0, Yes = 1;

    private const int MissingAt = 0, KnownAt = 1, OthersAt = 2, LevelsAt = 3;

    /// <summary>Patients with a value in a row.</summary>
    public long Known { get; init; }

    public bool IsCategory => Input.Kind == ColumnKind.Category;

    /// <summary>The length of <see cref="Count"/>.</summary>
    public static int Measure(InputPlan input) =>
        LevelsAt + (input.Kind == ColumnKind.Category ? input.Values.Length : 2);

    /// <summary>Reads <see cref="Count"/>, or a sum of such counts. Further numbers may follow them.</summary>
    public static ColumnSizes Read(InputPlan input, ReadOnlySpan<double> counts)
    {
        ImmutableArray<long> levels = [.. counts[LevelsAt..Measure(input)].ToArray().Select(count => (long)count)];
        return new ColumnSizes(input, (long)counts[MissingAt], (long)counts[OthersAt], levels)
        {
            Known = (long)counts[KnownAt],
        };
    }

    /// <summary>One hospital's counts.</summary>
    /// <param name="sides">The two values that take the places of 0 and 1 in the <see cref="Levels"/> of a number.
    /// </param>
    public static double[] Count(InputPlan input, Records records, ValueRange? sides = null)
    {
        var groups = new PatientCounter(Measure(input));
        // A pattern also declares columns that the query does not return.
        if (records.Table.Find(input.Column) is not { } column)
            return groups.Counts;
        if (input.Kind == ColumnKind.Category)
        {
            AddWords(groups, input, column, records);
            return groups.Counts;
        }
        var rows = records.RowsToCount;
        Span<double> buffer = stackalloc double[ValueReader.RowsAtOnce];
        for (var first = 0; first < rows.Length; first += buffer.Length)
        {
            var numbers = buffer[..Math.Min(buffer.Length, rows.Length - first)];
            input.ReadNumbers(column, rows.AsSpan(first, numbers.Length), numbers);
            AddNumbers(groups, numbers, sides ?? ValueRange.YesOrNo, records.Patients.AsSpan(first));
        }
        return groups.Counts;
    }

    private static void AddWords(PatientCounter groups, InputPlan input, Column column, Records records)
    {
        var levels = input.Words.Zip(input.ListLevelsOfWords()).DistinctBy(word => word.First).ToDictionary();
        int[] ofWords = [.. column.Words.Select(FindLevel)];
        var rows = records.RowsToCount;
        for (var i = 0; i < rows.Length; i++)
        {
            if (column.IsMissing(rows[i]))
            {
                groups.Add(MissingAt, records.Patients[i]);
                continue;
            }
            groups.Add(KnownAt, records.Patients[i]);
            var level = column.IsText ? ofWords[column.Code(rows[i])] : FindLevel(column.Text(rows[i])!);
            if (level >= 0)
                groups.Add(LevelsAt + level, records.Patients[i]);
        }

        int FindLevel(string word) => levels.GetValueOrDefault(word, -1);
    }

    private static void AddNumbers(
        PatientCounter groups, ReadOnlySpan<double> numbers, ValueRange sides, ReadOnlySpan<int> patients)
    {
        for (var i = 0; i < numbers.Length; i++)
            AddNumber(groups, numbers[i], sides, patients[i]);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void AddNumber(PatientCounter groups, double number, ValueRange sides, int patient)
    {
        if (double.IsNaN(number))
        {
            groups.Add(MissingAt, patient);
            return;
        }
        groups.Add(KnownAt, patient);
        if (number != sides.High)
            groups.Add(LevelsAt + No, patient);
        if (number != sides.Low)
            groups.Add(LevelsAt + Yes, patient);
        if (number is not (0 or 1))
            groups.Add(OthersAt, patient);
    }
}
