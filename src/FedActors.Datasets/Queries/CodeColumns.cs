//  Codes that look like numbers
//      DuckDB reads the codes 250.0 and 250.00 of a CSV file as the same number. A column holds codes if the query
//      casts it to text, compares it with text, groups by it, or joins tables by it.
//  Rule:     a column that the query only uses as text is read as text. Otherwise the query is refused if two codes
//            would become one, or if a cast to text would change a spelling.
//  Text:     decimal commas or one NA make a column of numbers text. As text, 9,1 is larger than 187,9. And a join
//            by text loses a patient whose id has a space in one file. Both are refused, unless the query gives the
//            type or converts the column.
//  JSON:     if a field has both numbers and texts, its texts keep their quotes. Then 7 and "7" differ, and "I21" does
//            not begin with I. A query that computes with such a field is refused, unless it removes the quotes.

using System.Data.Common;
using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Ensures that codes which look like numbers keep the spelling that they have in the query's files.</summary>
/// <param name="isCopied">Whether the caller only repeats a column of the result. Null: it repeats none.</param>
/// <param name="where">The query, for faults.</param>
internal sealed class CodeColumns(DbConnection connection, ColumnUses uses, Func<string, bool>? isCopied, string where)
{
    private readonly List<CsvColumn> _columns = [];

    /// <param name="RawTextTable">A table with the column's values as the file spells them.</param>
    /// <param name="IsGuessedText">Whether the database, not the query, decided that the column is text.</param>
    private sealed record CsvColumn(string Name, string Type, string RawTextTable, bool IsGuessedText);

    /// <summary>The option of read_csv that reads the codes as text. Empty if no option is needed.</summary>
    /// <param name="arguments">The files and all other options of the call.</param>
    /// <param name="givenOptions">The names of the options that the query gives.</param>
    /// <param name="hexadecimalColumns">The columns with codes such as 0x1F.</param>
    public string BuildTypesOption(
        string arguments, IReadOnlySet<string> givenOptions, IReadOnlyCollection<string> hexadecimalColumns)
    {
        if (!uses.HasCodes && isCopied is null && hexadecimalColumns.Count == 0)
            return "";
        var hasAllTypes = givenOptions.Overlaps(["columns", "all_varchar"]);
        var mayAddTypes = !hasAllTypes && !givenOptions.Overlaps(["types", "dtypes", "column_types"]);
        var rawTextTable = hasAllTypes ? $"read_csv({arguments})" : $"read_csv({arguments}, all_varchar = true)";
        var textTypeEntries = new List<string>();
        foreach (var (name, type) in SqlStatements.TryGetColumnTypes(connection, $"FROM read_csv({arguments})"))
        {
            var isText = mayAddTypes && IsCode(name, type, hexadecimalColumns);
            if (isText)
                textTypeEntries.Add($"{Sql.Text(name)}: 'VARCHAR'");
            var isGuessedText = type == "VARCHAR" && !hasAllTypes
                && (mayAddTypes || !arguments.Contains($"{Sql.Text(name)}:", StringComparison.OrdinalIgnoreCase));
            _columns.Add(new CsvColumn(name, isText ? "VARCHAR" : type, rawTextTable, isGuessedText));
        }
        return textTypeEntries.Count == 0 ? "" : $", types = {{{string.Join(", ", textTypeEntries)}}}";
    }

    // Integers keep their spelling unless they are hexadecimal. A date that is only copied is read as text, so that its
    // format need not be guessed.
    private bool IsCode(string name, string type, IReadOnlyCollection<string> hexadecimalColumns) => type switch
    {
        "BIGINT" => hexadecimalColumns.Contains(name),
        "DATE" or "TIMESTAMP" => IsCopied(name) && !uses.IsUsed(name),
        "DOUBLE" or "BOOLEAN" => uses.IsOnlyText(name, type == "DOUBLE") || IsCopied(name) && uses.IsUntouched(name),
        _ => false,
    };

    private bool IsCopied(string name) => isCopied?.Invoke(name) == true;

    /// <summary>Checks the texts of JSON or Parquet files, and the mixed fields inside other fields.</summary>
    /// <param name="table">The call that reads the files.</param>
    /// <param name="types">The columns of this table.</param>
    /// <exception cref="FaultException">FA-2005: the query would take numbers for text, or see quotes.</exception>
    public void CheckTextColumns(string table, List<(string Name, string Type)> types)
    {
        var typeDescription = string.Join(", ", types.Select(column => $"{column.Name} {column.Type}"));
        // For the name lab, the pattern matches: lab STRUCT(value DOUBLE).
        CheckTexts(
            table, types, [], name => Regex.IsMatch(typeDescription, $@"(?i)(?<!\w){Regex.Escape(name)}""? STRUCT\(",
                RegexOptions.CultureInvariant));
    }

