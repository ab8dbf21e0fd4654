using System.Globalization;
using System.Text.RegularExpressions;

namespace FedActors.Tables.Patients;

/// <summary>Why values are not numbers or dates, and how to read them. Neither text quotes a value.</summary>
/// <param name="Cause">Follows "The column has".</param>
public sealed partial record ValueAdvice(string Cause, string Fix)
{
    private const string LimitSigns = "<>=≤≥ ";

    public static ValueAdvice PointsBesideDecimalCommas { get; } = new(
        "numbers such as 1.234, in a file with decimal commas",
        "If the points separate thousands, write: read_csv('FILE', thousands = '.'). If they begin the decimals, "
            + "write: read_csv('FILE', decimal_separator = '.').");

    /// <summary>Whether a value is only known to lie beyond a limit, as &lt;5 is.</summary>
    public static bool IsLimit(string value) => LimitPattern().IsMatch(value);

    /// <summary>Whether a date lacks its day, as FHIR allows.</summary>
    public static bool IsPartialDate(string value) => PartialDatePattern().IsMatch(value);

    /// <summary>Chooses the advice for a column.</summary>
    /// <param name="values">Those that cannot be used as they are. None if only the column's type is wrong.</param>
    /// <param name="dateReader">The function that reads the file, if the values should be dates; else null.</param>
    /// <param name="isCast">Whether the query itself casts the column to numbers, so that it must stay text.</param>
    public static ValueAdvice Choose(
        string column, IEnumerable<string> values, string? dateReader = null, bool isCast = false)
    {
        List<string> offending = [.. values];
        var name = Sql.Name(column);
        if (dateReader is not null && AdviseOnFormat(offending, dateReader) is { } format)
            return format;
        if (dateReader is null && offending.Exists(HasAmbiguousComma) && !offending.Exists(HasDecimalComma))
            return new("commas that can mean decimals or thousands",
                "Specify what a comma means: read_csv('FILE', decimal_separator = ','), or "
                    + "read_csv('FILE', thousands = ',').");
        var repair = dateReader is null ? RepairNumbers(name, offending, isCast) : RepairDates(name, offending);
        if (repair is null)
            return new("numbers with different units, or with signs that could change their meaning",
                "Write them as plain numbers in one unit, such as -1234.5, in the file or with CASE in the query.");
        return new(repair.Cause, $"{repair.Purpose}, write: {Sql.Replacing(column, repair.Sql)}. If the query computes "
            + "with the column, do this in a subquery.");
    }

    private static Repair? RepairNumbers(string name, List<string> values, bool isCast)
    {
        var text = $"{name}::text";
        var unlimited = values.ConvertAll(value => value.TrimStart(LimitSigns.ToCharArray()));
        var others = unlimited.FindAll(value => double.IsNaN(Column.ParseNumber(value)) && value.Any(char.IsDigit));
        var units = others.Select(value => NumberPattern().Replace(value, "", count: 1).Trim()).Distinct().ToList();
        // Excel's #DIV/0! is a word.
        if (others.TrueForAll(value => value is ['#', ..]))
            units.Clear();
        if (units.Count > 1 || !units.TrueForAll(UnitPattern().IsMatch))
            return null;
        var repair = new Repair("text where numbers are needed", "To convert it, so that words become missing", text);
        if (units.Count > 0)
            repair = new("a unit or remark beside its numbers", "To take only the number",
                $"regexp_extract({text}, '{NumberPattern()}')");
        if (values.Exists(IsLimit))
            repair = new("values such as <5, which are not missing", "To take the limit as the value",
                units.Count > 0 ? repair.Sql : $"ltrim({text}, '{LimitSigns}')");
        var number = values.Exists(HasDecimalComma) ? $"replace({repair.Sql}, ',', '.')" : repair.Sql;
        return repair with { Sql = isCast ? number : $"TRY_CAST({number} AS DOUBLE)" };
    }

