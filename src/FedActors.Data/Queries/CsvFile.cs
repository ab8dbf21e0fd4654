//  A CSV file, before the database reads it
//      The database guesses the form of a CSV file from its lines. The first and the last lines tell where this guess
//      fails.
//  Letters:    plain letters are the same in UTF-8 and in Latin-1. All others need the name of the encoding.
//  Line ends:  a name of a column can contain a line end of another kind than the lines.
//  Header:     spreadsheets write titles and groups of columns above it. R leaves out the name of the first column.
//  Last line:  a total or a remark is not a patient.

using System.Collections.Immutable;
using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using FedActors.Analyses.Tables;

namespace FedActors.Data.Queries;

/// <summary>What the first and the last lines of a CSV file say about it.</summary>
internal sealed partial class CsvFile(string path)
{
    /// <summary>The encoding of a file whose letters have the same bytes in UTF-8 and in Latin-1.</summary>
    public const string Plain = "ascii";

    /// <summary>Some lines are in UTF-8 and others in Latin-1.</summary>
    public const string Mixed = "mixed";

    /// <summary>Latin-1 with dashes, curly quotes or the euro sign. The database cannot read it.</summary>
    public const string Windows = "windows-1252";

    private const string Marks = ",;\t|";

    private const int PartBytes = 1 << 16, MarkBytes = 1 << 21;

    // Stands for bytes that are not UTF-8.
    private const char Strange = '\uFFFD';

    // With fewer lines, nothing about the last one is unusual.
    private const int EnoughLines = 5;

    private const int LinesWithHeader = 20;

