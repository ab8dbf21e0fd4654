using System.Globalization;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>Where a job may cut a column of numbers: at the multiples of its step. The arithmetic is decimal, because
/// in binary 0.3 is not a multiple of 0.1.</summary>
internal static class CutPoints
{
    /// <summary>Why a job may not cut the column at this number; null if it may. The fault has no place.</summary>
    public static Fault? Check(DeclaredColumn column, string number)
    {
        if (column is DerivedColumn { Type: ColumnType.Number, Step: null })
            return new Fault(FormulaFaults.ExpressionRefused,
                $"The variable '{column.Name}' has no step, so a job cannot cut it.", "",
                "Add step = 1, or another step, to its definition.");
        if (ToDecimal(Invariant($"{column.Step:R}")) is not (> 0 and var step))
            return new Fault(FormulaFaults.ExpressionRefused,
                $"The dictionary declares no step for '{column.Name}', so a job cannot cut this column.", "",
                "Agree on a step with the hospitals, and add it to the dictionary.");
        if (ToDecimal(number) is not { } cut || cut % step != 0)
            return new Fault(FormulaFaults.ExpressionRefused,
                Invariant($"{number} is not a multiple of {step}, the step of '{column.Name}'."), "",
                "Choose a multiple of the step, or declare a finer step in the dictionary.");
        return null;
    }

    /// <param name="number">Has passed <see cref="Check"/>.</param>
    public static double Read(string number) => ToDouble(ToDecimal(number)!.Value);

    /// <summary>The multiples of the step within the column's range; null if there are too many, or none.</summary>
    public static double[]? ListValues(DeclaredColumn? column, int max)
    {
        if (column is not { Step: > 1e-9 and < 1e9, Minimum: > -1e15, Maximum: < 1e15 })
            return null;
        if (!(column.Minimum <= column.Maximum) || column.Maximum - column.Minimum > max * column.Step)
            return null;
        var step = (decimal)column.Step;
        var first = decimal.Ceiling((decimal)column.Minimum / step);
        var count = (int)(decimal.Floor((decimal)column.Maximum / step) - first) + 1;
        return count == 0 ? null : [.. Enumerable.Range(0, count).Select(k => ToDouble((first + k) * step))];
    }

    private static decimal? ToDecimal(string number) =>
        decimal.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var exact) ? exact : null;

    // A cast does not always give the nearest double.
    private static double ToDouble(decimal number) =>
        double.Parse(number.ToString(CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);
}
