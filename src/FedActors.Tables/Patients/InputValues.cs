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

    /// <summary>Reads the index of a row's value among these values; NaN if it is missing, or <see cref="NoLevel"/>.
    /// </summary>
    public static ValueReader ReadLevels(this Column column, ImmutableArray<string> values)
    {
        if (column.IsText)
        {
            var indexByString = IndexValues(values);
            double[] levels = [.. column.DistinctValues.Select(word => indexByString.GetValueOrDefault(word, NoLevel))];
            return ValueReader.ReadWords(column, levels);
        }
        var indexByNumber = IndexValues(values.Select(Column.ParseNumber));
        return ValueReader.Combine(FindLevel, [ValueReader.ReadNumbers(column)]);

        double FindLevel(double[] number) =>
            double.IsNaN(number[0]) ? double.NaN : indexByNumber.GetValueOrDefault(number[0], NoLevel);
    }

    /// <summary>Whether a model can learn from the target of this row. The target must not be missing.</summary>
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
                where, "'fedactors data describe' shows the words, and how to convert them. "
                    + "If the words are classes, choose the model softmax."),
        OutcomeKind.Class => new Fault(AnalysisFaults.ValueNotAllowed,
            $"The target '{column}' has a value that is not one of the job's classes.", where,
            "Use the column's declared values as the classes."),
        OutcomeKind.Binary or OutcomeKind.Survival => new Fault(AnalysisFaults.ValueNotAllowed,
            $"The target '{column}' has values other than true and false, or 1 and 0.", where,
            $"Write a condition in the query: {Sql.Replacing(column, $"{Sql.Name(column)} = VALUE")}."),
        _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "A model cannot learn this kind of target."),
    };

    private static Dictionary<T, double> IndexValues<T>(IEnumerable<T> values) where T : notnull =>
        values.Index().DistinctBy(value => value.Item).ToDictionary(value => value.Item, value => (double)value.Index);
}
