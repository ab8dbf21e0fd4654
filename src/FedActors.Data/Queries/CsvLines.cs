//  The lines of a CSV file
//      The database guesses which character quotes cells. A stray " or ' at the start of a cell then swallows all
//      patients up to the next one, without an error. A line with too few or too many cells gives an error that names
//      no line. One pass over the file finds both.
//  Notes:    a note in quotes can have several lines, and one of them can have as many marks as a patient. So a quote
//            is stray only if the lines that it swallows resemble the patient before them, or if many of them have the
//            usual number of cells.

namespace FedActors.Data.Queries;

/// <summary>What is unusual about the lines of a CSV file. Lines count from 1; 0 means that there is no such line.
/// </summary>
internal sealed class CsvLines
{
    // Titles can stand above the header. After this many usual lines in a row, no more titles follow.
    private const int Regular = 20;

    // No note has so many lines that all have the length of a patient.
    private const int Swallowed = 5;

    private readonly char _mark;
    private readonly bool _hasEscapes;
    private long _apostrophes;                                                  // loose ones minus those that quote
    private bool _isQuotedWithApostrophes;

    private CsvLines(char mark, int columns, bool hasEscapes) =>
        (_mark, Columns, _hasEscapes) = (mark, columns, hasEscapes);

    /// <summary>The usual number of cells in a line.</summary>
    public int Columns { get; }

    /// <summary>The first line with another number of cells.</summary>
    public (long Line, int Cells) Ragged { get; private set; }

    /// <summary>The first line with a " that begins a cell, although the next lines are other patients.</summary>
    public long StrayQuote { get; private set; }

    /// <summary>Whether cells begin with an apostrophe that quotes nothing, as in 's-Hertogenbosch.</summary>
    public bool HasLooseApostrophes => _apostrophes > 0;

    /// <summary>Whether \" occurs.</summary>
    public bool HasBackslashQuote { get; private set; }

    /// <summary>The line of the first fault; long.MaxValue if there is no fault.</summary>
    public long FirstFault => Ragged.Line > 0 ? Ragged.Line : StrayQuote > 0 ? StrayQuote : long.MaxValue;

    /// <param name="mark">Stands between the cells.</param>
    /// <param name="columns">The usual number of cells in a line.</param>
    /// <param name="hasEscapes">Whether the file writes a quote inside quotes as \" instead of "".</param>
    public static CsvLines Of(TextReader text, char mark, int columns, bool hasEscapes)
    {
        var lines = new CsvLines(mark, columns, hasEscapes);
        lines.Read(text);
        // This class cannot count the cells of a file that quotes with apostrophes.
        if (lines._isQuotedWithApostrophes && !lines.HasLooseApostrophes)
            (lines.Ragged, lines.StrayQuote) = (default, 0);
        return lines;
    }

    private void Read(TextReader text)
    {
        var (number, usual, usualInRow, unusual) = (0L, 0L, 0L, 0L);
        var (hasHeader, areTitlesOver, hasIdsWithHash) = (false, false, false);
        (long Line, int Cells) early = default, comment = default;
        while (StrayQuote == 0 && text.ReadLine() is { } line)
        {
            var (first, isQuoted) = (++number, false);
            var cells = 1 + MarksIn(line, ref isQuoted);
            if (isQuoted)
                cells += ReadNote(text, line, cells <= Columns, ref number);
            if (line.AsSpan().IsWhiteSpace())
                continue;
            if (IsUsual(line, cells))
            {
                hasHeader |= first == 1 && line[0] != '#' && !line.Split(_mark).Contains("");
                hasIdsWithHash |= line[0] == '#' && usualInRow > 0;
                (usual, usualInRow) = (usual + 1, usualInRow + 1);
                areTitlesOver |= usualInRow == Regular;
            }
            else if (line[0] == '#')
                comment = areTitlesOver ? (first, cells) : comment;
            else if (areTitlesOver)
                Ragged = Ragged.Line == 0 && Columns > 2 ? (first, cells) : Ragged;
            else
                (early, usualInRow, unusual) = (unusual == 0 ? (first, cells) : early, 0, unusual + 1);
        }
        // Below a complete header, an unusual line is not a title.
        if (hasHeader && unusual > 0 && usual >= 10 * unusual && Columns > 2)
            Ragged = early;
        // The database would take # as the start of comments, and lose all patients whose ids begin with #.
        if (hasIdsWithHash && Ragged.Line == 0)
            Ragged = comment;
    }

    // The database ignores empty cells and a comment after the last cell.
    private bool IsUsual(string line, int cells) => cells == Columns || cells > Columns
        && (cells - line.Length + line.AsSpan().TrimEnd(_mark).Length <= Columns || line.Contains(" #"));

    // Reads on until the quote ends. Returns the marks after it.
    private int ReadNote(TextReader text, string first, bool mayBeStray, ref long number)
    {
        var (start, marks, isQuoted, isStray) = (number, 0, true, false);
        var (all, usual, patients) = (0, 0, 0);                                 // swallowed lines
        while (isQuoted && !isStray && text.ReadLine() is { } line)
        {
            number++;
            if (line.AsSpan().IsWhiteSpace())
                continue;
            var isUsual = mayBeStray && line.AsSpan().Count(_mark) + 1 == Columns;
            (all, usual) = (all + 1, usual + (isUsual ? 1 : 0));
            patients += isUsual && Resemble(first.Split(_mark), line.Split(_mark)) ? 1 : 0;
            marks += MarksIn(line, ref isQuoted);
            isStray = patients > 1 || usual == Swallowed && all == Swallowed;
        }
        if (isStray || patients == 1 && all == 1)
            StrayQuote = start;
        return marks;
    }

    // The first cells have the same form, such as P17 and P18, or two other cells are numbers in both lines.
    private static bool Resemble(string[] patient, string[] other) =>
        patient[0].Any(char.IsDigit) && CsvFile.Form(patient[0]) == CsvFile.Form(other[0])
        || patient.Zip(other).Count(cells => CsvFile.IsNumber(cells.First) && CsvFile.IsNumber(cells.Second)) > 1;

    // The marks outside quotes. A quote inside a cell, as in 5'10", is a letter.
    private int MarksIn(ReadOnlySpan<char> line, ref bool isQuoted)
    {
        if (!isQuoted && !line.ContainsAny('"', '\''))
            return line.Count(_mark);
        HasBackslashQuote |= line.Contains("\\\"", StringComparison.Ordinal);
        var (marks, isStart) = (0, !isQuoted);
        for (var i = 0; i < line.Length; i++)
        {
            if (isQuoted && (_hasEscapes ? line[i] == '\\' : line[i..] is ['"', '"', ..]))
                i++;
            else if (line[i] == '"' && (isQuoted || isStart))
                isQuoted = !isQuoted;
            else if (line[i] == '\'' && isStart)
            {
                var rest = line[(i + 1)..];
                var isClosed = rest.EndsWith('\'') || rest.Contains(['\'', _mark], StringComparison.Ordinal);
                _isQuotedWithApostrophes |= isClosed;
                _apostrophes += isClosed ? -1 : 1;
            }
            marks += !isQuoted && line[i] == _mark ? 1 : 0;
            isStart = !isQuoted && (line[i] == _mark || isStart && line[i] == ' ');
        }
        return marks;
    }
}
