//  Drafting a dictionary
//      This is the one place that guesses. It proposes types and ranges, and gives advice. It changes no value, and
//      chooses no outcome.
//  Missing:  only words such as NA or ?. A number such as 999 or -1 can be real, so it only gets advice.
//  Range:    rounded outwards, so that it seldom shows the value of one patient.
//  Step:     the last decimal that the values have. If nobody has rounded them, at most a thousandth of the range.
//  Order:    values are sorted, and the entry says that this order is guessed.

using System.Collections.Immutable;
using System.Globalization;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>Proposes the entries of a dictionary from the rows of a table.</summary>
public static class DictionaryDraft
{
    // With fewer rows, any category can have another value for most patients.
    private const int MinRowsForCardinalityCheck = 20;
    private const int MaxLevels = 1000;
    private const int MaxDecimals = 6;

    /// <summary>The entries of all columns that can have one.</summary>
    public static DataDictionary Propose(Table table)
    {
        return new DataDictionary(table.Columns.AsParallel().AsOrdered()
            .Where(column => !PatientRoles.IsRole(column.Name) && ExplainUnusable(column, table.Rows) is null)
            .Select(column => Propose(column, table.Rows)));
    }

    /// <summary>Why a column gets no entry, and what to do; null if it gets one.</summary>
    public static string? ExplainUnusable(Column column, int rows)
    {
        if (!column.IsCategorical || column.HoldsPaths)
            return null;
        if (ColumnChecks.LooksLikeDates(column))
            return $"'{column.Name}' holds {ColumnChecks.GetDateKind(column)}s. {ColumnChecks.GetDateAdvice(column)}";
        var nonMissing = Enumerable.Range(0, rows).Count(row => !column.IsMissing(row));
        if (column.DistinctValues.Length > MaxLevels
            || nonMissing >= MinRowsForCardinalityCheck && 2 * column.DistinctValues.Length > nonMissing)
            return Invariant(
                $"'{column.Name}' has {column.DistinctValues.Length:#,0} distinct text values, which suggests ")
                + Invariant($"names, ids or numbers with units. A drafted category has at most {MaxLevels:#,0} ")
                + "values, and one for every two rows. Convert or group them in the query, or declare the column in a "
                + "dictionary.";
        return null;
    }

    /// <summary>The entry of a column whose values are codes, even if they are numbers.</summary>
    public static DeclaredColumn ProposeCategory(Column column, int rows)
    {
        var missing = ListValuesWhere(column, ColumnChecks.IsMissingMark);
        var texts = column.IsText
            ? LetterCase.Unify(column, rows).DistinctValues
            : Enumerable.Range(0, rows).Select(column.Text).OfType<string>();
        // As in R, the code 2 comes before 10.
        var values = texts.Where(text => !ColumnChecks.IsMissingMark(text)).Distinct().OrderBy(Column.ParseNumber)
            .ThenBy(text => text, StringComparer.OrdinalIgnoreCase).ThenBy(text => text, StringComparer.Ordinal);
        return new DeclaredColumn(column.Name, ColumnType.Category)
        {
            Values = [.. values],
            IsOrderGuessed = true,
            Missing = missing,
        };
    }

    /// <summary>What a person should check in a proposed entry, one sentence each.</summary>
    public static IEnumerable<string> Advise(DeclaredColumn entry)
    {
        if (!entry.Missing.IsEmpty)
            yield return $"In '{entry.Name}', these words count as missing: {string.Join(' ', entry.Missing)}";
        if (ColumnChecks.GetCaseAdvice(entry.Name, entry.Values) is { } advice)
            yield return $"'{entry.Name}': {advice}";
        if (entry.Values.Count(value =>
            char.IsAsciiDigit(value[0]) && double.IsNaN(Column.ParseNumber(value))) > MinRowsForCardinalityCheck)
            yield return $"'{entry.Name}' counts as a category, but many of its values begin with a digit. If they "
                + "are numbers with a unit, convert them in the query.";
    }

    private static DeclaredColumn Propose(Column column, int rows)
    {
        if (column.HoldsPaths)
            return new DeclaredColumn(column.Name, ColumnType.File);
        var missingMarkers = ListValuesWhere(column, ColumnChecks.IsMissingMark);
        if (column.IsText
            && column.DistinctValues.Except(missingMarkers).All(text => !double.IsNaN(Table.ParseBoolean(text))))
            return new DeclaredColumn(column.Name, ColumnType.Boolean) { Missing = missingMarkers };
        return column.IsCategorical ? ProposeCategory(column, rows) : ProposeNumber(column, rows);
    }

    private static DeclaredColumn ProposeNumber(Column column, int rows)
    {
        var entry = new DeclaredColumn(column.Name, ColumnType.Number)
        {
            Missing = ListValuesWhere(column, ColumnChecks.IsMissingAmongNumbers),
        };
        var (min, max) = column.GetRange(rows);
        var isInteger = Enumerable.Range(0, rows).Select(column.Number)
            .All(number => double.IsNaN(number) || double.IsInteger(number));
        if (isInteger && min >= 0 && max <= 1)
            return entry with { Type = ColumnType.Boolean };
        entry = entry with { Step = isInteger ? 1 : FindDecimalStep(column, rows) };
        if (!double.IsFinite(max - min))
            return entry;
        var width = Math.Max(max > min ? max - min : Math.Abs(max), 1e-12);
        var power = (int)Math.Floor(Math.Log10(width / 2));
        if (isInteger)
            power = Math.Max(0, power);
        var low = Math.Floor(min / TimesPowerOfTen(1, power));
        var high = Math.Max(low + 1, Math.Ceiling(max / TimesPowerOfTen(1, power)));
        return entry with
        {
            // A quotient can be rounded to the wrong side.
            Minimum = Math.Min(min, TimesPowerOfTen(low, power)),
            Maximum = Math.Max(max, TimesPowerOfTen(high, power)),
            Step = entry.Step ?? TimesPowerOfTen(1, (int)Math.Floor(Math.Log10(width / 1000))),
        };
    }

    // Null if the values have more decimals than a measurement. A rounding error, as in 5.6999998, is no decimal.
    private static double? FindDecimalStep(Column column, int rows)
    {
        foreach (var decimals in Enumerable.Range(0, MaxDecimals + 1))
        {
            var step = TimesPowerOfTen(1, -decimals);
            if (HasDecimals(column, rows, new StepGrid(step), decimals))
                return step;
        }
        return null;
    }

    private static bool HasDecimals(Column column, int rows, StepGrid grid, int decimals)
    {
        for (var row = 0; row < rows; row++)
        {
            if (!HasDecimals(column.Number(row), grid, decimals))
                return false;
        }
        return true;
    }

    private static bool HasDecimals(double number, StepGrid grid, int decimals)
    {
        if (!double.IsFinite(number))
            return true;
        var snapped = grid.Snap(number);
        return Math.Round(snapped, decimals) == snapped;
    }

    // Parses the decimal text instead of multiplying, because 3 * 0.1 is not 0.3 in binary floating point.
    private static double TimesPowerOfTen(double mantissa, int power) =>
        double.Parse(Invariant($"{(long)mantissa}e{power}"), CultureInfo.InvariantCulture);

    private static ImmutableArray<string> ListValuesWhere(Column column, Func<string, bool> isWanted) =>
        [.. column.DistinctValues.Where(isWanted).Order(StringComparer.Ordinal)];
}
