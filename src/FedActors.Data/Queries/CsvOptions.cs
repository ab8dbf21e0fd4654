//  Options for read_csv
//      DuckDB guesses the form of CSV files. These options correct its guesses. The query's own options always win.
//  Letters:  a CSV file that is not UTF-8 is read as Latin-1, unless the query names an encoding. Each byte then stays
//            a letter of its own, so that no two names become one. DuckDB cannot read Windows-1252, or files with
//            different encodings at once. It gets copies in UTF-8, in a private folder that lasts as long as the query.

using System.Collections.Immutable;
using System.Text.RegularExpressions;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Data.Queries;

/// <summary>Completes one call of read_csv.</summary>
/// <param name="given">The names of the options that the query gives in this call.</param>
/// <param name="copies">The folder for copies in UTF-8.</param>
/// <param name="notes">Receives what the user should know about the files.</param>
internal sealed partial class CsvOptions(
    PatientSource source, IReadOnlySet<string> given, Lazy<string> copies, ICollection<string> notes)
{
    private const int BufferBytes = 4 << 20, LargeBytes = 2 * BufferBytes;

    private const string StandardQuotes = ", quote = '\"', escape = '\"'";

    // A name in an alias, an exclusion or a text does not use the column.
    [GeneratedRegex("""(?i)\bAS\s+(\w+|"[^"]+")|\bEXCLUDE\s*\([^)]*\)|'[^']*'""")]
    private static partial Regex AliasOrExclusion();

    [GeneratedRegex(@"(?i)(?<!parse_filename\s*\(\s*(\w+\.)?)\bfilename\b(?!\s*=\s*true)")]
    private static partial Regex WholeFileName();

    /// <returns>The files or their copies, and the further options. Each option begins with a comma.</returns>
    /// <exception cref="FaultException">A file has lines that are not patients, or the files do not fit.</exception>
    public (ImmutableArray<string> Paths, string Options) For(ImmutableArray<string> paths)
    {
        // .NET cannot unpack zstd.
        if (paths.Any(path => path.EndsWith(".zst", StringComparison.OrdinalIgnoreCase)))
            return (paths, SampleOf(paths.Length, forms: [null]));
        var (files, encoding) = InOneEncoding([.. paths.Select(path => new CsvFile(path))]);
        CheckLastLines(files);
        NoteHeaders(files);
        NoteComparedMarks(files);
        var (header, quote) = (HeaderOf(files), QuoteOf(files));
        var forms = files.Select(file =>
            Gives("decimal_separator") || file.Scan is { HasLateQuote: true } && quote.Length == 0 && !Gives("quote")
                ? null
                : file.Scan?.Forms);
        return ([.. files.Select(file => file.FullName)], encoding + LineEndOf(files) + header + quote
            + MarkOf(files) + (HaveOtherOrder(files) ? ", union_by_name = true" : "")
            + SampleOf(files.Length, forms));
    }

    private bool Gives(params string[] options) => given.Overlaps(options);

    private void NoteHeaders(ImmutableArray<CsvFile> files)
    {
        if (Gives("skip", "header", "names", "column_names", "columns"))
            return;
        if (files.Where(file => file.HasOnlyHeader).Select(file => file.Name).ToList() is [_, ..] empty)
            notes.Add($"These files have names of columns, but no patients: {HospitalChecks.Some(empty)}. "
                + "If the export failed, repeat it.");
        // Check the first line only if it is the header. A title or a patient may have the same word twice.
        if (files[0] is { BeginsWithPatient: false } first && first.HeaderOptions().Length == 0
            && first.Header.Where(name => name.Length > 0).GroupBy(name => name, StringComparer.OrdinalIgnoreCase)
                .FirstOrDefault(same => same.Count() > 1)?.ToList() is [var one, var other, ..])
            notes.Add(source.MayQuote && !first.Header.Contains($"{other}_1", StringComparer.OrdinalIgnoreCase)
                ? $"{first.Name} has two columns named '{one}'. The query calls the second one '{other}_1'."
                : $"{first.Name} has two columns with the same name. The query adds a number to the second name.");
    }

    // The query's result no longer shows that status = 'dead' has made false of NA.
    private void NoteComparedMarks(ImmutableArray<CsvFile> files)
    {
        if (Gives("nullstr"))
            return;
        var compared = files.SelectMany(file => file.Header).Distinct().Where(name => name.Length > 0
            && Regex.IsMatch(source.Query, $@"(?i)(?<!\w){Regex.Escape(name)}""?(::\w+)?[\s)]*"
                + @"(=|<>|!=|(NOT\s+)?(I?LIKE|IN\s*\())\s*'")).ToHashSet();
        foreach (var marks in files.Where(file => compared.Overlaps(file.Header))
            .SelectMany(file => file.MissingMarks()).Distinct().Where(one => compared.Contains(one.Column)
                && !source.Query.Contains(Sql.Text(one.Cell), StringComparison.Ordinal))
            .GroupBy(one => one.Column, one => Sql.Text(one.Cell)))
            notes.Add($"The query compares '{marks.Key}' with a word. {marks.First()} in this column then counts as "
                + "another word. If it means a missing value, write: "
                + $"read_csv('FILE', nullstr = ['', {string.Join(", ", marks)}]).");
    }

    // Such a line would count as a patient, make words of numbers, or hide all other lines.
    private void CheckLastLines(ImmutableArray<CsvFile> files)
    {
        foreach (var file in files)
        {
            if (file.Footer() is not { } line)
                continue;
            var (name, first, isShort) = (file.Name, line.Cells[0], line.Cells.Length < line.Columns);
            var filter = line.Subtotal.Length > 0 ? $"'{line.Subtotal}"
                : first.Length > 0 ? Sql.Text(first) : "IS NOT NULL";
            if (isShort ? Gives("ignore_errors", "null_padding", "comment")
                : source.Query.Contains(filter, StringComparison.OrdinalIgnoreCase))
                continue;
            // Without a header, the first line is a patient.
            var column = source.MayQuote ? Sql.Name(line.FirstColumn) : "COLUMN";
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                isShort ? $"The last line of {name} has {line.Cells.Length} of {line.Columns} cells, "
                        + "so it is not a whole patient."
                    : line.Subtotal.Length > 0 ? $"{name} has lines with subtotals among the patients."
                    : $"The last line of {name} looks like a total or a remark, not like a patient.",
                source.Where,
                isShort ? "If the export stopped early, repeat it. Else delete this line, or leave out all such lines: "
                        + "read_csv('FILE', delim = ',', header = true, ignore_errors = true)."
                    : line.Subtotal.Length > 0 ? "Delete all such lines, or leave them out in the query: "
                        + $"WHERE ({column} ILIKE '{line.Subtotal}%') IS NOT TRUE."
                    : "Delete this line, or leave it out in the query: WHERE " + column + (first.Length == 0
                        ? " IS NOT NULL."
                        : $" IS DISTINCT FROM {(source.MayQuote ? Sql.Text(first) : "'ITS FIRST WORD'")}.")));
        }
    }

    private string QuoteOf(ImmutableArray<CsvFile> files)
    {
        if (Gives("quote", "escape"))
            return "";
        // The database finds a late quote only by a slow look at all lines. So name the quote if all quotes are
        // well-formed. A query with its own options gets the slow look, because the options may contradict the quote.
        if (given.Count == 0 && files.Any(file => file.Scan is { HasLateQuote: true })
            && files.All(file => file.Scan is { IsRegular: true, HasTextAfterQuote: false }))
            return StandardQuotes;
        var all = files.AsParallel().AsOrdered().Select(file => (file.Name, Lines: file.Lines()!))
            .Where(file => file.Lines is not null).ToList();
        var stray = all.Find(file => file.Lines.StrayQuote > 0);
        var ragged = all.Find(file => file.Lines.Ragged.Line > 0);
        if (stray.Lines is not null)
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                $"In line {stray.Lines.StrayQuote} of {stray.Name}, a cell begins with \" but does not end with one. "
                    + "The cell would swallow the next lines, which look like patients.",
                source.Where, "Remove this quote from the file. If no cell needs quotes, write: read_csv('FILE', "
                    + "quote = ''). If the lines are one note, write: read_csv('FILE', quote = '\"')."));
        if (ragged.Lines is { Ragged: var (line, cells), Columns: var columns } && !Gives("ignore_errors",
            "null_padding", "strict_mode", "store_rejects", "comment", "skip", "delim", "delimiter", "sep"))
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                $"Line {line} of {ragged.Name} has {cells} cell{(cells == 1 ? "" : "s")}, "
                    + $"but the other lines have {columns}.",
                source.Where,
                "Correct this line. A text with a comma needs double quotes. To leave out all such lines, write: "
                    + "read_csv('FILE', delim = ',', header = true, ignore_errors = true)."));
        return !all.Exists(file => file.Lines.HasLooseApostrophes) ? ""
            : all.Exists(file => file.Lines.HasBackslashQuote) ? ", quote = '\"'"
            : StandardQuotes;
    }

    private string HeaderOf(ImmutableArray<CsvFile> files)
    {
        if (Gives("skip", "header", "names", "column_names", "columns", "delim", "delimiter", "sep"))
            return "";
        if (files.Length > 1 && files.FirstOrDefault(file => file.BeginsWithPatient) is { } bare
            && files.Any(file => !file.BeginsWithPatient))
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                $"{bare.Name} has no line with the names of the columns, but other files have one.", source.Where,
                "Copy this line from another file."));
        var byOptions = files.ToLookup(file => file.HeaderOptions());
        return byOptions.Count == 1 ? byOptions.First().Key : throw new FaultException(new Fault(
            FaultNumber.QueryFailed,
            $"{byOptions.First(one => one.Key.Length > 0).First().Name} has its names of columns at another place "
            + "than other files.",
            source.Where,
            "Remove titles above the names of the columns, and let R write its files with row.names = FALSE."));
    }

    private string MarkOf(ImmutableArray<CsvFile> files)
    {
        // The database tries every usual mark and quote on 20,000 lines, and its threads wait for each other's large
        // buffers. Options avoid both. Small files gain little, and the options would clutter their error messages.
        var needsSpeed = given.Count == 0 && files.Sum(file => new FileInfo(file.FullName).Length) > LargeBytes
            && files.All(file => file.Scan is { HasQuotes: false });
        if (needsSpeed && files.Select(file => file.CertainMark).Distinct().ToList() is [{ } certain])
            return $", delim = '{certain}', quote = '', escape = '', buffer_size = {BufferBytes}";
        // The database prefers the mark that gives the most columns, even if that mark is a decimal comma.
        return !Gives("delim", "delimiter", "sep", "auto_detect")
            && files.Select(file => file.MarkAmongCommas).FirstOrDefault(one => one is not null) is { } mark
            && files.All(file => file.UsualForm.Mark == mark)
            ? $", delim = '{mark}'"
            : "";
    }

    private string LineEndOf(ImmutableArray<CsvFile> files)
    {
        if (Gives("new_line"))
            return "";
        var ends = files.Select(file => file.LineEnd()).Distinct().ToList();
        return ends.Exists(one => one.IsMixed) && ends.DistinctBy(one => one.End).Count() == 1
            ? ", new_line = '" + ends[0].End.Replace("\r", @"\r", StringComparison.Ordinal)
                .Replace("\n", @"\n", StringComparison.Ordinal) + "'"
            : "";
    }

    // The database takes the types of columns from the first lines of the first files, unless it is told otherwise.
    private string SampleOf(int files, IEnumerable<string?> forms) =>
        (Gives("sample_size") || forms.Distinct().ToList() is [not null] ? "" : ", sample_size = -1")
        + (files == 1 || Gives("files_to_sniff") ? "" : ", files_to_sniff = -1");

    // The files or their copies, and the option of read_csv for their encoding.
    private (ImmutableArray<CsvFile> Files, string Option) InOneEncoding(ImmutableArray<CsvFile> files)
    {
        if (Gives("encoding"))
            return (files, "");
        if (files.FirstOrDefault(file => file.IsUnmarkedUtf16()) is { } unmarked)
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                $"{unmarked.Name} seems to be in UTF-16, but has no byte order mark.", source.Where,
                "Save the file in UTF-8."));
        var encodings = files.Select(file => file.EncodingName()).ToList();
        if (encodings.IndexOf(CsvFile.Mixed) is >= 0 and var mixed)
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                $"{files[mixed].Name} has lines in UTF-8 and lines in Latin-1, so the same word would "
                    + "have two forms.",
                source.Where, "Export the file again. If it was joined from several files, save each in UTF-8 first."));
        if (files.Where((file, k) => encodings[k] is "latin-1" or CsvFile.Windows && file.SuggestsOtherAlphabet)
            .FirstOrDefault() is { } foreign)
            notes.Add($"{foreign.Name} is not in UTF-8, so it is read with Western European letters. Its words seem to "
                + "be in another alphabet, and would differ from those of other hospitals. Save the file in UTF-8.");
        if (encodings.Except([CsvFile.Plain]).ToList() is ["latin-1"])
            return (files, ", encoding = 'latin-1'");
        if (encodings.TrueForAll(encoding => encoding == "utf-16"))
            return (files, ", encoding = 'utf-16'");
        // The folder of a copy has a new name each time. It must not become a part of a patient's id.
        if (encodings.FindIndex(encoding => encoding is not (CsvFile.Plain or "utf-8")) is >= 0 and var copied
            && WholeFileName().IsMatch(AliasOrExclusion().Replace(source.Query, "")))
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                $"{files[copied].Name} is in {encodings[copied]}, so the query reads a temporary copy. "
                    + "The column filename would name this copy.",
                source.Where, "Write parse_filename(filename) instead of filename, or save the file in UTF-8."));
        return ([.. files.Zip(encodings, (file, encoding) =>
            encoding is CsvFile.Plain or "utf-8" ? file : file.CopyAsUtf8(copies.Value))], "");
    }

    // Whether the files have the first one's columns in other orders or spellings, with other marks between them, or
    // more columns. Without the option for such files, the database would take the types of the columns by their
    // places, and drop further columns.
    private bool HaveOtherOrder(ImmutableArray<CsvFile> files)
    {
        if (files.Length < 2 || Gives("union_by_name"))
            return false;
        var headers =
            files.DistinctBy(file => string.Join(file.Mark, file.Header)).Select(file => file.Header).ToList();
        return headers.Count > 1 && headers.TrueForAll(header =>
            !headers[0].Select(Lower).Except(header.Select(Lower)).Any());

        static string Lower(string name) => name.ToLowerInvariant();
    }
}
