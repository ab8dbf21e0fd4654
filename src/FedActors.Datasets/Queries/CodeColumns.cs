//  Codes that look like numbers
//      DuckDB reads the codes 250.0 and 250.00 of a CSV file as the same number. A column holds codes if the query
//      casts it to text, compares it with text, groups by it, or joins tables by it.
//  Rule:     a column that the query only uses as text is read as text. Otherwise the query is refused if two codes
//            would become one, or if a cast to text would change a spelling.
//  Text:     one word makes a column of numbers text. As text, 9.1 is larger than 187.9. And a join by text loses a
//            patient whose id is in lower case in one file. Both are refused, unless the query gives the type or
//            converts the column.
//  JSON:     if a field has both numbers and texts, its texts keep their quotes. Then 7 and "7" differ, and "I21" does
//            not begin with I. A query that computes with such a field is refused, unless it removes the quotes.

using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Ensures that codes which look like numbers keep the spelling that they have in the query's files.</summary>
internal sealed class CodeColumns(QueryContext context)
{
    private readonly List<CsvColumn> _columns = [];
    private readonly ColumnUses _uses = context.Uses;
    private readonly string _where = context.Source.Where;

    /// <param name="IsGuessedText">Whether the values, not the query, decided that the column is text.</param>
    private sealed record CsvColumn(TextField Field, string Type, bool IsGuessedText)
    {
        public string Name => Field.Name;

        /// <summary>A table with the column's values as the file spells them.</summary>
        public string RawTextTable => $"(SELECT {Field.Value} AS {Sql.Name(Name)} FROM {Field.Table})";
    }

    /// <summary>Whether a field of any file has the type JSON.</summary>
    public bool HasMixedFields { get; private set; }

    /// <summary>Adds a column of a CSV file or a sheet, for <see cref="Check()"/>.</summary>
    public void Add(TextField field, string type, bool isGuessedText) => _columns.Add(new(field, type, isGuessedText));

