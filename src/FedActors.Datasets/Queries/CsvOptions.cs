//  Options for read_csv
//      A CSV file is read strictly, in the dialect that the query declares. DuckDB gets the whole dialect, because its
//      own guesses lose lines without an error. A file that does not fit is refused with the option that declares it.
//  Types:    they hold for all lines of all files. See CsvScan.

using System.Collections.Immutable;
using System.Text.RegularExpressions;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Validates the files of one read_csv call, and builds the options that the query does not declare
/// itself.</summary>
/// <param name="notes">Receives what the user should know about the files.</param>
internal sealed class CsvOptions(PatientSource source, CsvDialect dialect, ICollection<string> notes)
{
    private const int BufferBytes = 4 << 20, LargeInputBytes = 2 * BufferBytes;

    /// <returns>The further options. Each option begins with a comma.</returns>
    /// <exception cref="FaultException">FA-2050: a file does not fit the dialect, or ends with a total.</exception>
    public string BuildOptions(ImmutableArray<string> paths)
    {
        var options = paths.Length > 1 ? FormatUnlessDeclared("files_to_sniff", "-1") : "";
        // .NET cannot unpack zstd.
        if (paths.Any(path => path.EndsWith(".zst", StringComparison.OrdinalIgnoreCase)))
            return options + FormatUnlessDeclared("sample_size", "-1");
        ImmutableArray<CsvFile> files = [.. paths.Select(path => new CsvFile(path, dialect))];
        ThrowOnFirstMismatch(files.Select(FindEncodingMismatch));
        CheckFooters(files);
        ThrowOnFirstMismatch(files.AsParallel().AsOrdered().Select(file => file.FindMismatch()));
        CheckHeaders(files);
        NoteHeaders(files);
        NoteComparedMissingMarkers(files);

        options += FormatUnlessDeclared("quote", Sql.Text(dialect.Quote))
            + FormatUnlessDeclared("escape", Sql.Text(dialect.Escape));
        options += FormatUnlessDeclared("comment", "''") + FormatUnlessDeclared("skip", "0");
        if (!IsDeclared("delimiter", "sep") && files.Select(file => file.Mark).Distinct().ToList() is [var delimiter])
            options += FormatUnlessDeclared("delim", $"'{delimiter}'");
        if (NeedUnionByName(files))
            options += ", union_by_name = true";
        if (IsDeclared("decimal_separator")
            || files.Select(file => file.Scan?.FormatSignature).Distinct().ToList() is not [not null])
            options += FormatUnlessDeclared("sample_size", "-1");
        // The database's threads wait for each other's large buffers.
        if (!IsDeclared("max_line_size", "maximum_line_size")
            && paths.Sum(path => new FileInfo(path).Length) > LargeInputBytes)
            options += FormatUnlessDeclared("buffer_size", $"{BufferBytes}");
        return options;
    }

    private bool IsDeclared(params string[] options) => dialect.Gives(options);

    // The query's own options always win.
    private string FormatUnlessDeclared(string option, string value) =>
        IsDeclared(option) ? "" : $", {option} = {value}";

    private void ThrowOnFirstMismatch(IEnumerable<CsvMismatch?> findings)
    {
        if (findings.FirstOrDefault(detected => detected is not null) is { } first)
            throw new FaultException(new Fault(DataFaults.QueryFailed, first.What, source.Where, first.Fix));
    }

    private CsvMismatch? FindEncodingMismatch(CsvFile file)
    {
        const string Save = "Save the file in UTF-8.";
        if (file.IsUnmarkedUtf16())
            return new($"{file.Name} seems to be in UTF-16, but has no byte order mark.", Save);
        var detected = file.DetectEncoding();
        if (detected == dialect.Encoding || (detected == CsvFile.AsciiEncoding && dialect.Encoding != "utf-16"))
            return null;
        return detected switch
        {
            CsvFile.Mixed => new(
                $"{file.Name} has lines in UTF-8 and lines in Latin-1, so the same word would be read in two ways.",
                "Export the file again. If it was joined from several files, save each in UTF-8 first."),
            CsvFile.Windows => new($"{file.Name} is not in UTF-8; it is probably in Windows-1252.", Save),
            _ when IsDeclared("encoding") =>
                new($"{file.Name} is in {detected}, but the query declares {dialect.Encoding}.",
                "Give each encoding its own read_csv, and join them with UNION ALL BY NAME."),
            "utf-16" => new($"{file.Name} is in UTF-16 rather than UTF-8.",
                $"{Save} Alternatively, write: read_csv('FILE', encoding = 'utf-16')."),
            _ => new($"{file.Name} is not in UTF-8.",
                $"{Save} If it has only Western European letters, you can instead write: read_csv('FILE', encoding = "
                    + "'latin-1')."),
        };
    }

    private void CheckHeaders(ImmutableArray<CsvFile> files)
    {
        if (dialect.DeclaresHeader)
            return;
        // R and pandas give the first column no name.
        ThrowOnFirstMismatch(files.Where(file => file.Header.Skip(1).Contains("")).Select(file => new CsvMismatch(
            $"The first line of {file.Name} does not name every column.",
            "Describe this line in read_csv('FILE', ...). If it is a title above the table: skip = LINES. If it is a "
                + "patient: header = false. If it is the header: header = true.")));
        if (files.Any(file => !file.BeginsWithPatient))
            ThrowOnFirstMismatch(files.Where(file => file.BeginsWithPatient).Select(file => new CsvMismatch(
                $"{file.Name} has no header line, but other files have one.",
                "Copy the header line from another file.")));
    }

