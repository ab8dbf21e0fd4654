//  A CSV file
//      DuckDB splits the file into text cells, strictly and with a fixed quote. Its own guesses would lose lines
//      without an error, so we choose the separator and the first row. Then we check the rows that it returns.

using System.Data.Common;
using System.Text.RegularExpressions;
using Apache.Arrow;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Reads one CSV file, whatever its compression.</summary>
internal sealed partial class CsvFile(QueryContext context, string path, ReaderOptions options)
{
    // A comma comes last, because it also occurs in names and numbers.
    private const string Separators = "\t;|,";

    // No file has this character. As a separator it gives whole lines, and as a marker it keeps empty cells.
    private const string Absent = "chr(1)";

    private const string Lenient = "strict_mode = false", Padded = "null_padding = true, parallel = false";
    private const string MixedLineEnds = "mixes several kinds of line ends.";

    // Parts of DuckDB's messages.
    private const string OpenQuote = "unterminated quote", InvalidState = "reached an invalid state";

    // The options that CellTable and TableHead apply, and those that only steer DuckDB's guesses.
    private static readonly string[] TableOptions =
    [
        .. CellTable.Options, "delim", "quote", "escape", "null_padding", "strict_mode", "ignore_errors", "parallel",
        "store_rejects", "auto_detect", "sample_size", "files_to_sniff",
    ];

    private readonly string _name = Path.GetFileName(path);
    private bool _hasMixedLineEnds;
    private string _separator = ",";
    private int _width;

    /// <exception cref="FaultException">FA-2050: the file is not a table.</exception>
    public CellFile Open()
    {
        try
        {
            return Read();
        }
        catch (FaultException e) when (e.Faults[0].What.EndsWith(MixedLineEnds, StringComparison.Ordinal))
        {
            // DuckDB reads such a file only if it is not strict. It then leaves more to our own checks.
            _hasMixedLineEnds = true;
            return Read();
        }
    }

    private CellFile Read()
    {
        try
        {
            var start = int.Parse(options.List("skip").FirstOrDefault("0"), provider: null);
            var wholeLines = Call(start, ["line"], Lenient, $"delim = {Absent}, quote = '', escape = ''");
            var lines = context.ListValues($"SELECT line FROM {wholeLines} WHERE line <> '' LIMIT {TableHead.MaxRows}");
            if (lines.Exists(line => line.Contains('\0', StringComparison.Ordinal)))
                throw Explain("not utf-8", line: "1");
            _separator = ChooseSeparator(lines);
            // A header whose names have line breaks is wider than each of its lines.
            var width = 2 * lines.Select(line => line.Split(_separator).Length).DefaultIfEmpty(1).Max();
            var rows = ReadFirstRows(start, width, TableHead.MaxRows);
            var head = TableHead.Find(context, _name, rows, options);
            var firstPatient = rows.ElementAtOrDefault(head.HasHeader ? head.Row + 1 : head.Row);
            return Scan(head, start + CountSkippedLines(head, rows, start, width), firstPatient?[0]);
        }
        catch (DbException e) when (e.Message.Contains("CSV", StringComparison.Ordinal))
        {
            throw Explain(e.Message, LinePattern().Match(e.Message).Groups[1].Value);
        }
    }

    // The separator that gives most lines the same number of cells.
    private string ChooseSeparator(List<string> lines)
    {
        if (options.Find("delim") is { } declared)
            return context.ListValues($"SELECT {declared}")[0].Replace(@"\t", "\t", StringComparison.Ordinal);
        var unquoted = QuotedPattern().Replace(string.Join('\n', lines), "").Split('\n');
        var best = Separators.MaxBy(CountAgreeingLines);
        return CountAgreeingLines(best) > 0 ? $"{best}" : ",";

        int CountAgreeingLines(char separator) => unquoted.Select(line => line.Count(separator))
            .Where(count => count > 0).CountBy(count => count).Select(same => same.Value).DefaultIfEmpty().Max();
    }

    private List<string[]> ReadFirstRows(int skip, int width, int count)
    {
        var columns = Enumerable.Range(0, width).Select(k => $"c{k}");
        var call = Call(skip, columns, $"{Lenient}, {Padded}, nullstr = {Absent}");
        return context.ListRows($"SELECT COLUMNS('^c\\d+$') FROM {call} LIMIT {count}");
    }

    // DuckDB returns no empty lines, but counts them when it skips.
    private int CountSkippedLines(TableHead head, List<string[]> rows, int start, int width)
    {
        var lines = head.Row;
        while (ReadRow(lines) is { } row && !row.SequenceEqual(rows[head.Row]))
            lines++;
        while (head.HasHeader && ReadRow(lines)?.SequenceEqual(rows[head.Row]) == true)
            lines++;
        return lines;

        string[]? ReadRow(int skip) => skip == 0 ? rows[0] : ReadFirstRows(start + skip, width, 1).FirstOrDefault();
    }