    /// <summary>Checks the texts of JSON or Parquet files, and the mixed fields inside other fields.</summary>
    /// <param name="table">The call that reads the files.</param>
    /// <param name="types">The columns of this table.</param>
    /// <exception cref="FaultException">FA-2005: the query would take numbers for text, or see quotes.</exception>
    public void CheckTextColumns(FileReference reference, string table, List<(string Name, string Type)> types)
    {
        var typeDescription = string.Join(", ", types.Select(column => $"{column.Name} {column.Type}"));
        HasMixedFields |= typeDescription.Contains("JSON", StringComparison.Ordinal);
        foreach (var (name, _) in types.Where(column => column.Type == "VARCHAR"))
            CheckOrder(new TextField(name, Sql.Name(name), table, reference), $"{Sql.Name(name)}::text");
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
            var seesQuotes = type == "JSON"
                && (parent is null ? _uses.UsesQuotedJsonValue(name) : _uses.SeesQuotesOf(parent, name, isStructure));
            if (seesQuotes && context.IsTrue($"""
                SELECT bool_or(kind = 'VARCHAR') AND NOT bool_or(kind IN ('OBJECT', 'ARRAY'))
                FROM (SELECT json_type({column}) AS kind FROM {table})
                """))
                throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                    $"'{path}' has the type JSON, for example because it has both numbers and strings. Its strings "
                        + "keep their quotes, so joins, groups and comparisons on it would be wrong.", _where,
                    $"For a string, write ({shownName} ->> '$'). For a number, write TRY_CAST({shownName} AS "
                        + "DOUBLE)."));
            if (!type.StartsWith("STRUCT(", StringComparison.Ordinal)
                || !type.Contains(" JSON", StringComparison.Ordinal))
                continue;
            // unnest makes a row of each entry of a list, or a column of each field of a structure.
            var inner = $"(SELECT unnest({column}) AS {column} FROM {table})";
            var innerTypes = SqlStatements.TryGetColumnTypes(context.Connection, $"FROM {inner}");
            CheckTexts(inner, innerTypes, [.. parents, name], isStructure);
        }
    }

    /// <summary>Checks the files of all calls of <see cref="Add"/>.</summary>
    /// <exception cref="FaultException">FA-2005: a code would change.</exception>
    public void Check()
    {
        foreach (var column in _columns.Where(csvColumn => csvColumn.Type == "DOUBLE" && _uses.IsKey(csvColumn.Name)))
            Check([column], keepsSpelling: _uses.BecomesText(column.Name));
        foreach (var column in _columns.Where(
            csvColumn => csvColumn.Type == "BOOLEAN" && _uses.IsCast(csvColumn.Name, isNumber: false)))
            CheckBooleanSpellings(column);
        foreach (var column in _columns.Where(csvColumn => csvColumn.IsGuessedText))
            CheckOrder(column.Field, $"read_csv('FILE', types = {{{Sql.Text(column.Name)}: 'VARCHAR'}})");
        var naturalJoinColumns = _columns.GroupBy(csvColumn => csvColumn.Name, StringComparer.OrdinalIgnoreCase)
            .Where(same => _uses.HasNaturalJoin && same.Count() > 1).Select(same => same.ToList());
        // If one side of a comparison is a number, DuckDB makes numbers of the other side too.
        foreach (var compared in _uses.Comparisons.Select(
            involves => _columns.FindAll(csvColumn => involves(csvColumn.Name)))
            .Concat(naturalJoinColumns))
        {
            if (compared.Exists(IsNumber) && compared.Exists(csvColumn => csvColumn.Type is "DOUBLE" or "VARCHAR"))
                Check(compared, keepsSpelling: false);
            else if (compared.TrueForAll(IsUnconvertedText)
                && compared.DistinctBy(csvColumn => csvColumn.Field.Table).Count() > 1)
                CheckJoin(compared);
        }
    }

    private static bool IsNumber(CsvColumn column) => column.Type is "DOUBLE" or "BIGINT";

    // A query that converts the column explicitly is assumed to handle its non-numeric values.
    private bool IsUnconvertedText(CsvColumn column) => column.IsGuessedText && !_uses.IsConverted(column.Name);

    // Refuses a column if most of its texts are numbers, and sort differently as text.
    private void CheckOrder(TextField field, string asCodes)
    {
        if (!_uses.IsRanked(field.Name) || _uses.IsConverted(field.Name) || !context.IsTrue($"""
            SELECT 2 * count(number) > count(*)
                AND (count(number) < count(*) OR list(number ORDER BY word) <> list(number ORDER BY number))
            FROM (SELECT word,
                         try_cast(replace(split_part(ltrim(word, '<>=≤≥ '), ' ', 1), ',', '.') AS DOUBLE) AS number
                  FROM (SELECT DISTINCT {field.Value} AS word FROM {field.Table}) WHERE word IS NOT NULL)
            """))
            return;
        var advice = field.AdviseOnNumbers(context);
        throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
            $"The query compares the values of '{field.Name}', as max does, but the column has {advice.Cause}. As "
                + "text, 9 is larger than 10.", _where,
            $"{advice.Fix} If the column holds codes, write: {asCodes}."));
    }

    private void CheckJoin(List<CsvColumn> columns)
    {
        var ids = columns.Select((column, side) =>
            $"SELECT DISTINCT {side} AS side, {Sql.Name(column.Name)} AS id FROM {column.RawTextTable}");
        var name = columns[0].Name;
        if (context.IsTrue($"""
            SELECT true FROM ({string.Join(" UNION ALL ", ids)}) WHERE id IS NOT NULL
            GROUP BY lower(ltrim(trim(id), '0')) HAVING count(DISTINCT side) > 1 AND count(DISTINCT id) = count(*)
            """))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The query joins files on '{name}', but some values differ only in spaces, capitalisation or leading "
                    + "zeros, so the join would lose their rows.", _where,
                $"If they are equivalent, compare lower(ltrim(trim({Sql.Name(name)}), '0')) on both sides. Otherwise "
                    + $"write for one file: read_csv('FILE', types = {{{Sql.Text(name)}: 'VARCHAR'}})."));
    }

    private void CheckBooleanSpellings(CsvColumn column)
    {
        var name = Sql.Name(column.Name);
        var text = Sql.Text(column.Name);
        if (context.IsTrue(
            $"SELECT true FROM {column.RawTextTable} WHERE lower({name}::VARCHAR) NOT IN ('true', 'false') LIMIT 1"))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The query casts {text} to text, but reads it as true and false. Words such as yes or F would change.",
                _where, $"Leave out the cast, or specify the type: read_csv('FILE', types = {{{text}: 'VARCHAR'}})."));
    }

    // One file may write 7 where another one writes 007 or 7.0, because spreadsheets change whole columns in this way.
    private void Check(List<CsvColumn> columns, bool keepsSpelling)
    {
        var codes = columns.Select((csvColumn, side) =>
            $"SELECT DISTINCT {side} AS side, trim({Sql.Name(csvColumn.Name)}::VARCHAR) AS code FROM "
                + $"{csvColumn.RawTextTable}");
        if (!context.IsTrue($"""
            SELECT true
            FROM (SELECT *, replace(code, ',', '.') AS pointed, try_cast(pointed AS DOUBLE) AS number
                  FROM ({string.Join(" UNION ALL ", codes)}))
            WHERE number IS NOT NULL GROUP BY number
            HAVING count(*) > count(DISTINCT side) OR count(DISTINCT regexp_replace(pointed, '^0+|\.0$', '', 'g')) > 1
                OR {keepsSpelling} AND bool_or(number::VARCHAR NOT IN (code, code || '.0'))
            """))
            return;
        var name = columns.First(IsNumber).Name;
        throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
            $"The query uses '{name}' as a code, but reads it as a number. Codes such as 250.0 and 250.00, or 007 and "
                + "7, would become one.", _where,
            $"Specify the type for each file with these codes: read_csv('FILE', types = {{{Sql.Text(name)}: "
                + $"'VARCHAR'}}). Where you mean the number, write {Sql.Name(name)}::DOUBLE. If the column holds no "
                + "codes, specify the type 'DOUBLE' instead."));
    }
}
