using System.Collections.Immutable;
using System.IO.Enumeration;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using Microsoft.Extensions.FileSystemGlobbing;

namespace FedActors.Datasets.Queries;

/// <summary>
/// Finds the files that a query names, in a dataset's folders. The first folder that has a name wins. DuckDB's own
/// search would take a file from the working directory, or read a file from every folder.
/// </summary>
internal static partial class DataFileSearch
{
    /// <summary>The full paths of the files that a name or a glob pattern stands for.</summary>
    /// <exception cref="FaultException">There is no such file, or a query cannot use one of them.</exception>
    public static ImmutableArray<string> FindUsable(PatientSource source, string name)
    {
        if (name.Contains("://", StringComparison.Ordinal))
            throw new FaultException(new Fault(
                DataFaults.QueryFailed, $"A query has no network access, so it cannot read '{name}'.",
                source.Where, "Download the file first, then refer to the local copy in the query."));
        var paths = Find(source, name);
        if (FindByExtension(paths, ".ods", ".dta", ".sav", ".sas7bdat", ".xpt", ".rds", ".rdata") is { } foreign)
            throw new FaultException(new Fault(
                DataFaults.QueryFailed, $"{Path.GetFileName(foreign)} is in another program's own format.",
                source.Where, "Export its table as CSV or Parquet and use that file."));
        if (paths.FirstOrDefault(file => new FileInfo(file).Length == 0) is { } empty)
            throw new FaultException(new Fault(
                AnalysisFaults.EmptyHospital, $"The file {Path.GetFileName(empty)} is empty.",
                source.Where, "Export the file again, or leave it out."));
        foreach (var copy in paths.Where(file => CopySuffix().IsMatch(file)))
        {
            var original = CopySuffix().Replace(copy, "");
            if (paths.Contains(original) && ComputeSha256(copy) == ComputeSha256(original))
                throw new FaultException(new Fault(DataFaults.QueryFailed,
                    $"{Path.GetFileName(copy)} is a copy of {Path.GetFileName(original)}, so each of its records would "
                        + "count twice.",
                    source.Where, "Delete the copy."));
        }
        return paths;
    }

    public static bool IsFolder(PatientSource source, string name) =>
        source.Folders.Any(folder => Directory.Exists(Path.Combine(folder, name)));

    /// <summary>The tables in a folder. Hidden files, documents, scripts and the results of runs are not tables.
    /// </summary>
    /// <exception cref="FaultException">FA-2050: the folder is a Delta Lake table.</exception>
    public static string[] ListTables(string folder)
    {
        if (Directory.Exists(Path.Combine(folder, "_delta_log")))
            throw new FaultException(new Fault(DataFaults.QueryFailed,
                "The folder is a Delta Lake table, so its files can include deleted rows.", folder,
                "Export the table as plain Parquet files."));
        var recursive = new EnumerationOptions { RecurseSubdirectories = true, IgnoreInaccessible = false };
        var allFiles = Directory.GetFiles(folder, "*", recursive);
        var resultFolders = allFiles.Where(file => Path.GetFileName(file) == "rounds.jsonl")
            .Select(file => Path.GetDirectoryName(file)!).Where(result => Path.GetRelativePath(folder, result) != ".")
            .Select(result => result + Path.DirectorySeparatorChar).ToList();
        var files = allFiles.Where(file => !NonTableFilePattern().IsMatch(Path.GetRelativePath(folder, file)))
            .Where(file => !resultFolders.Exists(result => file.StartsWith(result, StringComparison.Ordinal)))
            .Order(StringComparer.Ordinal).ToLookup(FileReaders.HasCells);
        // A file with an unknown extension counts as CSV, unless it lies beside JSON or Parquet files.
        return [.. files[!files.Contains(false) || files[true].Any(CellExtensionPattern().IsMatch)]];
    }

