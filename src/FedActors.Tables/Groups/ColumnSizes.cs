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
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static double[] Count(InputPlan input, Records records, ValueRange? sides = null)
    {
        var groups = new PatientCounter(Measure(input));
        // A pattern also declares columns that the query does not return.
        if (records.Table.Find(input.Column) is not { } column)
            return groups.Counts;
        var levels = input.Words.Zip(input.ListLevelsOfWords()).DistinctBy(word => word.First).ToDictionary();
        var pair = sides ?? ValueRange.YesOrNo;
        // The order of the table is faster. If each row is a patient, any numbers tell the patients apart.
        var rows = records.HasSeveralRows ? records.Rows : records.InTableOrder.Rows;
        for (var i = 0; i < rows.Length; i++)
        {
            if (input.Kind == ColumnKind.Category)
                AddWord(groups, column.Text(rows[i]), levels, records.Patients[i]);
            else
                AddNumber(groups, input.ReadNumber(column, rows[i]), pair, records.Patients[i]);
        }
        return groups.Counts;
    }

    private static void AddWord(PatientCounter groups, string? word, Dictionary<string, int> levels, int patient)
    {
        groups.Add(word is null ? MissingAt : KnownAt, patient);
        if (word is not null && levels.TryGetValue(word, out var level))
            groups.Add(LevelsAt + level, patient);
    }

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