    private static ValueAdvice? AdviseOnFormat(List<string> values, string reader)
    {
        if (values.Find(HasSeveralReadings) is not { } date)
            return null;
        string[] orders = [DateFormats.DayFirst, DateFormats.MonthFirst, DateFormats.YearFirst];
        var option = date.Contains(':', StringComparison.Ordinal) ? "timestampformat" : "dateformat";
        var calls = orders.Select(order => DateFormats.GetFormat(date, order)).Distinct()
            .Select(format => $"{reader}('FILE', {option} = {Sql.Text(format)})");
        var cause = DateFormats.HasShortYear(date) ? "dates whose years have two digits"
            : "dates that do not all show the same order of day and month";
        return new(cause, $"Declare the format, where %d is the day and %m the month: {string.Join(", or ", calls)}. "
            + "If the values are codes, cast the column with ::text.");
    }

    private static Repair RepairDates(string name, List<string> values)
    {
        var text = $"{name}::text";
        var numbers = values.ConvertAll(Column.ParseNumber).FindAll(double.IsFinite);
        // A valid date offends only by lying in the future.
        var years = values.Where(DateFormats.IsDate)
            .Where(value => DateTime.TryParse(value, CultureInfo.InvariantCulture, out _))
            .Select(value => Column.ParseNumber(value[..4])).Where(year => year > 2000).ToList();
        if (years.Exists(year => year < 2100))
            return new("dates in the future, because a year with two digits does not say its century",
                "To move them to the previous century",
                $"if({name} > current_date, {name} - INTERVAL 100 YEARS, {name})");
        if (years.Count > 0)
            return new("dates far in the future, which usually stand for an open end", "To make them missing",
                $"if(year({name}) < 2100, {name}, NULL)");
        if (values.Exists(IsPartialDate) && numbers.TrueForAll(number => number is > 1800 and < 2200))
            return new("dates that lack the day, or the month too", "To take the middle of the month or year",
                $"({text} || CASE length({text}) WHEN 4 THEN '-07-01' WHEN 7 THEN '-15' ELSE '' END)::DATE");
        if (numbers.Count > 0 && numbers.TrueForAll(number => number is > 1800_00_00 and < 2200_00_00))
            return new("numbers such as 20241231 instead of dates", "To convert them", $"strptime({text}, '%Y%m%d')");
        if (numbers.Count > 0 && numbers.TrueForAll(number => number is > 0 and < 80_000))
            return new("numbers instead of dates, probably Excel's serial numbers", "If they count days from 1900",
                $"TIMESTAMP '1899-12-30' + to_seconds(round({name}::DOUBLE * 86400))");
        return new("values that are not dates", "To make them missing", $"TRY_CAST({name} AS TIMESTAMP)");
    }

    private static bool HasSeveralReadings(string value) => DateFormats.HasShortYear(value) || DateFormats.IsDate(value)
        && DateFormats.GetFormat(value, DateFormats.DayFirst) != DateFormats.GetFormat(value, DateFormats.MonthFirst);

    private static bool HasAmbiguousComma(string value) => Column.HasAmbiguousComma(NumberPattern().Match(value).Value);

    private static bool HasDecimalComma(string value) => NumberPattern().Match(value).Value is var number
        && number.Contains(',', StringComparison.Ordinal) && !Column.HasAmbiguousComma(number);

    [GeneratedRegex(@"^\s*[<>≤≥]=?\s*-?[.,]?\d")]
    private static partial Regex LimitPattern();

    [GeneratedRegex(@"^\d{4}(-\d\d)?$")]
    private static partial Regex PartialDatePattern();

    [GeneratedRegex("-?[0-9]*[.,]?[0-9]+")]
    private static partial Regex NumberPattern();

    // Brackets or a dash can mean a negative number, and further digits belong to the number.
    [GeneratedRegex(@"^[\p{L}\p{Sc}%°]")]
    private static partial Regex UnitPattern();

    private sealed record Repair(string Cause, string Purpose, string Sql);
}
