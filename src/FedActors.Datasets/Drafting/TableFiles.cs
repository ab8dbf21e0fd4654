using System.Text.RegularExpressions;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>Builds the SQL that reads a user's local files.</summary>
public static partial class TableFiles
{
    /// <summary>The tables in a folder, or the file itself. Hidden files, documents, scripts and the results of runs
    /// are not tables.</summary>
    public static string[] List(string name)
    {
        if (!Directory.Exists(name))
            return [name];
        var recursive = new EnumerationOptions { RecurseSubdirectories = true, IgnoreInaccessible = false };
        var allFiles = Directory.GetFiles(name, "*", recursive);
        var resultFolders = allFiles.Where(file => Path.GetFileName(file) == "rounds.jsonl")
            .Select(file => Path.GetDirectoryName(file)!).Where(folder => Path.GetRelativePath(name, folder) != ".")
            .Select(folder => folder + Path.DirectorySeparatorChar).ToList();
        var files = allFiles.Where(file => !NonTableFilePattern().IsMatch(Path.GetFileName(file)))
            .Where(file => !resultFolders.Exists(folder => file.StartsWith(folder, StringComparison.Ordinal)))
            .Order(StringComparer.Ordinal).ToLookup(PatientSqlQuery.IsCsv);
        // A file with an unknown extension counts as CSV, unless it lies beside JSON or Parquet files. There it is
        // probably a README.
        var isCsv = !files.Contains(false) || files[true].Any(HasCsvExtension);
        return files.Contains(isCsv) ? [.. files[isCsv]] : [name];
    }

    /// <summary>The source of these files, or of a query.</summary>
    /// <exception cref="FaultException">There are both, or there is neither.</exception>
    public static PatientSource ChooseSource(string[] files, string? query)
    {
        if (files.Length == 0 && query is null)
            throw CreateUsageFault("There is no table to read.");
        if (files.Length > 0 && query is not null)
            throw CreateUsageFault("Both a file and a query were specified.");
        query ??= $"SELECT * FROM {BuildFromClause([.. files.Select(Path.GetFullPath)])}";
        return new PatientSource(query, files.FirstOrDefault("--query"))
        {
            Folders = [Environment.CurrentDirectory],
            MayQuote = true,
        };

        static FaultException CreateUsageFault(string what) =>
            new(new Fault(InputFaults.Usage, what, "command line", "Pass either a file or --query."));
    }

    /// <summary>The SQL that names the files after FROM.</summary>
    public static string BuildFromClause(IReadOnlyList<string> files)
    {
        if (files.Count > 1 && files.All(PatientSqlQuery.IsCsv))
            return BuildReaderCall(files, missingMarkers: []);
        return BuildFileList(files);
    }

    /// <summary>The call that reads files of one format.</summary>
    /// <param name="missingMarkers">The texts that stand for a missing value.</param>
    public static string BuildReaderCall(
        IReadOnlyList<string> files, IReadOnlyList<string> missingMarkers, params string[] options)
    {
        List<string> arguments = [BuildFileList(files)];
        if (missingMarkers.Count > 0)
            arguments.Add($"nullstr = {BuildNullStrings(missingMarkers)}");
        return $"{PatientSqlQuery.GetReaderFunction(files[0])}({string.Join(", ", arguments.Concat(options))})";
    }

    /// <summary>Builds the value of <c>nullstr</c>. It includes the empty string; otherwise empty cells would turn a
    /// numeric column into text.</summary>
    public static string BuildNullStrings(IEnumerable<string> missingMarkers) =>
        $"['', {string.Join(", ", missingMarkers.Select(Sql.Text))}]";

    /// <summary>The types that read these columns as text.</summary>
    public static string BuildTextTypes(IEnumerable<string> columns) =>
        $"{{{string.Join(", ", columns.Select(name => $"{Sql.Text(name)}: 'VARCHAR'"))}}}";

    private static string BuildFileList(IReadOnlyList<string> files) =>
        files is [var one] ? Sql.Text(one) : $"[{string.Join(", ", files.Select(Sql.Text))}]";

    private static bool HasCsvExtension(string file) =>
        Path.GetFileName(file).ToLowerInvariant().Split('.').Intersect(["csv", "tsv"]).Any();

    // Documentation, scripts and logs: README, LICENSE.txt, job.conf, export.py.
    [GeneratedRegex(@"(?i)^(readme|licen[cs]e)\b|\.(conf|md|html|pdf|docx|log|sh|py|r|sql|ipynb)$")]
    private static partial Regex NonTableFilePattern();
}
