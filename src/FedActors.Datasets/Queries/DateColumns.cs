//  Dates that a file writes as text
//      Dates are read in the order that the query declares, or else in the only order that fits. A value such as
//      31/01/2024 proves the order for its own file, but not for another hospital's.
//  Refused:  dates that the query uses, if both orders fit or a year has two digits; a two-digit year that would lie in
//            the future; and times with offsets, unless the source has a time zone.

using System.Text.RegularExpressions;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;
using static FedActors.Tables.Patients.DateFormats;

namespace FedActors.Datasets.Queries;

/// <summary>Converts the dates of one text field.</summary>
internal sealed class DateColumns(QueryContext context, TextField field)
{
    private const int MaxShapes = 1000;

    private readonly List<string> _declared = field.Reference.Options!.DateFormats;
    private readonly ColumnUses _uses = context.Uses;

    // A column that only a * passes on is not used, because no job can read a date.
    private readonly bool _isUsed = field.IsUsed(context.Uses);

    /// <summary>Checks the formats with which the query itself parses the field.</summary>
    public void CheckParsedYears() => CheckCentury(_uses.ListParseFormats(field.Name));

    /// <summary>Explains the values that are not dates, should the query fail.</summary>
    public void Suspect(string value)
    {
        if (_uses.IsUsedAsDate(field.Name))
            context.Suspects.Add(() =>
                Describe((field with { Value = value }).ListExamples(context, "try_cast(word AS TIMESTAMP) IS NULL")));
    }

    /// <summary>The SQL of the field as dates. If the query or some values need text, the dates become ISO text
    /// instead. Null if the field stays as it is.</summary>
    /// <exception cref="FaultException">The query uses the dates, and they have two readings.</exception>
    public string? Convert()
    {
        var name = field.Name;
        var needsText = field.IsDeclared || _uses.IsGivenToTextFunction(name) || _uses.IsComparedWithWord(name);
        var converted = _uses.ListParseFormats(name).Count > 0 || needsText && !_uses.IsCastToTime(name)
            ? null
            : Convert(ListShapes(), needsText);
        if (converted is null)
            Suspect(field.Value);
        return converted;
    }

    private string? Convert(List<string> examples, bool needsText)
    {
        var dates = examples.FindAll(IsDate);
        var dropsPartialDates = _uses.IsTried(field.Name) && !_uses.InspectsText(field.Name);
        if (dropsPartialDates && dates.Count > 0 && examples.Exists(ValueAdvice.IsPartialDate))
            return Refuse(examples.FindAll(ValueAdvice.IsPartialDate));
        if (dates.Exists(HasShortYear) && !_declared.Exists(HasShortYearFormat))
            return Refuse(dates.FindAll(HasShortYear));
        return dates.Count == 0 && _declared.Count == 0 ? null : ChooseOrder(examples, dates, needsText);
    }

    private string? ChooseOrder(List<string> examples, List<string> dates, bool needsText)
    {
        var hasOffsets = dates.Exists(HasOffset);
        if (hasOffsets && _isUsed)
            TimeZones.Require(context.Source, $"'{field.Name}' has times with an offset from UTC");

        var markers = examples.Where(ColumnChecks.IsMissingAmongNumbers).Append("").Select(Sql.Text);
        var dayFirst = ListFormats(dates, FindDeclaredOrder() ?? DayFirst);
        var monthFirst = ListFormats(dates, FindDeclaredOrder() ?? MonthFirst);
        // For each file: whether a value fits only the first order, only the second, both with two results, or neither.
        var files = context.ListRows($"""
            SELECT count_if(a NOTNULL AND b ISNULL) > 0, count_if(a ISNULL AND b NOTNULL) > 0,
                   count(*) FILTER (a <> b) > 0,
                   count(*) FILTER (coalesce(a, b) ISNULL AND word NOT IN ({string.Join(", ", markers)})) > 0
            FROM (SELECT {TextField.FileColumn}, trim({field.Value}) AS word,
                         {Parse(dayFirst)} AS a, {Parse(monthFirst)} AS b FROM {field.Table})
            GROUP BY {TextField.FileColumn}
            """).ConvertAll(file => Array.ConvertAll(file, bool.Parse));
        var isMonthFirst = files.Exists(file => file[1]);
        if (isMonthFirst && files.Exists(file => file[0]) || files.Exists(file => file is [false, false, true, _]))
            return Refuse(dates);

        var formats = isMonthFirst ? monthFirst : dayFirst;
        if (_isUsed)
            CheckCentury(formats);
        var type = examples.Exists(example => example.Contains(':', StringComparison.Ordinal)) ? "TIMESTAMP" : "DATE";
        var value = $"CAST({Parse(formats)} AS {(hasOffsets ? "TIMESTAMPTZ" : type)})";
        if (!needsText && !files.Exists(file => file[3]))
            return value;
        var text = $"coalesce({value}::VARCHAR, {field.Value})";
        Suspect(text);
        return text;
    }

