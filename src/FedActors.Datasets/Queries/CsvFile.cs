//  A CSV file, before the database reads it
//      This class only finds facts for refusals. It repairs nothing.
//  Encoding:   ASCII characters are the same in UTF-8 and in Latin-1. All others need the name of the encoding.
//  Last line:  a total or a remark is not a patient.

using System.Collections.Immutable;
using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>What the first and the last lines of a CSV file say about it.</summary>
internal sealed partial class CsvFile(string path, CsvDialect dialect)
{
    /// <summary>The encoding of a pure ASCII file, which is valid both as UTF-8 and as Latin-1.</summary>
    public const string AsciiEncoding = "ascii";

    /// <summary>Some lines are in UTF-8 and others in Latin-1.</summary>
    public const string Mixed = "mixed";

    /// <summary>Latin-1 with dashes, curly quotes or the euro sign. The database cannot read it.</summary>
    public const string Windows = "windows-1252";

    // These delimiters take precedence over a comma, which can also occur in a name or a number.
    private const string PreferredDelimiters = "\t;|";

    private const int ChunkBytes = 1 << 16, MissingMarkerScanBytes = 1 << 21;

    // Stands for bytes that are not UTF-8.
    private const char ReplacementCharacter = '\uFFFD';

    // With fewer lines, nothing about the last one is unusual.
    private const int MinLines = 5;

    // The label of a summary line: "Total", "Mean:", "Subtotal ward 3". Only subtotals and grand totals may have
    // further text.
    [GeneratedRegex(@"^((?<word>(sub|grand)[ -]?total)\b.*|(total|totals|sum|mean|average|median|"
        + @"summe|gesamt|mittelwert|somme|moyenne|totale|totaal|suma)\s*:?)$",
        RegexOptions.IgnoreCase)]
    private static partial Regex SummaryLabelPattern();

    // A run of letters or of digits. P17 has the runs P and 17.
    [GeneratedRegex(@"\p{L}+|\d+")]
    private static partial Regex LetterOrDigitRunPattern();

    // A hexadecimal or binary literal: 0x1F, 0b101.
    [GeneratedRegex(@"\b0(x[0-9a-f]+|b[01]+)\b", RegexOptions.IgnoreCase)]
    private static partial Regex HexadecimalPattern();

    /// <summary>A line near the end that is not a patient.</summary>
    /// <param name="Cells">Without quotes.</param>
    /// <param name="Columns">How many cells the other lines have.</param>
    /// <param name="FirstColumn">The name in the header.</param>
    /// <param name="Subtotal">How the first cell begins if the file has such a line for each group. Otherwise
    /// empty.</param>
    public sealed record FooterLine(ImmutableArray<string> Cells, int Columns, string FirstColumn, string Subtotal);

    private readonly Lazy<(string Text, bool IsCut)> _firstPart = new(() => ReadStart(path, ChunkBytes));

    private bool _isScanned;

    /// <summary>Without its folder.</summary>
    public string Name => Path.GetFileName(path);

    /// <summary>The cells of the first line. Empty if the file cannot be unpacked.</summary>
    public ImmutableArray<string> Header => Cells(FirstLines[0], Mark);

    /// <summary>The character between the cells: the declared one, or that of the first line that has one.</summary>
    public char Mark => dialect.Delimiter is [var declared, ..] ? declared
        : FirstLines.SelectMany(line => $"{PreferredDelimiters},".Where(delimiter => Cells(line, delimiter).Length > 1))
            .FirstOrDefault(',');

    /// <summary>Whether a cell of the header is a number, so that the first line is probably a patient.</summary>
    public bool BeginsWithPatient => Header.Any(IsNumber);

    /// <summary>Whether the file has no line after the names of the columns.</summary>
    public bool HasOnlyHeader => Header.Length > 1 && !BeginsWithPatient && FirstText.Length < ChunkBytes / 2
        && !FirstText.AsSpan().Trim().ContainsAny('\r', '\n');

    /// <summary>The marks for missing values in the first megabytes, such as NA, with their columns.</summary>
    public IEnumerable<(string Column, string Cell)> FindMissingMarkers() =>
        FindCells(ReadStart(path, MissingMarkerScanBytes), ColumnChecks.IsMissingMark);

    /// <summary>The columns with codes such as 0x1F in the first lines. The database would read them as numbers.
    /// </summary>
    public IEnumerable<string> FindHexadecimalColumns() => HexadecimalPattern().IsMatch(FirstText)
        ? FindCells(_firstPart.Value, HexadecimalPattern().IsMatch).Select(item => item.Column)
        : [];

    // If the part is cut, its last line can be incomplete.
    private IEnumerable<(string Column, string Cell)> FindCells(
        (string Text, bool IsCut) part, Func<string, bool> isWanted)
    {
        var header = Header;
        var delimiter = Mark;
        return part.Text.Split('\n').Skip(1).SkipLast(part.IsCut ? 1 : 0).Select(line => Cells(line, delimiter))
            .Where(cells => cells.Length == header.Length)
            .SelectMany(cells => header.Zip(cells).Where(item => isWanted(item.Second))).Distinct();
    }

