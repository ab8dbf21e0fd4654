//  Numbers that are not measurements on one scale
//      far group:  a wide gap lies between most values and the others, as with 999 for unknown.
//      two units:  the values fall into two groups, and a factor of more than 5 lies between them.
//      dates:      whole numbers such as 19540312.
//      codes:      whole numbers in a column with a name such as ward or zip.
//      No sentence contains a patient's value, because a node writes these sentences to its log.

using System.Text.RegularExpressions;

namespace FedActors.Tables.Patients;

/// <summary>Finds columns whose mean and deviation would mean nothing.</summary>
public static partial class NumberChecks
{
    // Skewed values, such as costs, have smaller gaps between them.
    private const double MinScaleRatio = 5;

    // With fewer values in a group, chance can make the gap.
    private const int MinGroupSize = 10;

    // Fewer different values can be doses or codes.
    private const int MinDistinctValues = 5;

    // Matches column names such as ward, zip, icd10 and diagnosis_code.
    [GeneratedRegex(@"(?i)^ward$|(^|[_ .-])(zip|plz|postcode|icd\d*|drg|code|concept_id)$")]
    private static partial Regex CodeNamePattern();

    /// <summary>Returns a warning if a numeric column seems to hold dates, codes, outliers or two units; otherwise
    /// null. A large table is sampled.</summary>
    public static string? FindWarning(Column column, int rows)
    {
        if (PatientRoles.IsRole(column.Name) || column.IsCategorical)
            return null;
        var name = Sql.Name(column.Name);
        var values = column.GetSortedSample(rows);
        if (values.Count < MinGroupSize)
            return null;
        (values[0], values[^1]) = column.GetRange(rows);
        var areIntegers = values.Distinct().Count() > 2 && values.TrueForAll(double.IsInteger);
        if (areIntegers && values.TrueForAll(IsDate))
            return $"'{column.Name}' seems to hold dates, but counts as a number. Compute an age or a number of days "
                + $"from strptime({name}::text, '%Y%m%d').";
        if (areIntegers && CodeNamePattern().IsMatch(column.Name))
            return $"'{column.Name}' counts as a number. If it holds codes, declare it as a category, or write: "
                + $"{Sql.Replacing(column.Name, $"{name}::text")}.";
        if (HasHighOutliers(values))
            return FormatOutlierAdvice(column.Name, "largest");
        if (HasLowOutliers(values))
            return FormatOutlierAdvice(column.Name, "smallest");
        return HaveTwoScales(values) ? FormatTwoScalesAdvice(column.Name) : null;
    }

    /// <summary>Whether some of these sorted values lie far from the rest.</summary>
    public static bool HasOutliers(List<double> sorted) => HasHighOutliers(sorted) || HasLowOutliers(sorted);

    private static bool HasLowOutliers(List<double> sorted) =>
        HasLoneNegative(sorted) || HasHighOutliers([.. sorted.Select(value => -value).Reverse()]);

    private static string FormatOutlierAdvice(string column, string end) =>
        $"In '{column}', the {end} values form a group far from the rest, but are used unchanged. If they mean "
            + "unknown, declare them in the dictionary: missing = [CODE]. If they are wrong or in a different unit, "
            + "correct them in the query.";

    // Compares each gap above the median with the range of all values below the gap. A long tail, or a short scale
    // such as doses, has wide gaps too, and so has a small sample. So a gap must be wider there.
    private static bool HasHighOutliers(List<double> sorted)
    {
        var distinctGaps = 0;
        for (var k = 1; k < sorted.Count; k++)
        {
            var gap = sorted[k] - sorted[k - 1];
            if (gap == 0)
                continue;
            distinctGaps++;
            if (distinctGaps < 2 || 2 * k < sorted.Count)
                continue;
            var isGroup = sorted.Count - k >= MinDistinctValues || k + 1 < sorted.Count && sorted[k + 1] == sorted[k];
            var range = sorted[k - 1] - sorted[0];
            var hasLongTail = sorted[k / 2] - sorted[0] < 0.45 * range;
            var minGapInRanges = (isGroup, distinctGaps >= MinGroupSize) switch
            {
                (true, true) => Math.Max(0.5, 100.0 / k),
                (true, false) when 4 * k > 3 * sorted.Count => 2,
                (true, false) => 20,
                _ when hasLongTail => 10,
                _ => 3,
            };
            if (gap > minGapInRanges * range && !IsThinTail(sorted[k - 1], sorted[k], sorted[^1]))
                return true;
        }
        return false;
    }

    // The values of a skewed measurement thin out. Those beyond a gap are of a similar size, and spread more widely.
    private static bool IsThinTail(double below, double above, double largest) =>
        above / below is > 0.5 and < 2 && largest - above > above - below;

    // One negative value, several times, in a measurement that is otherwise above 0.
    private static bool HasLoneNegative(List<double> sorted) =>
        sorted[1] < 0 && sorted.Find(value => value != sorted[0]) > 0 && sorted.Distinct().Count() > MinGroupSize;

    /// <summary>Whether positive values fall into two groups with a wide gap between them. Zeros do not count.
    /// </summary>
    /// <param name="sorted">In rising order.</param>
    public static bool HaveTwoScales(List<double> sorted)
    {
        if (sorted[0] < 0)
            return false;
        var values = sorted.Where(value => value > 0).CountBy(value => value).ToList();
        var total = values.Sum(value => value.Value);
        var below = 0;
        for (var k = 1; k < values.Count; k++)
        {
            below += values[k - 1].Value;
            var isGap = values[k].Key > MinScaleRatio * values[k - 1].Key;
            var valuesOfLargerGroup = 2 * below > total ? k : values.Count - k;
            if (isGap && Math.Min(below, total - below) >= Math.Max(MinGroupSize, total / 100)
                && valuesOfLargerGroup >= MinDistinctValues)
                return true;
        }
        return false;
    }

    private static string FormatTwoScalesAdvice(string column) =>
        $"The values of '{column}' fall into two groups that are far apart. Check whether they have different units, "
        + "or whether one group stands for missing values.";

    // Whether a value is a date of the form yyyymmdd.
    private static bool IsDate(double value) => value is > 1900_00_00 and < 2100_00_00
        && (int)value / 100 % 100 is >= 1 and <= 12 && value % 100 is >= 1 and <= 31;
}