    // A total can name its group: Subtotal ward 3.
    [GeneratedRegex(@"^((?<word>(sub|grand)[ -]?total)\b.*|(total|totals|sum|mean|average|median|"
        + @"summe|gesamt|mittelwert|somme|moyenne|totale|totaal|suma)\s*:?)$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Summary();

    [GeneratedRegex(@"\p{L}+|\d+")]
    private static partial Regex Runs();

    [GeneratedRegex(@"\b0(x[0-9a-f]+|b[01]+)\b", RegexOptions.IgnoreCase)]
    private static partial Regex Hexadecimal();

    // Read as Latin-1, Cyrillic and Greek words have only accented letters, and Polish words have signs inside.
    [GeneratedRegex(@"[À-ÿ]{4}|\b[À-ÿ]{3}\b|\p{L}[³¹¿]\p{L}")]
    private static partial Regex OtherAlphabet();

    /// <summary>A line near the end that is not a patient.</summary>
    /// <param name="Cells">Without quotes.</param>
    /// <param name="Columns">How many cells the other lines have.</param>
    /// <param name="FirstColumn">The name in the header.</param>
    /// <param name="Subtotal">How the first cell begins if the file has such a line for each group. Else empty.</param>
    public sealed record NoPatient(ImmutableArray<string> Cells, int Columns, string FirstColumn, string Subtotal);

    private readonly Lazy<(string Text, bool IsCut)> _firstPart = new(() => FirstPart(path, PartBytes));

    private (bool IsDone, CsvScan? Result) _scan;

    public string FullName => path;

    /// <summary>Without its folder.</summary>
    public string Name => Path.GetFileName(path);

    /// <summary>The cells of the first line. Empty if the file cannot be unpacked.</summary>
    public ImmutableArray<string> Header
    {
        get
        {
            var line = FirstText.Split('\n')[0].TrimEnd('\r');
            return Cells(line, MarkOf(line));
        }
    }

    /// <summary>Whether a cell of the header is a number, so that the first line is probably a patient.</summary>
    public bool BeginsWithPatient => Header.Any(IsNumber);

    /// <summary>Whether the file has no line after the names of the columns.</summary>
    public bool HasOnlyHeader => Header.Length > 1 && !BeginsWithPatient && FirstText.Length < PartBytes / 2
        && !FirstText.AsSpan().Trim().ContainsAny('\r', '\n');

    /// <summary>The marks for missing values in the first megabytes, such as NA, with their columns.</summary>
    public IEnumerable<(string Column, string Cell)> MissingMarks() =>
        CellsIn(FirstPart(path, MarkBytes), ColumnChecks.IsMissingMark);

    /// <summary>The columns with codes such as 0x1F in the first lines. The database would read them as numbers.
    /// </summary>
    public IEnumerable<string> HexadecimalColumns() => Hexadecimal().IsMatch(FirstText)
        ? CellsIn(_firstPart.Value, Hexadecimal().IsMatch).Select(one => one.Column)
        : [];

    // If the part is cut, its last line can be incomplete.
    private IEnumerable<(string Column, string Cell)> CellsIn(
        (string Text, bool IsCut) part, Func<string, bool> isWanted)
    {
        var (header, mark) = (Header, Mark);
        return part.Text.Split('\n').Skip(1).SkipLast(part.IsCut ? 1 : 0).Select(line => Cells(line, mark))
            .Where(cells => cells.Length == header.Length)
            .SelectMany(cells => header.Zip(cells).Where(one => isWanted(one.Second))).Distinct();
    }

    /// <summary>Whether the first lines make no sense in Western European letters.</summary>
    public bool SuggestsOtherAlphabet => OtherAlphabet().IsMatch(FirstText);

    /// <summary>
    /// The options of read_csv for a header that the database does not find. Empty if it finds the header.
    /// </summary>
    public string HeaderOptions()
    {
        // A blank line counts as one.
        var lines = FirstText.Split('\n').Select(line => line.TrimEnd('\r')).SkipLast(1)
            .Take(LinesWithHeader).ToList();
        if (lines.Count <= EnoughLines)
            return "";
        var mark = MarkOf(lines[^1]) is var usual && lines[^1].Contains(usual, StringComparison.Ordinal) ? usual : ' ';
        var cells = lines.ConvertAll(line => Cells(line, mark));
        var columns = cells[^1].Length;
        if (columns < 3)
            return "";
        // A title, or names of groups of columns: cells are empty. The line after the header has numbers.
        var skipped = cells.FindIndex(line => line.Length == columns && !line.Contains("") && !line.Any(IsNumber));
        if (skipped > 0 && cells[0].Length == columns && cells.Skip(skipped + 1).FirstOrDefault([]).Any(IsNumber)
            && cells.Take(skipped).All(line => line.Length == 1 || line.Skip(1).Contains("")))
            return $", skip = {skipped}, header = true";
        // A line that ends with the mark has one more cell, which is empty.
        return cells[0].Length == columns - 1 && !cells[0].Any(IsNumber) && !cells[0].Contains("")
            && cells.Skip(1).All(line => line.Length == columns && line[^1].Length > 0)
            ? $"{(mark == ' ' ? ", delim = ' '" : "")}, skip = 1, header = false, "
                + $"names = [{string.Join(", ", cells[0].Prepend("row").Select(Sql.Text))}]"
            : "";
    }

    /// <summary>How the lines end, and whether the header contains line ends of another kind, in quotes.</summary>
    public (string End, bool IsMixed) LineEnd()
    {
        var (text, isQuoted, inside) = (FirstText, false, "");
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] == '"')
                isQuoted = !isQuoted;
            if (text[i] is not ('\r' or '\n'))
                continue;
            var end = text.AsSpan(i).StartsWith("\r\n") ? "\r\n" : text[i].ToString();
            if (!isQuoted)
                return (end, inside.Length > 0 && inside != end);
            (inside, i) = (end, i + end.Length - 1);
        }
        return ("", false);
    }

    /// <summary>
    /// The last line, if it is a total, a remark or half a line, or a subtotal above it. Null if all can be patients.
    /// </summary>
    public NoPatient? Footer()
    {
        // The first line is the header or a part of a line. A cell with several lines has a quote in its last one.
        var lines = LastPart(path).Split('\n').Skip(1).Select(line => line.TrimEnd('\r'))
            .Where(line => line.Length > 0 && line.Count(letter => letter == '"') % 2 == 0).ToList();
        if (lines.Count <= EnoughLines || lines[^1].StartsWith('#'))
            return null;
        var mark = MarkOf(lines[0]);
        var (last, above) = (Cells(lines[^1], mark), lines.SkipLast(1).Select(line => Cells(line, mark)).ToList());
        // Each group of patients can end with a line of its own.
        last = above.Append(last).FirstOrDefault(line => SubtotalIn(line).Length > 0, last);
        var columns = above.CountBy(line => line.Length).MaxBy(one => one.Value).Key;
        var others = above.FindAll(line => line.Length == columns);
        if (columns < 2 || others.Count < EnoughLines)
            return null;
        var isSummary = SubtotalIn(last).Length > 0
            || Summary().IsMatch(last[0]) && !others.Exists(line => line[0] == last[0]);
        var isUnusual = 20 * others.Count(line => Form(line[0]) == Form(last[0])) <= others.Count && Filled(last) > 0
            && (2 * Filled(last) <= others.Min(Filled) || last.All(cell => cell == last[0])
                || Enumerable.Range(1, last.Length - 1)
                    .Any(k => IsNumber(last[k]) && !IsWhole(last[k]) && others.TrueForAll(line => IsWhole(line[k]))));
        return last.Length < columns || isSummary || isUnusual
            ? new NoPatient(last, columns, Header is [var first, ..] ? first : "", SubtotalIn(last))
            : null;
    }

    /// <summary>The name of the encoding for the database, or <see cref="Plain"/>.</summary>
    public string EncodingName()
    {
        try
        {
            if (Scan is { IsAscii: true })
                return Plain;
            // The reader recognises UTF-16 by the first bytes.
            using var text = new StreamReader(Unpack(path), new UTF8Encoding(false, throwOnInvalidBytes: true));
            var (letters, isPlain) = (new char[PartBytes], true);
            while (text.Read(letters) is > 0 and var read)
                isPlain &= Ascii.IsValid(letters.AsSpan(0, read));
            return text.CurrentEncoding is UnicodeEncoding ? "utf-16" : isPlain ? Plain : "utf-8";
        }
        catch (DecoderFallbackException)
        {
            return OneByteEncoding(path);
        }
        catch (InvalidDataException)
        {
            return Plain;                                                       // not packed: the database says so
        }
    }

    /// <summary>Whether one of the first two bytes is 0, as for a plain letter in UTF-16.</summary>
    public bool IsUnmarkedUtf16()
    {
        using var file = File.OpenRead(path);
        return file.ReadByte() == 0 != (file.ReadByte() == 0);
    }

    /// <summary>Copies a file that is in UTF-16, Latin-1 or Windows-1252 into a folder, in UTF-8.</summary>
    /// <returns>The copy. Its path ends with the file's whole path, because queries take names from paths.</returns>
    public CsvFile CopyAsUtf8(string folder)
    {
        var copy = Path.Combine(folder, Path.GetRelativePath(Path.GetPathRoot(path)!, path));
        Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
        using var from = new StreamReader(Unpack(path), CodePagesEncodingProvider.Instance.GetEncoding(Windows)!);
        using var to = new StreamWriter(from.BaseStream is GZipStream
            ? new GZipStream(File.Create(copy), CompressionLevel.Fastest)
            : File.Create(copy));
        for (var letters = new char[PartBytes]; from.Read(letters) is > 0 and var read;)
            to.Write(letters, 0, read);
        return new CsvFile(copy);
    }

    /// <summary>The result of <see cref="CsvScan.Of"/>. The first use reads the whole file.</summary>
    public CsvScan? Scan => _scan.IsDone ? _scan.Result
        : (_scan = (true, Read(path, file => CsvScan.Of(file, (byte)UsualForm.Mark)))).Result;

    /// <summary>Checks all lines. Null if the lines are regular, or if the file has one column, has spaces between its
    /// cells, or is damaged.</summary>
    public CsvLines? Lines()
    {
        if (Scan is { IsRegular: true } || UsualForm is not (not ' ' and var mark, > 1 and var cells))
            return null;
        var lines = Check(hasEscapes: false);
        // \" is a quote inside a cell, or the end of a cell such as "C:\". Try both readings, and keep the one
        // whose first fault comes later.
        return lines is { HasBackslashQuote: true } && Check(hasEscapes: true) is { } escaped
            && escaped.FirstFault >= lines.FirstFault ? escaped : lines;

        CsvLines? Check(bool hasEscapes) => Read(path, file =>
            CsvLines.Of(new StreamReader(file, Encoding.Latin1, true, PartBytes), mark, cells, hasEscapes));
    }

    /// <summary>The mark that has the same count in the most lines. Titles have no marks, and patients can have decimal
    /// commas, so only the true mark does this.</summary>
    public (char Mark, int Cells) UsualForm => "\t;|, "
        .SelectMany(mark => FirstLines.Select(line => (Mark: mark, Cells: Cells(line, mark).Length)))
        .Where(form => form.Cells > 1).DefaultIfEmpty((Mark: '\t', Cells: 1))
        .CountBy(form => form).MaxBy(same => same.Value).Key;

    /// <summary>The character between the cells of the first line.</summary>
    public char Mark => MarkOf(FirstText.Split('\n')[0]);

    /// <summary>The character between the cells, if the first line has no other mark, and all lines have the same
    /// number of cells. Else null.</summary>
    public char? CertainMark => Scan is { IsRegular: true }
        && Marks.Where(FirstText.Split('\n')[0].Contains).ToList() is [var mark] && mark == UsualForm.Mark
        ? mark
        : null;

    /// <summary>The character between the cells, if commas would divide some lines into at least as many cells, as
    /// in 1,5;2,5. Null if there are no such lines, or if the commas are just as regular.</summary>
    public char? MarkAmongCommas => UsualForm is (not (',' or ' ') and var mark, > 1 and var cells)
        && FirstLines.Where(line => line.Trim().Length > 0).Select(line => Cells(line, ',').Length).Distinct().ToList()
            is [_, _, ..] counts && counts.Max() >= cells
        ? mark
        : null;

    private string FirstText => _firstPart.Value.Text;

    private IEnumerable<string> FirstLines => FirstText.Split('\n', LinesWithHeader + 1).Take(LinesWithHeader);

    // The two bytes of ä in UTF-8 are Ã¤ in Latin-1, which no word contains.
    private static string OneByteEncoding(string path)
    {
        using var text = new StreamReader(Unpack(path), Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
        var (hasWindowsLetters, moreInUtf8) = (false, 0);
        while (text.ReadLine() is { } line)
        {
            if (!Ascii.IsValid(line))
                moreInUtf8 += System.Text.Unicode.Utf8.IsValid(Encoding.Latin1.GetBytes(line)) ? 1 : -1;
            hasWindowsLetters |= line.AsSpan().ContainsAnyInRange('\u0080', '\u009F');
            for (var at = line.IndexOf('\u00C3'); at >= 0; at = line.IndexOf('\u00C3', at + 1))
            {
                if (at + 1 < line.Length && line[at + 1] is >= '\u0080' and <= '\u00BF')
                    return Mixed;
            }
        }
        return moreInUtf8 >= 0 ? Mixed : hasWindowsLetters ? Windows : "latin-1";
    }

    // Null if a packed file is damaged. The database reports this.
    private static T? Read<T>(string path, Func<Stream, T?> read)
        where T : class
    {
        try
        {
            using var file = Unpack(path);
            return read(file);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private static Stream Unpack(string path) => path.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)
        ? new GZipStream(File.OpenRead(path), CompressionMode.Decompress)
        : File.OpenRead(path);

    // One further byte shows whether the file goes on.
    private static (string Text, bool IsCut) FirstPart(string path, int most)
    {
        var bytes = Read(path, file => FirstBytes(file, most + 1)) ?? [];
        return (Text(bytes.AsSpan(0, Math.Min(most, bytes.Length))), bytes.Length > most);
    }

    private static byte[] FirstBytes(Stream file, int most)
    {
        var bytes = new byte[most];
        return bytes[..file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false)];
    }

    // A packed file has no end to jump to.
    private static string LastPart(string path) => Text(Read<byte[]>(path, file =>
    {
        if (file.CanSeek)
            file.Position = Math.Max(0, file.Length - PartBytes);
        var (before, last, beforeCount, lastCount) = (new byte[PartBytes], new byte[PartBytes], 0, 0);
        do
        {
            (before, last, beforeCount) = (last, before, lastCount);
            lastCount = file.ReadAtLeast(last, last.Length, throwOnEndOfStream: false);
        }
        while (lastCount == last.Length);
        return [.. before.AsSpan(0, beforeCount), .. last.AsSpan(0, lastCount)];
    }) ?? []);

    private static string Text(ReadOnlySpan<byte> bytes)
    {
        // In UTF-16, each second byte of a plain letter is 0. A part can begin or end inside a letter.
        var text = Encoding.UTF8.GetString(bytes).Trim(Strange, '\uFEFF');
        return (text.Contains(Strange, StringComparison.Ordinal) ? Encoding.Latin1.GetString(bytes) : text)
            .Replace("\0", "", StringComparison.Ordinal);
    }

    private char MarkOf(string line) => MarkAmongCommas ?? Marks.MaxBy(mark => line.Count(letter => letter == mark));

    private static ImmutableArray<string> Cells(string line, char mark)
    {
        var (cells, start, isQuoted) = (ImmutableArray.CreateBuilder<string>(), 0, false);
        for (var i = 0; i <= line.Length; i++)
        {
            if (i < line.Length && line[i] == '"')
                isQuoted = !isQuoted;
            if (i < line.Length && (isQuoted || line[i] != mark))
                continue;
            cells.Add(line[start..i].Trim().Trim('"'));
            start = i + 1;
        }
        return cells.ToImmutable();
    }

    internal static bool IsNumber(string cell) => !double.IsNaN(Column.NumberOf(cell));

    private static bool IsWhole(string cell) => Column.NumberOf(cell) is var number && number == Math.Floor(number);

    private static string SubtotalIn(ImmutableArray<string> cells) => Summary().Match(cells[0]).Groups["word"].Value;

    private static int Filled(ImmutableArray<string> cells) => cells.Count(cell => cell.Length > 0);

    // P17 and P2041 have the same form, Total has another one.
    internal static string Form(string cell) => Runs().Replace(cell, run => char.IsDigit(run.Value[0]) ? "0" : "a");
}