    // parents: the fields that contain these columns, the outermost first.
    private void CheckTexts(
        string table, List<(string Name, string Type)> types, string[] parents, Predicate<string> isStructure)
    {
        var parent = parents.LastOrDefault();
        foreach (var (name, type) in types)
        {
            var column = Sql.Name(name);
            var path = string.Join('.', [.. parents, name]);
            var shownName = parent is null ? column : "FIELD";
            if (type == "VARCHAR" && parent is null && uses.IsRanked(name) && !uses.IsConverted(name)
                && SortsDifferentlyAsText(name, table))
                throw CreateSortOrderFault(
                    name, "the file stores this column as text", "Convert the column", $"{column}::text");
            var seesQuotes = type == "JSON"
                && (parent is null ? uses.UsesQuotedJsonValue(name) : uses.SeesQuotesOf(parent, name, isStructure));
            if (seesQuotes && SqlStatements.Run(connection, $"""
                SELECT bool_or(kind = 'VARCHAR') AND NOT bool_or(kind IN ('OBJECT', 'ARRAY'))
                FROM (SELECT json_type({column}) AS kind FROM {table})
                """) is true)
                throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                    $"'{path}' has the type JSON, for example because it has both numbers and strings. Its strings "
                        + "keep their quotes, so joins, groups and comparisons on it would be wrong.", where,
                    $"For a string, write ({shownName} ->> '$'). For a number, write TRY_CAST({shownName} AS "
                        + "DOUBLE)."));
            if (!type.StartsWith("STRUCT(", StringComparison.Ordinal)
                || !type.Contains(" JSON", StringComparison.Ordinal))
                continue;
            // unnest makes a row of each entry of a list, or a column of each field of a structure.
            var inner = $"(SELECT unnest({column}) AS {column} FROM {table})";
            CheckTexts(
                inner, SqlStatements.TryGetColumnTypes(connection, $"FROM {inner}"), [.. parents, name], isStructure);
        }
    }

    /// <summary>Checks the files of all calls of <see cref="BuildTypesOption"/>.</summary>
    /// <exception cref="FaultException">FA-2005: a code would change.</exception>
    public void Check()
    {
        foreach (var column in _columns.Where(csvColumn => csvColumn.Type == "DOUBLE" && uses.IsKey(csvColumn.Name)))
            Check([column], keepsSpelling: uses.BecomesText(column.Name));
        foreach (var column in _columns.Where(
            csvColumn => csvColumn.Type == "BOOLEAN" && uses.IsCast(csvColumn.Name, isNumber: false)))
            CheckBooleanSpellings(column);
        if (_columns.Find(csvColumn => IsUnconvertedText(csvColumn) && uses.IsRanked(csvColumn.Name)
            && SortsDifferentlyAsText(csvColumn.Name, csvColumn.RawTextTable))
            is { } rankedColumn)
            throw CreateSortOrderFault(rankedColumn.Name, "decimal commas or words such as NA make this column text",
                "Read the column as numbers: read_csv('FILE', decimal_separator = ','), or "
                    + "read_csv('FILE', nullstr = ['', 'NA']). Alternatively, convert the column",
                $"read_csv('FILE', types = {{{Sql.Text(rankedColumn.Name)}: 'VARCHAR'}})");
        var naturalJoinColumns = _columns.GroupBy(csvColumn => csvColumn.Name, StringComparer.OrdinalIgnoreCase)
            .Where(same => uses.HasNaturalJoin && same.Count() > 1).Select(same => same.ToList());
        // If one side of a comparison is a number, DuckDB makes numbers of the other side too.
        foreach (var compared in uses.Comparisons.Select(
            involves => _columns.FindAll(csvColumn => involves(csvColumn.Name)))
            .Concat(naturalJoinColumns))
        {
            if (compared.Exists(IsNumber) && compared.Exists(csvColumn => csvColumn.Type is "DOUBLE" or "VARCHAR"))
                Check(compared, keepsSpelling: false);
            else if (compared.TrueForAll(IsUnconvertedText)
                && compared.DistinctBy(csvColumn => csvColumn.RawTextTable).Count() > 1)
                CheckJoin(compared);
        }
    }

    private static bool IsNumber(CsvColumn column) => column.Type is "DOUBLE" or "BIGINT";

    // A query that converts the column explicitly is assumed to handle its non-numeric values.
    private bool IsUnconvertedText(CsvColumn column) => column.IsGuessedText && !uses.IsConverted(column.Name);

    // Whether most texts of the column are numbers, and sort differently as text.
    private bool SortsDifferentlyAsText(string name, string table) => SqlStatements.Run(connection, $"""
        SELECT 2 * count(number) > count(*)
            AND (count(number) < count(*) OR list(number ORDER BY word) <> list(number ORDER BY number))
        FROM (SELECT word, try_cast(replace(word, ',', '.') AS DOUBLE) AS number
              FROM (SELECT DISTINCT {Sql.Name(name)} AS word FROM {table}) WHERE word IS NOT NULL)
        """) is true;

    private FaultException CreateSortOrderFault(string name, string cause, string convert, string asCodes) =>
        new(new Fault(
        AnalysisFaults.ValueNotAllowed,
        $"The query compares the values of '{name}', as max does, but {cause}, and as text 9 is larger than 10.", where,
        $"{convert}, so that words become missing: TRY_CAST(replace({Sql.Name(name)}, ',', '.') AS DOUBLE). "
            + $"If the column holds codes, write: {asCodes}."));

    private void CheckJoin(List<CsvColumn> columns)
    {
        var ids = columns.Select((column, side) =>
            $"SELECT DISTINCT {side} AS side, {Sql.Name(column.Name)} AS id FROM {column.RawTextTable}");
        var name = columns[0].Name;
        if (SqlStatements.Run(connection, $"""
            SELECT true FROM ({string.Join(" UNION ALL ", ids)}) WHERE id IS NOT NULL
            GROUP BY lower(ltrim(trim(id), '0')) HAVING count(DISTINCT side) > 1 AND count(DISTINCT id) = count(*)
            """) is true)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The query joins files on '{name}', but some values differ only in spaces, capitalisation or leading "
                    + "zeros, so the join would lose their rows.", where,
                $"If they are equivalent, compare lower(ltrim(trim({Sql.Name(name)}), '0')) on both sides. Otherwise "
                    + $"write for one file: read_csv('FILE', types = {{{Sql.Text(name)}: 'VARCHAR'}})."));
    }

    private void CheckBooleanSpellings(CsvColumn column)
    {
        var name = Sql.Name(column.Name);
        var text = Sql.Text(column.Name);
        if (SqlStatements.Run(connection,
            $"SELECT true FROM {column.RawTextTable} WHERE lower({name}::VARCHAR) NOT IN ('true', 'false') LIMIT "
                + $"1") is true)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The query casts {text} to text, but reads it as true and false. Words such as yes or F would change.",
                where, $"Leave out the cast, or specify the type: read_csv('FILE', types = {{{text}: 'VARCHAR'}})."));
    }

    // One file may write 7 where another one writes 007 or 7.0, because spreadsheets change whole columns in this way.
    private void Check(List<CsvColumn> columns, bool keepsSpelling)
    {
        var codes = columns.Select((csvColumn, side) =>
            $"SELECT DISTINCT {side} AS side, trim({Sql.Name(csvColumn.Name)}::VARCHAR) AS code FROM "
                + $"{csvColumn.RawTextTable}");
        if (SqlStatements.Run(connection, $"""
            SELECT true
            FROM (SELECT *, replace(code, ',', '.') AS pointed, try_cast(pointed AS DOUBLE) AS number
                  FROM ({string.Join(" UNION ALL ", codes)}))
            WHERE number IS NOT NULL GROUP BY number
            HAVING count(*) > count(DISTINCT side) OR count(DISTINCT regexp_replace(pointed, '^0+|\.0$', '', 'g')) > 1
                OR {keepsSpelling} AND bool_or(number::VARCHAR NOT IN (code, code || '.0'))
            """) is not true)
            return;
        var name = columns.First(IsNumber).Name;
        throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
            $"The query uses '{name}' as a code, but reads it as a number. Codes such as 250.0 and 250.00, or 007 and "
                + "7, would become one.", where,
            $"Specify the type for each file with these codes: read_csv('FILE', types = {{{Sql.Text(name)}: "
                + $"'VARCHAR'}}). Where you mean the number, write {Sql.Name(name)}::DOUBLE. If the column holds no "
                + "codes, specify the type 'DOUBLE' instead."));
    }
}
