//  The lines of a CSV file
//      The database guesses which character quotes cells. A stray " or ' at the start of a cell then swallows all
//      patients up to the next one, without an error. A line with too few or too many cells gives an error that names
//      no line. One pass over the file finds both.

namespace FedActors.Tabular.Tables;

/// <summary>What is unusual about the lines of a CSV file. Lines count from 1; 0 means that there is no such line.
/// </summary>
internal sealed class CsvLines
{
    // Titles and a shorter header can come first. So the check begins after this many lines of the usual length.
    private const int Regular = 3;

    private readonly char _mark;
    private bool[] _numbers = [];                                               // the cells of the last regular line
    private bool _isUnknown;                                                    // quoted with ', or escaped with \

    private CsvLines(char mark, int columns) => (_mark, Columns) = (mark, columns);

    /// <summary>The usual number of cells in a line.</summary>
    public int Columns { get; }

    /// <summary>The first line with another number of cells.</summary>
    public (long Line, int Cells) Ragged { get; private set; }

    /// <summary>The first line with a " that begins a cell, although the next line is another patient.</summary>
    public long StrayQuote { get; private set; }

    /// <summary>Whether any cell stands in double quotes.</summary>
    public bool HasQuotedCells { get; private set; }

    /// <summary>Whether a cell begins with an apostrophe that quotes nothing, as in 's-Hertogenbosch.</summary>
    public bool HasLooseApostrophe { get; private set; }

    /// <param name="mark">Stands between the cells.</param>
    /// <param name="columns">The usual number of cells in a line.</param>
    public static CsvLines Of(TextReader text, char mark, int columns)
    {
        var lines = new CsvLines(mark, columns);
        lines.Read(text);
        if (lines._isUnknown)
            (lines.Ragged, lines.StrayQuote) = (default, 0);
        return lines;
    }

    private void Read(TextReader text)
    {
        var (regular, number, first, cells, isQuoted) = (0, 0L, 0L, 0, false);
        for (string? line = text.ReadLine(), next; line is not null; line = next)
        {
            (next, number) = (text.ReadLine(), number + 1);
            if (!isQuoted && (line.AsSpan().IsWhiteSpace() || line[0] == '#'))
                continue;
            if (!isQuoted)
                (first, cells) = (number, 1);
            var continues = isQuoted;
            cells += MarksIn(line, ref isQuoted);
            if (isQuoted && !continues && line.AsSpan().Count(_mark) + 1 == Columns && IsPatient(next))
                (StrayQuote, cells, isQuoted) = (StrayQuote > 0 ? StrayQuote : number, Columns, false);
            if (isQuoted)
                continue;
            HasQuotedCells |= continues;
            if (regular < Regular)
            {
                regular = cells == Columns ? regular + 1 : 0;
                if (cells == Columns && !continues)
                    _numbers = NumbersIn(line);
            }
            // The database ignores empty cells after the last one.
            else if (Ragged.Line == 0
                && (cells < Columns || cells - (line.Length - line.AsSpan().TrimEnd(_mark).Length) > Columns))
                Ragged = (first, cells);
        }
    }

    // The marks outside quotes. A quote inside a cell, as in 5'10", is a letter.
    private int MarksIn(ReadOnlySpan<char> line, ref bool isQuoted)
    {
        if (!isQuoted && !line.ContainsAny('"', '\''))
            return line.Count(_mark);
        _isUnknown |= line.Contains("\\\"", StringComparison.Ordinal);
        var (marks, isStart) = (0, !isQuoted);
        for (var i = 0; i < line.Length; i++)
        {
            if (isQuoted && line[i..] is ['"', '"', ..])
                i++;
            else if (line[i] == '"' && (isQuoted || isStart))
            {
                HasQuotedCells |= isQuoted;
                isQuoted = !isQuoted;
            }
            else if (line[i] == '\'' && isStart)
            {
                var rest = line[(i + 1)..];
                var isClosed = rest.EndsWith('\'') || rest.Contains(['\'', _mark], StringComparison.Ordinal);
                (_isUnknown, HasLooseApostrophe) = (_isUnknown | isClosed, HasLooseApostrophe | !isClosed);
            }
            marks += !isQuoted && line[i] == _mark ? 1 : 0;
            isStart = !isQuoted && (line[i] == _mark || isStart && line[i] == ' ');
        }
        return marks;
    }

    // The second line of a note can have as many marks as a patient. But it has no numbers in the same cells.
    private bool IsPatient(string? line) => line is null
        || line.AsSpan().Count(_mark) + 1 >= Columns && NumbersIn(line).Zip(_numbers)
            .Count(cell => cell.First && cell.Second) * 2 > _numbers.Count(isNumber => isNumber);

    private bool[] NumbersIn(string line) =>
        Array.ConvertAll(line.Split(_mark), cell => !double.IsNaN(Column.NumberOf(cell.Trim('"'))));
}