    private CellFile Scan(TableHead head, int skip, string? firstCell)
    {
        var width = _width = head.Names.Count;
        var markers = string.Concat(options.List("nullstr").Except([""]).Select(text => $", {Sql.Text(text)}"));
        var strictness = _hasMixedLineEnds ? Lenient : $"strict_mode = {options.Find("strict_mode") ?? "true"}";
        var checks = $"{strictness}, store_rejects = true, nullstr = [{Absent}{markers}]";
        SqlStatements.Run(context.Connection, "DROP TABLE IF EXISTS reject_errors; DROP TABLE IF EXISTS reject_scans");
        // DuckDB would drop a surplus cell that is empty, although all cells before it may have moved. So the scan has
        // one more column, and short rows are padded.
        var scan = new CellScan(width);
        var isIrregular = false;
        long? longRow = null;
        var beginsRight = firstCell is null;
        scan.Run(context, Call(skip, [.. head.Names, "fedactors_surplus"], $"{checks}, {Padded}"), (batch, row) =>
        {
            CheckTexts(batch, width, row);
            beginsRight |= row == 0 && (((StringArray)batch.Column(0)).GetString(0) ?? firstCell) == firstCell;
            var surplus = batch.Column(width);
            isIrregular |= batch.Column(width - 1).NullCount > 0 || surplus.NullCount < batch.Length;
            if (surplus.NullCount < batch.Length)
                longRow ??= scan.ListFilledRows(batch).Where(surplus.IsValid).Min(index => (long?)row + index);
        });
        // Padding also hides a quote that is never closed. Without it, DuckDB names the line and the cause.
        if (isIrregular)
        {
            var unpadded = new CellScan(width);
            unpadded.Run(context, Call(skip, head.Names, checks));
            scan = options.IsOn("null_padding") ? scan : unpadded;
        }
        var reading = $"{strictness}, ignore_errors = {CheckRejectedLines()}, nullstr = [''{markers}]";
        if (longRow is not null && !options.Has("ignore_errors", "strict_mode"))
            throw DescribeLength(Invariant($"Row {longRow + 1:#,0}"), width + 1);
        // DuckDB can lose its place among the skipped lines without an error.
        if (!beginsRight && (scan.LastRows.Count == 0 || !options.Has("ignore_errors")))
            throw Explain(InvalidState, line: "");
        if (options.IsOn("null_padding"))
            reading += $", {Padded}";
        if (CellTable.FindFileColumn(context, options, head) is { } fileColumn)
            reading += $", filename = {Sql.Text(fileColumn)}";
        return new CellFile(_name, head, scan, typeOf => Call(skip, head.Names, reading, typeOf: typeOf));
    }

