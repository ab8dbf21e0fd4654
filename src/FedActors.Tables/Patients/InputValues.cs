using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Patients;

/// <summary>Reads the values of an input or a target from a column. Each value depends on its own row alone.</summary>
public static class InputValues
{
    /// <summary>The level of a value that its category does not list.</summary>
    public const double NoLevel = -1;

    /// <summary>Reads the place of a row's value among these values; NaN if it is missing, or <see cref="NoLevel"/>.
    /// </summary>
    public static ValueReader ReadLevels(this Column column, ImmutableArray<string> values)
    {
        if (column.IsText)
        {
            var ofWords = ListPlaces(values);
            double[] levels = [.. column.Words.Select(word => ofWords.GetValueOrDefault(word, NoLevel))];
            return ValueReader.ReadWords(column, levels);
        }
        var ofNumbers = ListPlaces(values.Select(Column.NumberOf));
        return ValueReader.Combine(FindLevel, [ValueReader.ReadNumbers(column)]);

        double FindLevel(double[] number) =>
            double.IsNaN(number[0]) ? double.NaN : ofNumbers.GetValueOrDefault(number[0], NoLevel);
    }

    /// <summary>Reads the place of a row's level among the input's values; NaN if it is missing, or
    /// <see cref="NoLevel"/>.</summary>
    public static ValueReader ReadLevels(this InputPlan input, Column column)
    {
        var words = column.ReadLevels(input.Words);
        if (input.Joined.IsEmpty)
            return words;
        var levels = input.ListLevelsOfWords();
        return ValueReader.Combine(word => word[0] >= 0 ? levels[(int)word[0]] : word[0], [words]);
    }

    /// <summary>The number of a row after the transform; NaN if it is missing, or outside the input's range.</summary>
    public static double ReadNumber(this InputPlan input, Column column, int row) =>
        ApplyTransform(input, column.Number(row));

    /// <summary>The numbers of some rows, as <see cref="ReadNumber"/> gives them.</summary>
    /// <param name="into">As long as <paramref name="rows"/>; overwritten.</param>
    public static void ReadNumbers(this InputPlan input, Column column, ReadOnlySpan<int> rows, Span<double> into)
    {
        column.Numbers(rows, into);
        if (input.Transform == Transform.None)
            return;
        foreach (ref var value in into)
            value = ApplyTransform(input, value);
    }

    /// <summary>Whether a row has no value that this input can use.</summary>
    public static bool IsMissing(this InputPlan input, Column column, int row) =>
        column.IsMissing(row) || input.Kind == ColumnKind.Number && double.IsNaN(input.ReadNumber(column, row));

    /// <summary>Whether some row of the table has no value for this input.</summary>
    public static bool IsEverMissing(this InputPlan input, Table table)
    {
        var column = table.Find(input.Column)!;
        return Enumerable.Range(0, table.Rows).Any(row => input.IsMissing(column, row));
    }

    /// <summary>Whether a model can learn from the target of this row. It is not missing.</summary>
    public static bool IsLearnable(this TargetPlan target, Column column, int row) => target.Kind switch
    {
        OutcomeKind.Real => double.IsFinite(column.Number(row)),
        OutcomeKind.Class => target.Classes.Contains(column.Text(row)!),
        // A job with a network may leave the kind open. A network learns yes or no.
        null or OutcomeKind.Binary or OutcomeKind.Survival => column.Number(row) is 0 or 1,
        _ => throw new InvalidOperationException($"A model cannot learn {target.Kind}."),
    };

    /// <summary>The target's column has values that a model of this kind cannot learn.</summary>
    public static Fault DescribeUnlearnable(OutcomeKind kind, string column, string where) => kind switch
    {
        OutcomeKind.Real =>
            new Fault(AnalysisFaults.NotANumber, $"The target '{column}' is not a number in every row.",
                where, "'fedactors data describe' shows the words. To leave their rows out, write: "
                    + $"{Sql.Replacing(column, $"TRY_CAST({Sql.Name(column)} AS DOUBLE)")}. "
                    + "If the words are classes, choose the model softmax."),
        OutcomeKind.Class => new Fault(AnalysisFaults.ValueNotAllowed,
            $"The target '{column}' has a value that is not one of the job's classes.", where,
            "Let the classes be the declared values of the column."),
        OutcomeKind.Binary or OutcomeKind.Survival => new Fault(AnalysisFaults.ValueNotAllowed,
            $"The target '{column}' has other values than true and false, or 1 and 0.", where,
            $"Write a condition in the query: {Sql.Replacing(column, $"{Sql.Name(column)} = VALUE")}."),
        _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "A model cannot learn this kind of target."),
    };

    private static double ApplyTransform(InputPlan input, double value)
    {
        if (input.Transform == Transform.None)
            return value;
        return value > 0 ? Math.Log(value) : double.NaN;
    }

    private static Dictionary<T, double> ListPlaces<T>(IEnumerable<T> values) where T : notnull =>
        values.Index().DistinctBy(value => value.Item).ToDictionary(value => value.Item, value => (double)value.Index);
}