    private void NoteHeaders(ImmutableArray<CsvFile> files)
    {
        if (IsDeclared("skip", "header", "names", "column_names", "columns"))
            return;
        if (files.Where(file => file.HasOnlyHeader).Select(file => file.Name).ToList() is [_, ..] emptyFiles)
            notes.Add($"These files have a header but no patients: {TruncatedList.Of(emptyFiles)}. "
                + "If the export failed, repeat it.");
        // Check the first line only if it is the header. A title or a patient may have the same word twice.
        if (files[0] is { BeginsWithPatient: false } first
            && first.Header.Where(name => name.Length > 0).GroupBy(name => name, StringComparer.OrdinalIgnoreCase)
                .FirstOrDefault(same => same.Count() > 1)?.ToList() is [var one, var other, ..])
            notes.Add(source.MayQuote && !first.Header.Contains($"{other}_1", StringComparer.OrdinalIgnoreCase)
                ? $"{first.Name} has two columns named '{one}'. The query calls the second one '{other}_1'."
                : $"{first.Name} has two columns with the same name. The query adds a number to the second name.");
    }

    // Warns if the query compares a column that has missing-value markers with a string. For example, status = 'dead'
    // turns NA into false, and the result no longer shows that the value was missing.
    private void NoteComparedMissingMarkers(ImmutableArray<CsvFile> files)
    {
        if (IsDeclared("nullstr"))
            return;
        var comparedColumns = files.SelectMany(file => file.Header).Distinct()
            .Where(name => name.Length > 0 && IsComparedWithString(name)).ToHashSet();
        var markersByColumn = files.Where(file => comparedColumns.Overlaps(file.Header))
            .SelectMany(file => file.FindMissingMarkers()).Distinct()
            .Where(item => comparedColumns.Contains(item.Column))
            .Where(item => !source.Query.Contains(Sql.Text(item.Cell), StringComparison.Ordinal))
            .GroupBy(item => item.Column, item => Sql.Text(item.Cell));
        foreach (var markers in markersByColumn)
            notes.Add(
                $"The query compares '{markers.Key}' with a word, so {markers.First()} in this column counts as "
                + "another word. If it means a missing value, write: "
                + $"read_csv('FILE', nullstr = ['', {string.Join(", ", markers)}]).");
    }

    // For the column status, the pattern matches: status = 'dead', "status"::text <> 'x', status NOT IN ('a').
    private bool IsComparedWithString(string column) => Regex.IsMatch(source.Query,
        $@"(?i)(?<!\w){Regex.Escape(column)}""?(::\w+)?[\s)]*" + @"(=|<>|!=|(NOT\s+)?(I?LIKE|IN\s*\())\s*'",
            RegexOptions.CultureInvariant);

    // Rejects totals and remarks at the end of a file. Such a line would count as a patient, turn numeric columns into
    // text, or hide all other lines.
    private void CheckFooters(ImmutableArray<CsvFile> files)
    {
        foreach (var file in files)
        {
            if (file.FindFooter() is not { } line)
                continue;
            var name = file.Name;
            var first = line.Cells[0];
            var isShort = line.Cells.Length < line.Columns;
            var filter = first.Length > 0 ? Sql.Text(first) : "IS NOT NULL";
            if (line.Subtotal.Length > 0)
                filter = $"'{line.Subtotal}";
            var isHandledByQuery = isShort
                ? IsDeclared("ignore_errors", "null_padding", "comment")
                : source.Query.Contains(filter, StringComparison.OrdinalIgnoreCase);
            if (isHandledByQuery)
                continue;
            // Without a header, the first line is a patient.
            var column = source.MayQuote ? Sql.Name(line.FirstColumn) : "COLUMN";
            if (isShort)
                throw CreateFault($"The last line of {name} has {line.Cells.Length} of {line.Columns} cells, "
                        + "so it is not a complete record.",
                    "If the export stopped early, repeat it. Otherwise, delete this line, or leave out all such lines: "
                        + "read_csv('FILE', delim = ',', header = true, ignore_errors = true).");
            if (line.Subtotal.Length > 0)
                throw CreateFault($"{name} has lines with subtotals among the patients.",
                    "Delete all such lines, or leave them out in the query: "
                        + $"WHERE ({column} ILIKE '{line.Subtotal}%') IS NOT TRUE.");
            var firstCellLiteral = source.MayQuote ? Sql.Text(first) : "'ITS FIRST WORD'";
            var condition = first.Length == 0 ? "IS NOT NULL" : $"IS DISTINCT FROM {firstCellLiteral}";
            throw CreateFault($"The last line of {name} looks like a total or a remark rather than a patient.",
                $"Delete this line, or leave it out in the query: WHERE {column} {condition}.");

            FaultException CreateFault(string what, string fix) =>
                new(new Fault(DataFaults.QueryFailed, what, source.Where, fix));
        }
    }

    // Whether all files have the first file's columns, but differ in order, case or delimiter, or have extra columns.
    // Without union_by_name, DuckDB would match column types by position and drop the extra columns.
    private bool NeedUnionByName(ImmutableArray<CsvFile> files)
    {
        if (files.Length < 2 || IsDeclared("union_by_name"))
            return false;
        var headers =
            files.DistinctBy(file => string.Join(file.Mark, file.Header)).Select(file => file.Header).ToList();
        return headers.Count > 1 && headers.TrueForAll(header =>
            !headers[0].Select(Lower).Except(header.Select(Lower)).Any());

        static string Lower(string name) => name.ToLowerInvariant();
    }
}