    // Returns whether any line was left out. That is allowed for an empty line, and as the query declares.
    private bool CheckRejectedLines()
    {
        var allowed = $@"error_type::VARCHAR LIKE '%COLUMNS' AND (regexp_full_match(csv_line, '[\s,;|""\x1a]*')
            OR {options.IsOn("null_padding")} AND error_type = 'MISSING COLUMNS'
            OR {options.IsOn("ignore_errors")} AND NOT contains(trim(csv_line, chr(10) || chr(13)), chr(10)))";
        var first = context.ListRows(
            $"SELECT line, error_message, coalesce(csv_line, '') FROM reject_errors WHERE ({allowed}) IS NOT TRUE "
                + "ORDER BY line, byte_position DESC LIMIT 1");
        if (first is [[var line, var message, var text]])
        {
            var hasEscapes = text.Contains("\\\"", StringComparison.Ordinal) && !options.Has("escape");
            // DuckDB does not accept another kind of line end after a closing quote.
            var unquoted = QuotedPattern().Replace(text.Trim(), "").AsSpan();
            var joinsLines = unquoted.ContainsAny('\r', '\n') || message.Contains(OpenQuote, StringComparison.Ordinal);
            if (joinsLines && !unquoted.Contains('"'))
                message = InvalidState;
            throw Explain(hasEscapes ? OpenQuote : message, line);
        }
        return context.IsTrue("SELECT count(*) > 0 FROM reject_errors");
    }

    private void CheckTexts(RecordBatch batch, int width, long firstRow)
    {
        foreach (var (column, cells) in batch.Arrays.Take(width).Cast<StringArray>().Index())
        {
            var bytes = cells.Values[..cells.ValueOffsets[^1]];
            // Latin-1 reads the ü of UTF-8 as Ã¼, which no word contains.
            if (bytes.IndexOf([(byte)0xC3, (byte)0x83, (byte)0xC2]) >= 0 && options.Has("encoding"))
                throw context.Refuse($"{_name} has letters in UTF-8, but the query declares another encoding.",
                    "Save all files in UTF-8, and remove the option encoding.");
            if (!bytes.ContainsAny("\r\n"u8))
                continue;
            var rows = Enumerable.Range(0, cells.Length).Where(row => cells.GetBytes(row).ContainsAny("\r\n"u8));
            foreach (var row in rows)
                CheckLineBreaks(cells.GetString(row), firstRow + row, column, perRow: width - 1);
        }
    }

    // Two stray quotes turn the end of one row, the rows below and the start of another into a single cell.
    private void CheckLineBreaks(string cell, long row, int column, int perRow)
    {
        int[] counts = [.. cell.ReplaceLineEndings("\n").Split('\n').Select(line => line.Split(_separator).Length - 1)];
        var joinsRows = counts[0] == perRow - column && counts[^1] == column;
        if (!options.Has("quote") && (joinsRows || counts.AsSpan(1..^1).Contains(perRow)))
            throw context.Refuse(
                Invariant($"In row {row + 1:#,0} of {_name}, a cell in quotes seems to contain the following rows."),
                "Remove the stray quotes, which would swallow these patients. If no cell needs quotes, write "
                    + "read_csv('FILE', quote = ''). If the cell really has several lines, write quote = '\"'.");
    }

    // DuckDB's message quotes the line, so only its kind is passed on.
    private FaultException Explain(string message, string line)
    {
        if (EncodingPattern().IsMatch(message))
            return context.Refuse($"{_name} is not in {options.List("encoding").FirstOrDefault("UTF-8")}.",
                "Save the file in UTF-8. In Excel, choose CSV UTF-8, or use the workbook itself. If you know that all "
                    + "of it is in Latin-1 or UTF-16, you can instead write: read_csv('FILE', encoding = 'latin-1'), "
                    + "or encoding = 'utf-16'.");
        if (LineSizePattern().Match(message) is { Success: true, Groups: [_, var limit] })
            return context.Refuse($"Line {line} of {_name} is longer than the limit of {limit} bytes.",
                "Shorten its longest cell, or export the table without that column. To read a longer line, write "
                    + "read_csv('FILE', max_line_size = BYTES), with a number above its length.");
        if (_hasMixedLineEnds || message.Contains(InvalidState, StringComparison.Ordinal))
            return context.Refuse($"{_name} {MixedLineEnds}", "Save it with one kind, such as LF.");
        if (message.Contains(OpenQuote, StringComparison.Ordinal))
            return context.Refuse($"In line {line} of {_name}, a cell begins with a quote, but does not end with one.",
                "Remove the stray quote, or declare the format in read_csv('FILE', ...). If no cell needs quotes: "
                    + "quote = ''. For quotes written as \\\": escape = '\\'. For spaces between cells: delim = ' '.");
        if (CellCountPattern().Match(message) is { Success: true, Groups: [_, var found] })
            return DescribeLength($"Line {line}", int.Parse(found.Value, provider: null));
        return QueryFaults.Of(message, context.Source);
    }

    private FaultException DescribeLength(string place, int cells) => context.Refuse(
        $"{place} of {_name} has {NumberText.Plural(cells, "cell")}, but the table has {_width}.",
        $"Correct or delete it. Text that contains '{_separator}' needs double quotes. To leave out all such lines, "
            + "write read_csv('FILE', ignore_errors = true). For another separator: delim = ';'. For single quotes: "
            + "quote = ''''. For comments: comment = '#'. For R's row names: skip = 1, header = false, names = "
            + "['row', ...].");

    private string Call(int skip, IEnumerable<string> names, string settings, string? dialect = null,
        Func<string, string>? typeOf = null)
    {
        var quote = options.Find("quote") ?? "'\"'";
        dialect ??= $"delim = {Sql.Text(_separator)}, quote = {quote}, escape = {options.Find("escape") ?? quote}";
        if (_hasMixedLineEnds && !options.Has("new_line"))
            dialect += @", new_line = '\n'";
        // The database's threads would wait for each other's large buffers.
        if (!options.Has("buffer_size", "max_line_size", "maximum_line_size"))
            dialect += ", buffer_size = 4194304";
        var columns = names.Select(name => $"{Sql.Text(name)}: '{typeOf?.Invoke(name) ?? "VARCHAR"}'");
        return $"read_csv({Sql.Text(path)}, auto_detect = false, header = false, skip = {skip}, {dialect}, "
            + $"columns = {{{string.Join(", ", columns)}}}, {settings}{options.ToSql(without: TableOptions)})";
    }

    [GeneratedRegex("""(?<=^|[\n\t;|, ])"(""|[^"])*"(?=$|[\r\n\t;|,])""")]
    private static partial Regex QuotedPattern();

    [GeneratedRegex(@"Error on Line: (\d+)")]
    private static partial Regex LinePattern();

    [GeneratedRegex(@"Maximum line size of (\d+) bytes exceeded")]
    private static partial Regex LineSizePattern();

    [GeneratedRegex(@"(?i)not (utf-8|latin-1|utf-16)")]
    private static partial Regex EncodingPattern();

    [GeneratedRegex(@"Expected Number of Columns: \d+ Found: (\d+)")]
    private static partial Regex CellCountPattern();
}
