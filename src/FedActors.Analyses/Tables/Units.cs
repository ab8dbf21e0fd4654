using System.Text.RegularExpressions;

namespace FedActors.Analyses.Tables;

/// <summary>Finds numbers that are written with a unit, and writes the SQL that takes the numbers. The advice quotes
/// words, so it must not go to a node's log.</summary>
public static partial class Units
{
    // Fewer different words can be codes.
    private const int Enough = 20;

    // Only this many words of a column are checked.
    private const int Glance = 1000;

    [GeneratedRegex(@"^[<>]?\s*(?<unit>[\p{Sc}'])?\s*-?(?<number>\d+([.,]\d+)*)\s*(?<unit>%|\p{L}[\p{L}/^0-9]*)?$")]
    private static partial Regex NumberWithUnit();

    [GeneratedRegex(@"^\d+(\.\d+)?\s*/\s*\d+(\.\d+)?$")]
    private static partial Regex TwoNumbers();

    /// <summary>
    /// What to do about words that are numbers with something else, such as 45 y, 92% or 120/80. Null if the words are
    /// not numbers.
    /// </summary>
    public static string? Advice(Column column)
    {
        var name = Sql.Name(column.Name);
        if (column.Words.Length >= Enough && column.Words.Take(Glance).All(TwoNumbers().IsMatch))
            return $"Each cell has two numbers. To take them, write: TRY_CAST(split_part({name}, '/', "
                + $"1) AS DOUBLE) AS one, TRY_CAST(split_part({name}, '/', 2) AS DOUBLE) AS other.";
        if (AreMixed(column))
            return $"The numbers have different units: {string.Join(", ", UnitsOf(PartsOf(column)).Take(3))}. "
                + $"Convert them to one unit in the query: CASE WHEN {name} LIKE '%UNIT' THEN ... END.";
        return NumberIn(column) is not { } number ? null
            : (column.Words.FirstOrDefault(word => UnitOf(word).Length > 0) is { } example
                ? $"The words are numbers with a unit, such as '{example}'." : "The numbers are text.")
                + $" To take the numbers, write: {Sql.Replacing(column.Name, number)}.";
    }

    /// <summary>
    /// The part of a query that takes the numbers from a column of words such as 45 y. Null for other columns.
    /// </summary>
    public static string? NumberIn(Column column)
    {
        var words = column.Words.Length <= Glance ? column.Words : column.Words[..Glance];
        // Few different numbers, or numbers such as 0012, are codes.
        if (column.HoldsWords && words.Length > Enough
            && words.All(word => double.IsFinite(Column.NumberOf(word)) && word is not ['0', >= '0' and <= '9', ..]))
            return $"TRY_CAST(replace(trim({Sql.Name(column.Name)}, chr(160) || ' '), chr(8722), '-') AS FLOAT)";
        // Codes such as 12 have no unit, and those such as 2B have several.
        var parts = PartsOf(column);
        var withUnit = parts.Count(match => match.Groups["unit"].Length > 0);
        if (UnitsOf(parts).Count != 1 || withUnit <= parts.Count / 2 && withUnit < 10)
            return null;
        var text = $"regexp_extract({Sql.Name(column.Name)}, '-?[0-9.,]+')";
        var numbers = new Column("", [], [.. parts.Select(match => match.Groups["number"].Value).Distinct()]);
        if (numbers.Words.Zip(numbers.NumbersOfWords).FirstOrDefault(one => one.First.Contains(','))
            is not ({ } word, var value))
            return $"TRY_CAST({text.Replace(",]", "]", StringComparison.Ordinal)} AS FLOAT)";
        // The same rule as for numbers without a unit decides what 7,500 means.
        return double.IsNaN(value) ? null
            : value == Column.NumberOf(word.Replace(",", "", StringComparison.Ordinal))
                ? $"TRY_CAST(replace({text}, ',', '') AS FLOAT)"
            : numbers.Words.Any(one => one.Contains('.') && one.Contains(','))
                ? $"TRY_CAST(replace(replace({text}, '.', ''), ',', '.') AS FLOAT)"
            : $"TRY_CAST(replace({text}, ',', '.') AS FLOAT)";
    }

    /// <summary>Whether the words are measurements such as 84 kg and 202 lb. Codes such as 2B have fewer
    /// values.</summary>
    public static bool AreMixed(Column column) => PartsOf(column) is { Count: > Enough } parts
        && UnitsOf(parts).Count is > 1 and var units && units < parts.Count / 10
        && 2 * parts.Count(match => match.Groups["unit"].Length > 0) > parts.Count;

    // Empty unless most words are numbers, with or without a unit.
    private static List<Match> PartsOf(Column column) =>
        column.Words.Take(Glance).Select(word => NumberWithUnit().Match(word)).Where(match => match.Success).ToList()
            is { Count: >= 5 } parts && parts.Count > 0.8 * Math.Min(Glance, column.Words.Length) ? parts : [];

    // "Years" and "year" are one unit.
    private static List<string> UnitsOf(List<Match> parts) =>
    [
        .. parts.Select(match => match.Groups["unit"].Value).Where(unit => unit.Length > 0)
            .DistinctBy(unit => (unit.Length > 2 ? unit.TrimEnd('s') : unit).ToLowerInvariant()),
    ];

    private static string UnitOf(string word) => NumberWithUnit().Match(word).Groups["unit"].Value;
}
