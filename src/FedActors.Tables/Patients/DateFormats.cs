using System.Text.RegularExpressions;

namespace FedActors.Tables.Patients;

/// <summary>Recognises how a date is written, and gives its format for strptime.</summary>
public static partial class DateFormats
{
    /// <summary>The orders in which three numbers can make a date.</summary>
    public const string DayFirst = "dmy", MonthFirst = "mdy", YearFirst = "ymd";

    private const string Month = "(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*";
    private const string Mark = "([-/ ]|\\. ?)", Year = @"((?<short>\d\d)|\d{4})";

    /// <summary>Matches 2024-03-31, 31.3.24, 31 Mar 2024, 31MAR2024 and March 31, 2024, each with an optional time.
    /// </summary>
    [GeneratedRegex($@"(?i)^(?<date>\d{{4}}{Mark}(\d\d?|{Month}){Mark}\d\d?|\d\d?{Mark}[0-3]?\d{Mark}{Year}"
        + $@"|\d\d?{Mark}?{Month}{Mark}?{Year}|{Month}{Mark}\d\d?,?{Mark}{Year})"
        + @"(?<time>(T|[ ,:]+)\d\d?:\d\d(:\d\d(\.\d+)?)?(?<half> ?[AP]M)?)?"
        + @"(?(time)(?<offset> ?(Z|UTC|[+-]\d\d(:?\d\d)?))?)$")]
    private static partial Regex DatePattern();

    [GeneratedRegex(@"(?i)\d+|[a-z]+")]
    private static partial Regex PartPattern();

    public static bool IsDate(string text) => DatePattern().IsMatch(text);

    public static bool HasShortYear(string text) => DatePattern().Match(text).Groups["short"].Success;

    public static bool HasOffset(string text) => DatePattern().Match(text).Groups["offset"].Success;

    /// <summary>The format of a date. It has none of the date's digits, so a message may show it.</summary>
    /// <param name="order">Applies only if the date itself does not show its order.</param>
    public static string GetFormat(string text, string order)
    {
        var groups = DatePattern().Match(text).Groups;
        var parts = PartPattern().Matches(groups["date"].Value);
        if (char.IsLetter(text[0]))
            order = MonthFirst;
        else if (parts[0].Length == 4)
            order = YearFirst;
        else if (char.IsLetter(parts[1].Value[0]) || order == YearFirst && !groups["short"].Success)
            order = DayFirst;
        var roles = new Queue<char>(order);
        var date = PartPattern().Replace(groups["date"].Value, part => Specify(roles.Dequeue(), part.Value));
        var units = new Queue<string>([groups["half"].Success ? "%I" : "%H", "%M", "%S", "%f"]);
        var time = PartPattern().Replace(groups["time"].Value, part => part.Value switch
        {
            "T" or "t" => part.Value,
            [> '9', ..] => "%p",
            _ => units.Dequeue(),
        });
        var offset = groups["offset"].Value is [' ', ..] ? " %z" : "%z";
        return groups["offset"].Success ? date + time + offset : date + time;
    }

    private static string Specify(char role, string part) => (role, part) switch
    {
        ('y', { Length: 4 }) => "%Y",
        ('m', [> '9', _, _]) => "%b",
        ('m', [> '9', ..]) => "%B",
        _ => $"%{role}",
    };
}