    private string? Refuse(List<string> values)
    {
        var isCode = _uses.IsCast(field.Name, isNumber: false) && !_uses.MayBeDate(field.Name);
        return _isUsed && !isCode ? throw new FaultException(Describe(values)) : null;
    }

    private Fault Describe(List<string> values) =>
        context.Describe(field, ValueAdvice.Choose(field.Name, values, field.Reference.Reader))
            with
        { Number = DataFaults.QueryFailed };

    // One value of each shape, and each short word, which may be a marker.
    private List<string> ListShapes() => context.ListValues($$"""
        SELECT min(word) FROM (SELECT trim({{field.Value}}) AS word FROM {{field.Table}}) WHERE word <> ''
        GROUP BY translate(word, '123456789', '000000000')
        ORDER BY count(*) DESC, 1 LIMIT {{MaxShapes}}
        """);

    private string? FindDeclaredOrder() => _declared.Select(format => format.TrimStart('%', '-') switch
    {
        ['d', ..] => DayFirst,
        ['m', ..] => MonthFirst,
        ['y', ..] => YearFirst,
        _ => null,
    }).FirstOrDefault(order => order is not null);

    // %Y would read 24 as the year 24, so the formats with %y come first.
    private List<string> ListFormats(List<string> dates, string order) =>
        [.. _declared.Union(dates.Select(date => GetFormat(date, order))).OrderByDescending(HasShortYearFormat)];

    // strptime knows neither Z nor more than six decimals.
    private string Parse(List<string> formats)
    {
        var text = $"trim({field.Value})";
        if (formats.Exists(format => format.Contains("%z", StringComparison.Ordinal)))
            text = $"regexp_replace({text}, '(Z|UTC)$', '+00:00')";
        if (formats.Exists(format => format.Contains("%f", StringComparison.Ordinal)))
            text = $@"regexp_replace({text}, '(\.\d{{6}})\d+', '\1')";
        return $"try_strptime({text}, [{string.Join(", ", formats.Select(Sql.Text))}])";
    }

    // The database reads the years 00 to 68 as 2000 to 2068.
    private void CheckCentury(List<string> formats)
    {
        // For the name born, this matches: born - INTERVAL 100 YEARS, also after strptime(born, '...').
        var correction = $@"(?i)(?<!\w){Regex.Escape(field.Name)}""?"
            + @"(\s*,\s*'[^']*'\s*\))?(::\w+)?\s*-\s*INTERVAL\s*'?100";
        var shortYears = formats.FindAll(HasShortYearFormat);
        if (shortYears.Count == 0 || Regex.IsMatch(context.Source.Query, correction, RegexOptions.CultureInvariant))
            return;
        var future = context.ListValues(
            $"SELECT max(day) FROM (SELECT {Parse(shortYears)}::DATE AS day FROM {field.Table}) WHERE day > today()");
        if (future.Count > 0)
            throw new FaultException(Describe(future));
    }

    private static bool HasShortYearFormat(string format) => format.Contains("%y", StringComparison.Ordinal);
}