    /// <exception cref="FaultException">A file for which the source states a SHA-256 is missing, or differs.
    /// </exception>
    public static void VerifyChecksums(PatientSource source)
    {
        foreach (var (name, expected) in source.Sha256)
        {
            var path = Find(source, name)[0];
            var actual = ComputeSha256(path);
            if (actual != expected)
                throw new FaultException(new Fault(DataFaults.ChecksumDiffers,
                    $"This is not the file that the job was made for: its SHA-256 is {actual}, not {expected}.", path,
                    "Get the right file. To use this one, write its SHA-256 under sha256, or leave the key out."));
        }
    }

    private static ImmutableArray<string> Find(PatientSource source, string name)
    {
        foreach (var folder in source.Folders)
        {
            var path = Path.GetFullPath(Path.Combine(folder, name));
            if (File.Exists(path))
                return [path];
            List<string> found = [.. Directory.Exists(path) ? ListTables(path) : ExpandGlob(path)];
            if (found.Count > 0)
                return [.. found.Order(StringComparer.Ordinal)];
        }
        throw new FaultException(DescribeMissing(source, name));
    }

    // * and ? may stand in each part of a path. ** stands for any number of folders. Patterns skip hidden files, such
    // as the companion files that macOS writes.
    private static IEnumerable<string> ExpandGlob(string pattern)
    {
        var wildcard = pattern.AsSpan().IndexOfAny('*', '?');
        if (wildcard < 0)
            return [];
        var root = Path.GetDirectoryName(pattern[..(wildcard + 1)])!;
        var matcher = OperatingSystem.IsLinux() ? new Matcher(StringComparison.Ordinal) : new Matcher();
        // The matcher does not know ?, so a second filter checks it.
        matcher.AddInclude(Regex.Replace(pattern[root.Length..], @"[*?]*\?[*?]*", "*", RegexOptions.CultureInvariant));
        matcher.AddExclude("**/.*").AddExclude("**/.*/**");
        var simple = pattern.Replace('\\', '/').Replace("**/", "*");
        return matcher.GetResultsInFullPath(root)
            .Where(file => FileSystemName.MatchesSimpleExpression(simple, file.Replace('\\', '/')));
    }

    private static Fault DescribeMissing(PatientSource source, string name)
    {
        var message = $"There is no file '{name}' in {string.Join(" or ", source.Folders)}.";
        var origin = source.Story.Source;
        if (origin.Length == 0)
            return new Fault(InputFaults.DataFileMissing, message, source.Where,
                "Check the name. Relative paths are resolved against this file's folder or --data.");
        var checksums = source.Sha256.Where(file => FileSystemName.MatchesSimpleExpression(name, file.Key))
            .Select(file => $" SHA-256 of {file.Key}: {file.Value}.");
        return new Fault(DataFaults.DataNotGiven, message, source.Where,
            $"Get the file from {origin}, then pass its folder with --data DIR.{string.Concat(checksums)}");
    }

    private static string? FindByExtension(ImmutableArray<string> paths, params string[] extensions) =>
        paths.FirstOrDefault(path => extensions.Contains(Path.GetExtension(path).ToLowerInvariant()));

    private static Digest ComputeSha256(string file)
    {
        using var stream = File.OpenRead(file);
        return new Digest(SHA256.HashData(stream));
    }

    // README, job.conf, export.py, Spark's _SUCCESS and _temporary, and Excel's lock file ~$patients.xlsx.
    [GeneratedRegex(@"(?i)(^|[/\\])((readme|licen[cs]e)\b|_|~\$)|\.(conf|md|html|pdf|docx|log|sh|py|r|sql|ipynb)$")]
    private static partial Regex NonTableFilePattern();

    [GeneratedRegex(@"(?i)\.(csv|tsv|xlsx?)(\.\w+)?$")]
    private static partial Regex CellExtensionPattern();

    // What browsers and file managers add to the name of a copy: "labs (1).csv", "labs - Copy.csv".
    [GeneratedRegex(@"(?i)( ?\(\d+\)| (- )?(copy|kopie|copie|copia)( \(?\d+\)?)?)(?=(\.\w+)+$)")]
    private static partial Regex CopySuffix();
}