    /// <summary>
    /// The last line, if it is a total, a remark or half a line, or a subtotal above it. Null if all can be patients.
    /// </summary>
    public FooterLine? FindFooter()
    {
        // The first line is the header or a part of a line. A cell with several lines has a quote in its last one.
        var lines = ReadEnd(path).Split('\n').Skip(1).Select(line => line.TrimEnd('\r'))
            .Where(line => line.Length > 0 && line.Count(letter => letter == '"') % 2 == 0).ToList();
        if (lines.Count <= MinLines || lines[^1].StartsWith('#'))
            return null;
        var delimiter = Mark;
        var last = Cells(lines[^1], delimiter);
        var precedingLines = lines.SkipLast(1).Select(line => Cells(line, delimiter)).ToList();
        // Each group of patients can end with a line of its own.
        last = precedingLines.Append(last).FirstOrDefault(line => GetSubtotalLabel(line).Length > 0, last);
        var columns = precedingLines.CountBy(line => line.Length).MaxBy(pair => pair.Value).Key;
        var regularLines = precedingLines.FindAll(line => line.Length == columns);
        if (columns < 2 || regularLines.Count < MinLines)
            return null;
        var isSummary = GetSubtotalLabel(last).Length > 0
            || SummaryLabelPattern().IsMatch(last[0]) && !regularLines.Exists(line => line[0] == last[0]);
        var isUnusual = LooksLikeFooter(last, regularLines);
        return last.Length < columns || isSummary || isUnusual
            ? new FooterLine(last, columns, Header is [var first, ..] ? first : "", GetSubtotalLabel(last))
            : null;
    }

    // A footer's first cell has a shape that at most 5% of the other lines share. In addition, the line is half
    // empty, repeats one value, or has a fraction (such as a mean) in a column of integers.
    private static bool LooksLikeFooter(ImmutableArray<string> cells, List<ImmutableArray<string>> regularLines)
    {
        var hasRareShape =
            20 * regularLines.Count(line => GetShape(line[0]) == GetShape(cells[0])) <= regularLines.Count;
        if (!hasRareShape || CountFilledCells(cells) == 0)
            return false;
        if (2 * CountFilledCells(cells) <= regularLines.Min(CountFilledCells) || cells.All(cell => cell == cells[0]))
            return true;
        return Enumerable.Range(1, cells.Length - 1)
            .Any(k =>
                IsNumber(cells[k]) && !IsInteger(cells[k]) && regularLines.TrueForAll(line => IsInteger(line[k])));
    }

    /// <summary>The name of the encoding for the database, or <see cref="AsciiEncoding"/>.</summary>
    public string DetectEncoding()
    {
        try
        {
            if (Scan is { IsAscii: true })
                return AsciiEncoding;
            // The reader recognises UTF-16 by the first bytes.
            using var text =
                new StreamReader(OpenDecompressed(path), new UTF8Encoding(false, throwOnInvalidBytes: true));
            var letters = new char[ChunkBytes];
            var isPlain = true;
            while (text.Read(letters) is > 0 and var read)
                isPlain &= Ascii.IsValid(letters.AsSpan(0, read));
            if (text.CurrentEncoding is UnicodeEncoding)
                return "utf-16";
            if (isPlain)
                return AsciiEncoding;
            return "utf-8";
        }
        catch (DecoderFallbackException)
        {
            return DetectSingleByteEncoding(path);
        }
        catch (InvalidDataException)
        {
            // not packed: the database says so
            return AsciiEncoding;
        }
    }

    /// <summary>Whether exactly one of the first two bytes is 0, as for an ASCII character in UTF-16 without a byte
    /// order mark.</summary>
    public bool IsUnmarkedUtf16()
    {
        using var file = File.OpenRead(path);
        return file.ReadByte() == 0 != (file.ReadByte() == 0);
    }

    /// <summary>The result of <see cref="CsvScan.TryScan"/>; null for a dialect that the scan does not know. The first
    /// use reads the whole file.</summary>
    public CsvScan? Scan
    {
        get
        {
            if (!_isScanned && dialect is { Quote: "\"", Escape: "\"", Delimiter: null or [< '\u0080'] })
                field = Read(path, file => CsvScan.TryScan(file, (byte)Mark));
            _isScanned = true;
            return field;
        }
    }

    /// <summary>The first line that does not fit the dialect; null if there is none.</summary>
    public CsvMismatch? FindMismatch()
    {
        // Only the database checks a file with a delimiter of several bytes.
        if (Scan is { IsRegular: true } || dialect.Delimiter is not (null or [< '\u0080']))
            return null;
        var lines = new CsvLines(Name, Mark, dialect);
        return Read(path, file => lines.FindMismatch(new StreamReader(file, Encoding.Latin1, true, ChunkBytes)));
    }

