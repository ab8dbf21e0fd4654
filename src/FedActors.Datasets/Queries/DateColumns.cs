//  Dates in CSV and JSON files
//      DuckDB guesses the format of dates. It reads 02/01/2018 as a day in January, unless another value has a second
//      number above 12.
//  Rule:     only ISO dates need no declared format. A query that uses another date or timestamp is refused, also if
//            the guess would be right. A column that only a * passes on is not used: no job can read a date.

using System.Data.Common;
using System.Text.RegularExpressions;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Refuses dates whose format the database has guessed.</summary>
/// <param name="where">The query, for faults.</param>
internal sealed partial class DateColumns(DbConnection connection, ColumnUses uses, string where)
{
    /// <param name="reader">read_csv or read_json.</param>
    /// <param name="arguments">The files and all options of the call.</param>
    /// <param name="givenOptions">The names of the options that the query gives.</param>
    /// <param name="files">The names of the files, for faults.</param>
    /// <exception cref="FaultException">FA-2050: the query uses a date that is neither ISO nor declared.</exception>
    public void Check(string reader, string arguments, IReadOnlySet<string> givenOptions, string files)
    {
        // With declared columns, read_json guesses nothing.
        if (!uses.UsesAnyColumn || reader == "read_json" && givenOptions.Contains("columns"))
            return;
        foreach (var (name, type) in SqlStatements.TryGetColumnTypes(connection, $"FROM {reader}({arguments})"))
        {
            if (type == "VARCHAR" && uses.IsCastToTime(name))
                CheckCast(name, $"SELECT {Sql.Name(name)} AS spelling FROM {reader}({arguments})", files);
            foreach (Match date in DateFieldPattern().Matches($"{Sql.Name(name)} {type}"))
            {
                var field = date.Groups["name"].Value.Replace("\"\"", "\"", StringComparison.Ordinal);
                var kind = date.Groups["kind"].Value == "DATE" ? "date" : "timestamp";
                if (givenOptions.Overlaps([$"{kind}format", $"{kind}_format"]) || !uses.IsUsed(field))
                    continue;
                var rawTextQuery = reader == "read_csv"
                    ? BuildCsvTextQuery(name, arguments, givenOptions)
                    : BuildJsonTextQuery(name, field, arguments);
                if (FindNonIsoDate(rawTextQuery) is { } value)
                    throw new FaultException(
                        CreateFormatFault(field, files, $"{reader}('FILE', {kind}format =", value));
            }
        }
    }

    /// <summary>Returns the strptime formats that could fit a date or timestamp. They contain none of the value's
    /// digits, so a message may show them.</summary>
    internal static IReadOnlyList<string> ListFormats(string value)
    {
        var date = DatePrefixPattern().Match(value);
        if (!date.Success)
            return ["FORMAT"];
        var separator = date.Groups["mark"].Value;
        var time = ToTimeFormat(value[date.Length..]);
        string[] orders = ["%d %m %y", "%m %d %y", "%y %m %d"];
        if (date.Groups["first"].Length == 4)
            orders = ["%Y %m %d"];
        else if (date.Groups["last"].Length == 4)
            orders = ["%d %m %Y", "%m %d %Y"];
        return [.. orders.Select(order => order.Replace(" ", separator, StringComparison.Ordinal) + time)];
    }

    // A cast reads 31-12-24 as a day of the year 31.
    private void CheckCast(string column, string rawTextQuery, string files)
    {
        var dates = $@"FROM ({rawTextQuery}) WHERE regexp_matches(spelling, '\d[-/. ]\d+[-/. ]\d')";
        if (FindNonIsoDate(dates) is { } value)
            throw new FaultException(CreateFormatFault(column, files, $"try_strptime({Sql.Name(column)},", value));
    }

    private static string ToTimeFormat(string time)
    {
        var hasAmPm = AmPmPattern().IsMatch(time);
        var specifiers = new Queue<string>([hasAmPm ? "%I" : "%H", "%M", "%S", "%f"]);
        return DigitsPattern()
            .Replace(AmPmPattern().Replace(time, "%p"), _ => specifiers.TryDequeue(out var part) ? part : "");
    }

    // Builds a query for the column's raw text. Declared date types are replaced by VARCHAR, because they would
    // override all_varchar, and their format would still be guessed.
    private static string BuildCsvTextQuery(string column, string arguments, IReadOnlySet<string> givenOptions)
    {
        var asText = TypesOptionPattern()
            .Replace(arguments, types => DateTypePattern().Replace(types.Value, "'VARCHAR'"));
        var option = givenOptions.Overlaps(["all_varchar", "columns"]) ? "" : ", all_varchar = true";
        return $"SELECT {Sql.Name(column)}::VARCHAR AS spelling FROM read_csv({asText}{option})";
    }

    // Builds a query for the field's raw text. The field can be nested at any depth, and can hold a list.
    private static string BuildJsonTextQuery(string column, string field, string arguments)
    {
        var pattern = Sql.Text($"\"{Regex.Escape(field)}\":\\[?\"([^\"]*)\"");
        return $"SELECT unnest(regexp_extract_all(json_object({Sql.Text(column)}, {Sql.Name(column)})::VARCHAR, "
            + $"{pattern}, 1)) AS spelling FROM read_json({arguments}, columns = {{{Sql.Text(column)}: 'JSON'}})";
    }

    private string? FindNonIsoDate(string rawTextQuery) => SqlStatements.Run(connection, $$"""
        SELECT trim(spelling) FROM ({{rawTextQuery}})
        WHERE regexp_matches(spelling, '^\s*\d') AND NOT regexp_matches(spelling, '^\s*\d{4}-\d\d?-\d') LIMIT 1
        """) as string;

    private Fault CreateFormatFault(string column, string files, string call, string value)
    {
        var calls = ListFormats(value).Select(format => $"{call} {Sql.Text(format)})");
        return new Fault(DataFaults.QueryFailed,
            $"The dates of '{column}' in {files} are not ISO dates such as 2024-12-31, and the query declares no "
                + "format. The database would guess the order of day and month.",
            where, $"Declare the format, where %d is the day and %m the month: {string.Join(", or ", calls)}.");
    }

    // A date field in a column's type description, also inside a struct: "born on" DATE, or seen TIMESTAMP.
    [GeneratedRegex("""("(?<name>([^"]|"")+)"|(?<name>\w+)) (?<kind>DATE|TIMESTAMP)""")]
    private static partial Regex DateFieldPattern();

    // The three numbers at the start of a date: 31/12/2024, 2024.12.31.
    [GeneratedRegex(@"^(?<first>\d+)(?<mark>[-/. ])\d+[-/. ](?<last>\d+)")]
    private static partial Regex DatePrefixPattern();

    [GeneratedRegex(@"(?i)[AP]M")]
    private static partial Regex AmPmPattern();

    [GeneratedRegex(@"\d+")]
    private static partial Regex DigitsPattern();

    // An option that declares column types: types = {'born': 'DATE'}, or dtypes = ['DATE'].
    [GeneratedRegex(@"(?i)\b(d?types|column_types|columns)""?\s*:?=>?\s*(\{[^}]*\}|\[[^\]]*\])")]
    private static partial Regex TypesOptionPattern();

    // A date type within such an option: the 'DATE' of {'born': 'DATE'}.
    [GeneratedRegex(@"(?i)(?<=[:\[,]\s*)'?\b(DATE|DATETIME|TIMESTAMP[\w ]*)'?(?=\s*[,}\]])")]
    private static partial Regex DateTypePattern();
}
