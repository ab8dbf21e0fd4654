//  The lines of a CSV file
//      Each line must have as many cells as the first one, and a cell in quotes must end in its line. DuckDB's own
//      error names no line while it looks for types. And it takes all patients between two stray quotes for one note.
//      So a cell may have several lines only if the query declares the quote.

namespace FedActors.Datasets.Queries;

/// <summary>Finds the first line of a file that does not fit the dialect.</summary>
internal sealed class CsvLines(string file, char mark, CsvDialect dialect)
{
    private readonly char? _quote = dialect.Quote is [var quote] ? quote : null;
    private readonly char? _escape = dialect.Escape is [var escape] ? escape : null;
    private readonly bool _declaresQuote = dialect.Gives("quote");
    private long _line;

    /// <returns>Null if all lines fit.</returns>
    public CsvMismatch? FindMismatch(TextReader text)
    {
        var skip = dialect.Skip;
        var columns = 0;
        while (text.ReadLine() is { } line)
        {
            var start = ++_line;
            if (start <= skip || dialect.IsComment(line) || (line.Length == 0 && columns > 0))
                continue;
            if (CountCells(line, text) is not { } cells)
                return DescribeQuote(start);
            if (columns == 0)
                columns = cells;
            if (cells != columns && !dialect.AllowsOtherLengths)
                return DescribeLength(start, cells, columns);
        }
        return null;
    }

    // Null if a cell's quotes do not fit. A quote inside a cell, as in 5'10", is a letter.
    private int? CountCells(ReadOnlySpan<char> rest, TextReader text)
    {
        for (var cells = 1; ; cells++)
        {
            if (mark != ' ')
                rest = rest.TrimStart(' ');
            var isQuoted = !rest.IsEmpty && rest[0] == _quote;
            if (isQuoted && !TrySkipQuoted(ref rest, text))
                return null;
            var end = rest.IndexOf(mark);
            var unquoted = end < 0 ? rest : rest[..end];
            if (isQuoted && !unquoted.IsWhiteSpace())
                return null;
            if (!_declaresQuote && unquoted is ['\'', .., '\''])
                return null;
            if (end < 0)
                return cells;
            rest = rest[(end + 1)..];
        }
    }

    // Moves from the opening quote to the place after the closing one.
    private bool TrySkipQuoted(ref ReadOnlySpan<char> rest, TextReader text)
    {
        rest = rest[1..];
        while (true)
        {
            for (var i = 0; i < rest.Length; i++)
            {
                if (rest[i] == _escape && i + 1 < rest.Length && (rest[i + 1] == _quote || rest[i + 1] == _escape))
                    i++;
                else if (rest[i] == _quote)
                {
                    rest = rest[(i + 1)..];
                    return true;
                }
            }
            if (!_declaresQuote || text.ReadLine() is not { } next)
                return false;
            _line++;
            rest = next;
        }
    }

    private CsvMismatch DescribeQuote(long line) => new(
        $"In line {line} of {file}, a cell begins with a quote, but is not one line of text in double quotes.",
        "Remove any stray quote, because it would swallow the patients that follow, or declare the format in "
            + "read_csv('FILE', ...). If no cell needs quotes: quote = ''. For multi-line notes: quote = '\"'. For "
            + "single quotes: quote = ''''. For quotes written as \\\": escape = '\\'. For spaces between cells: delim "
            + "= ' '.");

    private CsvMismatch DescribeLength(long line, int cells, int columns) => new(
        $"Line {line} of {file} has {cells} cell{(cells == 1 ? "" : "s")}, but the first line has {columns}.",
        $"Correct the line (text that contains '{mark}' needs double quotes), or declare the format in "
            + "read_csv('FILE', ...). For titles above the table: skip = LINES. For another delimiter: delim = ';'. "
            + "For single quotes: quote = ''''. For comments: comment = '#'. For R row names: skip = 1, header = "
            + "false, names = ['row', ...]. To leave out all such lines: ignore_errors = true.");
}

/// <summary>How a file differs from its dialect, and what to do. Neither sentence quotes the file.</summary>
internal sealed record CsvMismatch(string What, string Fix);
