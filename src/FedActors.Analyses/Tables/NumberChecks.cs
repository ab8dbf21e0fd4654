//  Numbers that are not measurements on one scale
//      two units:  the values fall into two groups, and a factor of more than 5 lies between them.
//      dates:      whole numbers such as 19540312.
//      codes:      whole numbers in a column with a name such as ward or zip.
//      No sentence contains a patient's value, because a node writes these sentences to its log.

using System.Text.RegularExpressions;

namespace FedActors.Analyses.Tables;

/// <summary>Finds columns whose mean and deviation would mean nothing.</summary>
internal static partial class NumberChecks
{
    // Skewed values, such as costs, have smaller gaps between them.
    private const double Factor = 5;

    // With fewer values in a group, chance can make the gap.
    private const int Enough = 10;

    // Fewer different values can be doses or codes.
    private const int FewValues = 5;

    [GeneratedRegex(@"(?i)^ward$|(^|[_ .-])(zip|plz|postcode|icd\d*|drg|code)$")]
    private static partial Regex NameOfCode();

    [GeneratedRegex(@"(?i)(units?|einheit|uom)$")]
    private static partial Regex NameOfUnit();

    [GeneratedRegex(@"(?i)^\S+/\S*(l|h|min|kg)$|^(kg|lbs?|cm|in|°[CF])$")]
    private static partial Regex Unit();

    /// <summary>The sentence of <see cref="Placeholders.FarValues"/>, or else of <see cref="Doubt"/>.</summary>
    public static string? FarValuesOrDoubt(Column column, int rows)
    {
        var sample = column.HoldsWords || PatientRoles.IsRole(column.Name) ? null : column.SortedSample(rows);
        return Placeholders.FarValues(column, rows, sample) ?? Doubt(column, rows, sample);
    }

    /// <summary>A sentence about such a column, or about a column that names several units. Else null. Of a large
    /// table, only some rows are checked.</summary>
    /// <param name="sample">The column's <see cref="Column.SortedSample"/>, if the caller already has it.</param>
    public static string? Doubt(Column column, int rows, List<double>? sample = null)
    {
        var name = Sql.Name(column.Name);
        if (PatientRoles.IsRole(column.Name))
            return null;
        if (column.HoldsWords)
            return NameOfUnit().IsMatch(column.Name)
                && column.Words.Distinct(StringComparer.OrdinalIgnoreCase).Count(Unit().IsMatch) > 1
                ? $"'{column.Name}' names several units. Convert the values to one unit in the query: "
                    + $"CASE {name} WHEN ... THEN ... END."
                : null;
        var values = sample ?? column.SortedSample(rows);
        var bins = values.CountBy(value => value).Select(same => (same.Key, same.Key, (long)same.Value)).ToList();
        var areWhole = bins.Count > 2 && values.TrueForAll(double.IsInteger);
        return areWhole && values.Count >= Enough && values.TrueForAll(IsDate)
                ? $"'{column.Name}' seems to hold dates, but counts as a number. Compute an age or a number of days "
                    + $"from strptime({name}::text, '%Y%m%d')."
            : areWhole && NameOfCode().IsMatch(column.Name)
                ? $"'{column.Name}' counts as a number, unless the job lists its values. If it holds codes, write: "
                    + $"{Sql.Replacing(column.Name, $"{name}::text")}."
            : HaveTwoScales(bins) ? TwoScalesAdvice(column.Name)
            : null;
    }

    /// <summary>Whether positive values fall into two groups with a wide gap between them. Zeros do not count.
    /// </summary>
    /// <param name="bins">The ranges that hold values, in rising order, with the number of their values.</param>
    public static bool HaveTwoScales(List<(double From, double To, long Count)> bins)
    {
        if (bins.Exists(bin => bin.From < 0 && bin.To <= 0))
            return false;
        bins = bins.FindAll(bin => bin.To > 0);
        var (all, below) = (bins.Sum(bin => bin.Count), 0L);
        for (var k = 1; k < bins.Count; k++)
        {
            below += bins[k - 1].Count;
            if (bins[k].From > Factor * bins[k - 1].To && Math.Min(below, all - below) >= Math.Max(Enough, all / 100)
                && (2 * below > all ? k : bins.Count - k) >= FewValues)
                return true;
        }
        return false;
    }

    public static string TwoScalesAdvice(string column) =>
        $"The values of '{column}' fall into two groups that lie far apart. Check whether they have different units, "
        + "or whether one group stands for missing values.";

    private static bool IsDate(double value) => value is > 1900_00_00 and < 2100_00_00
        && (int)value / 100 % 100 is >= 1 and <= 12 && value % 100 is >= 1 and <= 31;
}
