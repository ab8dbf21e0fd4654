//  Dates in CSV and JSON files
//      DuckDB guesses the format of dates. It reads 02/01/2018 as a day in January, unless another value has a second
//      number above 12.
//  Rule:     only ISO dates need no declared format. A query that uses another date or timestamp is refused, also if
//            the guess would be right. A column that only a * passes on is not used: no job can read a date.

using System.Data.Common;
using System.Text.RegularExpressions;
using FedActors.Data.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Data.Queries;

/// <summary>Refuses dates whose format the database has guessed.</summary>
/// <param name="where">The query, for faults.</param>
internal sealed partial class DateColumns(DbConnection connection, ColumnUses uses, string where)
{
    /// <param name="reader">read_csv or read_json.</param>
    /// <param name="arguments">The files and all options of the call.</param>
    /// <param name="given">The names of the options that the query gives.</param>
    /// <param name="files">The names of the files, for faults.</param>
    /// <exception cref="FaultException">FA-2050: the query uses a date that is neither ISO nor declared.</exception>
    public void Check(string reader, string arguments, IReadOnlySet<string> given, string files)
    {
        // With declared columns, read_json guesses nothing.
        if (!uses.UsesAnyColumn || reader == "read_json" && given.Contains("columns"))
            return;
        foreach (var (name, type) in SqlStatements.TryTypesOf(connection, $"FROM {reader}({arguments})"))
        {
            if (type == "VARCHAR" && uses.IsCastToTime(name))
                CheckCast(name, $"SELECT {Sql.Name(name)} AS spelling FROM {reader}({arguments})", files);
            foreach (Match date in DateField().Matches($"{Sql.Name(name)} {type}"))
            {
                var field = date.Groups["name"].Value.Replace("\"\"", "\"", StringComparison.Ordinal);
                var kind = date.Groups["kind"].Value == "DATE" ? "date" : "timestamp";
                if (given.Overlaps([$"{kind}format", $"{kind}_format"]) || !uses.IsUsed(field))
                    continue;
                var spellings = reader == "read_csv"
                    ? SpellCsv(name, arguments, given)
                    : SpellJson(name, field, arguments);
                if (FindOtherThanIso(spellings) is { } value)
                    throw new FaultException(Refuse(field, files, $"{reader}('FILE', {kind}format =", value));
            }
        }
    }

    /// <summary>The formats that a date or timestamp may have. They hold none of its digits.</summary>
    internal static IReadOnlyList<string> ListFormats(string value)
    {
        var date = Date().Match(value);
        if (!date.Success)
            return ["FORMAT"];
        var mark = date.Groups["mark"].Value;
        var time = SpellTime(value[date.Length..]);
        string[] orders = ["%d %m %y", "%m %d %y", "%y %m %d"];
        if (date.Groups["first"].Length == 4)
            orders = ["%Y %m %d"];
        else if (date.Groups["last"].Length == 4)
            orders = ["%d %m %Y", "%m %d %Y"];
        return [.. orders.Select(order => order.Replace(" ", mark, StringComparison.Ordinal) + time)];
    }

    // A cast reads 31-12-24 as a day of the year 31.
    private void CheckCast(string column, string spellings, string files)
    {
        var dates = $@"FROM ({spellings}) WHERE regexp_matches(spelling, '\d[-/. ]\d+[-/. ]\d')";
        if (FindOtherThanIso(dates) is { } value)
            throw new FaultException(Refuse(column, files, $"try_strptime({Sql.Name(column)},", value));
    }

    private static string SpellTime(string time)
    {
        var hasHalves = HalfOfDay().IsMatch(time);
        var parts = new Queue<string>([hasHalves ? "%I" : "%H", "%M", "%S", "%f"]);
        return Digits().Replace(HalfOfDay().Replace(time, "%p"), _ => parts.TryDequeue(out var part) ? part : "");
    }

    // A declared type would win over all_varchar, and its format would still be a guess.
    private static string SpellCsv(string column, string arguments, IReadOnlySet<string> given)
    {
        var asText = DeclaredTypes().Replace(arguments, types => DateType().Replace(types.Value, "'VARCHAR'"));
        var option = given.Overlaps(["all_varchar", "columns"]) ? "" : ", all_varchar = true";
        return $"SELECT {Sql.Name(column)}::VARCHAR AS spelling FROM read_csv({asText}{option})";
    }

    // The field can lie at any depth, and can hold a list.
    private static string SpellJson(string column, string field, string arguments)
    {
        var pattern = Sql.Text($"\"{Regex.Escape(field)}\":\\[?\"([^\"]*)\"");
        return $"SELECT unnest(regexp_extract_all(json_object({Sql.Text(column)}, {Sql.Name(column)})::VARCHAR, "
            + $"{pattern}, 1)) AS spelling FROM read_json({arguments}, columns = {{{Sql.Text(column)}: 'JSON'}})";
    }

    private string? FindOtherThanIso(string spellings) => SqlStatements.Run(connection, $$"""
        SELECT trim(spelling) FROM ({{spellings}})
        WHERE regexp_matches(spelling, '^\s*\d') AND NOT regexp_matches(spelling, '^\s*\d{4}-\d\d?-\d') LIMIT 1
        """) as string;

    private Fault Refuse(string column, string files, string call, string value)
    {
        var calls = ListFormats(value).Select(format => $"{call} {Sql.Text(format)})");
        return new Fault(DataFaults.QueryFailed,
            $"The dates of '{column}' in {files} are not ISO dates such as 2024-12-31, and the query declares no "
                + "format. The database would guess the order of day and month.",
            where, $"Declare the format, where %d is the day and %m the month: {string.Join(", or ", calls)}.");
    }

    // In the description of a column's type, also inside a structure.
    [GeneratedRegex("""("(?<name>([^"]|"")+)"|(?<name>\w+)) (?<kind>DATE|TIMESTAMP)""")]
    private static partial Regex DateField();

    [GeneratedRegex(@"^(?<first>\d+)(?<mark>[-/. ])\d+[-/. ](?<last>\d+)")]
    private static partial Regex Date();

    [GeneratedRegex(@"(?i)[AP]M")]
    private static partial Regex HalfOfDay();

    [GeneratedRegex(@"\d+")]
    private static partial Regex Digits();

    [GeneratedRegex(@"(?i)\b(d?types|column_types|columns)""?\s*:?=>?\s*(\{[^}]*\}|\[[^\]]*\])")]
    private static partial Regex DeclaredTypes();

    [GeneratedRegex(@"(?i)(?<=[:\[,]\s*)'?\b(DATE|DATETIME|TIMESTAMP[\w ]*)'?(?=\s*[,}\]])")]
    private static partial Regex DateType();
}