    private string FirstText => _firstPart.Value.Text;

    private List<string> FirstLines => field ??=
    [
        .. FirstText.Split(["\r\n", "\n", "\r"], StringSplitOptions.None).Skip(dialect.Skip)
            .SkipWhile(dialect.IsComment).Take(MinLines).DefaultIfEmpty(""),
    ];

    // The two bytes of ä in UTF-8 are Ã¤ in Latin-1, which no word contains.
    private static string DetectSingleByteEncoding(string path)
    {
        using var text =
            new StreamReader(OpenDecompressed(path), Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
        var hasWindowsLetters = false;
        var utf8LineSurplus = 0;
        while (text.ReadLine() is { } line)
        {
            if (!Ascii.IsValid(line))
                utf8LineSurplus += System.Text.Unicode.Utf8.IsValid(Encoding.Latin1.GetBytes(line)) ? 1 : -1;
            hasWindowsLetters |= line.AsSpan().ContainsAnyInRange('\u0080', '\u009F');
            for (var index = line.IndexOf('\u00C3'); index >= 0; index = line.IndexOf('\u00C3', index + 1))
            {
                if (index + 1 < line.Length && line[index + 1] is >= '\u0080' and <= '\u00BF')
                    return Mixed;
            }
        }
        if (utf8LineSurplus >= 0)
            return Mixed;
        if (hasWindowsLetters)
            return Windows;
        return "latin-1";
    }

    // Returns null if a compressed file is damaged. The database reports that error later.
    private static T? Read<T>(string path, Func<Stream, T?> read)
        where T : class
    {
        try
        {
            using var file = OpenDecompressed(path);
            return read(file);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private static Stream OpenDecompressed(string path) => path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)
        ? new GZipStream(File.OpenRead(path), CompressionMode.Decompress)
        : File.OpenRead(path);

    // One further byte shows whether the file goes on.
    private static (string Text, bool IsCut) ReadStart(string path, int max)
    {
        var bytes = Read(path, file => ReadFirstBytes(file, max + 1)) ?? [];
        return (Decode(bytes.AsSpan(0, Math.Min(max, bytes.Length))), bytes.Length > max);
    }

    private static byte[] ReadFirstBytes(Stream file, int max)
    {
        var bytes = new byte[max];
        return bytes[..file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false)];
    }

    // A compressed stream cannot seek, so read it to the end and keep the last two chunks.
    private static string ReadEnd(string path) => Decode(Read<byte[]>(path, file =>
    {
        if (file.CanSeek)
            file.Position = Math.Max(0, file.Length - ChunkBytes);
        var before = new byte[ChunkBytes];
        var last = new byte[ChunkBytes];
        var beforeCount = 0;
        var lastCount = 0;
        do
        {
            (before, last, beforeCount) = (last, before, lastCount);
            lastCount = file.ReadAtLeast(last, last.Length, throwOnEndOfStream: false);
        }
        while (lastCount == last.Length);
        return [.. before.AsSpan(0, beforeCount), .. last.AsSpan(0, lastCount)];
    }) ?? []);

    private static string Decode(ReadOnlySpan<byte> bytes)
    {
        // In UTF-16, every other byte of ASCII text is 0. A chunk can begin or end inside a character.
        var text = Encoding.UTF8.GetString(bytes).Trim(ReplacementCharacter, '\uFEFF');
        return (text.Contains(ReplacementCharacter, StringComparison.Ordinal) ? Encoding.Latin1.GetString(bytes) : text)
            .Replace("\0", "", StringComparison.Ordinal);
    }

    private static ImmutableArray<string> Cells(string line, char delimiter)
    {
        var cells = ImmutableArray.CreateBuilder<string>();
        var start = 0;
        var isQuoted = false;
        for (var i = 0; i <= line.Length; i++)
        {
            if (i < line.Length && line[i] == '"')
                isQuoted = !isQuoted;
            if (i < line.Length && (isQuoted || line[i] != delimiter))
                continue;
            cells.Add(line[start..i].Trim().Trim('"'));
            start = i + 1;
        }
        return cells.ToImmutable();
    }

    private static bool IsNumber(string cell) => !double.IsNaN(Column.ParseNumber(cell));

    private static bool IsInteger(string cell) =>
        Column.ParseNumber(cell) is var number && number == Math.Floor(number);

    private static string GetSubtotalLabel(ImmutableArray<string> cells) =>
        SummaryLabelPattern().Match(cells[0]).Groups["word"].Value;

    private static int CountFilledCells(ImmutableArray<string> cells) => cells.Count(cell => cell.Length > 0);

    // Replaces each run of letters by "a" and each run of digits by "0". P17 and P2041 both become "a0".
    private static string GetShape(string cell) =>
        LetterOrDigitRunPattern().Replace(cell, run => char.IsDigit(run.Value[0]) ? "0" : "a");
}
