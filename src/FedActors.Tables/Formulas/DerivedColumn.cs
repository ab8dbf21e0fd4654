using System.Collections.Immutable;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>A variable as an entry of a job's dictionary. Its type, range and values follow from its expression.
/// </summary>
/// <param name="Value">For a spline: its input.</param>
internal sealed record DerivedColumn(NamedExpression Definition, Expression Value, NaturalSpline? Spline)
    : DeclaredColumn(Definition.Name, ChooseType(Value))
{
    // A range has the precision of a float, and must not cut a value off.
    private const double Margin = 1e-6;
    private const double MaxExact = 1 << 24;
    private const double Largest = 1e17;

    /// <summary>That of its definition.</summary>
    public ExpandedSize Size { get; init; }

    public static DerivedColumn Declare(NamedExpression definition, Variable variable)
    {
        var value = variable.Value;
        var column = new DerivedColumn(definition, value, variable.Spline) { Label = definition.Label };
        if (value.Kind == ValueKind.Category)
            return column with { Values = value.Levels, Labels = ListLabels(value) };
        if (value.Kind != ValueKind.Number)
            return column;
        var isWhole = value.PossibleValues is { } outcomes && Array.TrueForAll(outcomes, double.IsInteger);
        column = column with { Unit = definition.Unit, Step = definition.Step ?? (isWhole ? 1 : value.Step) };
        return value.Range.Width > 0
            ? column with { Minimum = Widen(value.Range.Low, -1), Maximum = Widen(value.Range.High, 1) }
            : column;
    }

    /// <summary>The values of all rows, as a query would have returned them.</summary>
    public Column Compute(Table table)
    {
        int[] rows = [.. Enumerable.Range(0, table.Rows)];
        var values = Value.Evaluate(new PatientRecords(table, rows, Patients: rows));
        if (Type != ColumnType.Category)
            return new Column(Name, values);
        var codes = Array.ConvertAll(values, level => level >= 0 ? (int)level : -1);
        return new Column(Name, codes, Values) { Declared = Type };
    }

    private static ImmutableArray<string> ListLabels(Expression category) =>
        category.SourceColumn is { Labels.IsEmpty: false } origin
            ? [.. category.Levels.Select(level => origin.Labels[origin.Values.IndexOf(level)])]
            : [];

    private static ColumnType ChooseType(Expression value) => value.Kind switch
    {
        ValueKind.Number => ColumnType.Number,
        ValueKind.Category => ColumnType.Category,
        _ => ColumnType.Boolean,
    };

    private static double? Widen(double end, int direction)
    {
        if (!(Math.Abs(end) < Largest))
            return null;
        var isExact = double.IsInteger(end) && Math.Abs(end) < MaxExact;
        return isExact ? end : end + direction * Margin * Math.Abs(end);
    }
}
