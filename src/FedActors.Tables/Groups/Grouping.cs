using FedActors.Protocol.Text;
using FedActors.Tables.Formulas;

namespace FedActors.Tables.Groups;

/// <summary>What happens if one of the groups is small.</summary>
public enum GroupRole
{
    /// <summary>The job ends.</summary>
    Outcome,

    /// <summary>The term is left out.</summary>
    Term,

    /// <summary>The patients of the small levels are left out.</summary>
    Levels,

    /// <summary>Nothing. The job only needs the counts.</summary>
    Counted,
}

/// <summary>The cross-classification of patients by the variables of an outcome or a term, used to find small groups. A
/// category has a class for each level, and a spline for each interval between knots. A number has two overlapping
/// classes, "not the high value" and "not the low value" (see <see cref="GetReferenceValues"/>). They reveal when all
/// but a few patients share the same value.</summary>
/// <param name="Key">The key of the job that asks for these groups.</param>
public sealed record Grouping(string Key, params Variable[] Variables)
{
    public GroupRole Role { get; init; } = GroupRole.Term;

    /// <summary>A sentence that says what happens without the term; null if it is simply left out.</summary>
    public string? Consequence { get; init; }

    public string Name => new FormulaTerm(Variables).Name;

    /// <summary>The number of groups. The class of the last variable changes fastest. A double cannot overflow.
    /// </summary>
    public double Cells => Variables.Aggregate(1.0, (cells, variable) => cells * CountClasses(variable));

    /// <summary>The class of each variable in a group.</summary>
    public int[] GetClassIndices(int cell)
    {
        var classes = new int[Variables.Length];
        for (var k = classes.Length - 1; k >= 0; k--)
            cell = Math.DivRem(cell, CountClasses(Variables[k]), out classes[k]);
        return classes;
    }

    /// <summary>Is equal for two groupings that count the same groups.</summary>
    public string Signature =>
        string.Join(
            '\n', Variables.Select(variable => string.Join('\t', variable.Value.Levels.Prepend(variable.Name))));

    /// <summary>The low and high value that define a number's two classes: its only two possible values, or else the
    /// ends of a positive range, or else 0 and 1.</summary>
    public static ValueRange GetReferenceValues(Variable variable)
    {
        var number = variable.Value;
        if (FindOnlyValues(number) is { } onlyValues)
            return onlyValues;
        var isPositiveAndBounded = number.Range is { Low: > 0, Width: > 0 and < double.PositiveInfinity };
        return isPositiveAndBounded ? number.Range : ValueRange.YesOrNo;
    }

    private static ValueRange? FindOnlyValues(Expression number) =>
        (number.PossibleValues ?? CutPoints.ListValues(number.Column, max: 1)) is [var low, var high]
            ? new ValueRange(low, high)
            : null;

    /// <summary>The class of a value of a category or a spline.</summary>
    internal static int FindClass(Variable variable, double value)
    {
        if (variable.HasLevels)
            return value > 0 ? (int)value : 0;
        var knotsBelow = 0;
        foreach (var knot in variable.Spline!.InnerKnots)
            knotsBelow += knot < value ? 1 : 0;
        return knotsBelow;
    }

    internal static int CountClasses(Variable variable) =>
        variable.HasLevels ? variable.Value.Levels.Length : variable.Spline?.Columns ?? 2;

    /// <summary>The patients in a class of a number or a spline, in words that follow "patients have".</summary>
    internal static string Describe(Variable variable, int index)
    {
        if (variable.Spline is { InnerKnots: var knots })
        {
            var from = index > 0 ? Invariant($" above {knots[index - 1]}") : "";
            var to = index < knots.Length ? Invariant($" up to {knots[index]}") : "";
            return $"{variable.Value.Columns[0]}{from}{to}";
        }
        if (variable.Value.IsLogical)
            return $"{variable.Name} = {index}";
        var (low, high) = GetReferenceValues(variable);
        return $"{variable.Name} other than {NumberText.Of(index == ColumnSizes.No ? high : low)}";
    }
}
