using System.Collections.Immutable;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>
/// The files, such as images, that a table names in its columns of the type <c>file</c>. Each name is relative to a
/// data folder, and stands for a file, a whole folder, or an entry of a zip archive.
/// </summary>
public sealed class ReferencedFiles
{
    private readonly PatientSource _source;
    private readonly List<Column> _columns;
    private readonly IEnumerable<int> _rows;
    private Location[]? _locations;

    /// <exception cref="FaultException">FA-2005: the name of a file leaves the folder.</exception>
    internal ReferencedFiles(PatientSource source, Table table, IEnumerable<int> rows)
    {
        _source = source;
        _columns = [.. table.Columns.Where(column => column.HoldsPaths)];
        _rows = rows;
        foreach (var name in Names)
            CheckName(name);
    }

    /// <summary>The usual endings of image files, in lower case.</summary>
    public static ImmutableArray<string> ImageEndings { get; } =
        [".jpg", ".jpeg", ".png", ".tif", ".tiff", ".dcm", ".pgm", ".bmp"];

    /// <summary>The distinct names in the table.</summary>
    public IEnumerable<string> Names => _columns.SelectMany(ListNames).Distinct();

    // Each job has its own instance, so each job finds the files that exist when it begins.
    private Location[] Locations => _locations ??= [.. Locate()];

    /// <summary>The fault if any file is missing; otherwise null.</summary>
    public Fault? CheckMissing()
    {
        if (ListMissing().Length == 0)
            return null;
        // The hub reads a node's fault, so that fault must not have a count.
        var message = _source.MayQuote ? DescribeMissing()! : "Some files listed in the table do not exist.";
        return new Fault(InputFaults.DataFileMissing, message, _source.Where,
            "A script receives the files and folders listed in columns of type file. Correct the names, or leave these "
                + "patients out. A name that appears in two zip archives counts as missing.");
    }

    /// <summary>A sentence that counts the missing files; null if there is none.</summary>
    public string? DescribeMissing()
    {
        var missing = ListMissing();
        if (missing.Length == 0)
            return null;
        var verb = missing.Length == 1 ? "does" : "do";
        // A file's name can identify a patient.
        var example = _source.MayQuote ? $", for example '{missing[0]}'" : "";
        return Invariant($"{missing.Length:#,0} of the {Locations.Length:#,0} files in {DescribeColumns(missing)} ")
            + $"{verb} not exist{example}.";
    }

    /// <summary>Links or unpacks the files into a folder, under their relative names.</summary>
    public void LinkInto(string folder)
    {
        using var archives = new OpenArchives();
        var existing = Locations.Where(file => file.Path is not null);
        foreach (var file in existing.Where(file => !file.IsZipped))
            FileLinks.LinkOrCopy(new FileInfo(file.Path!), new FileInfo(Path.Combine(folder, file.Name)));
        foreach (var archive in existing.Where(file => file.IsZipped).GroupBy(file => file.Path!, file => file.Name))
            ZippedFiles.Unpack(archive.Key, archive, folder, archives);
    }

    internal IEnumerable<string> ListExisting() =>
        Locations.Where(file => file.Path is not null).Select(file => file.Name);

    /// <summary>Saves a search of the disk, if <paramref name="other"/> has already located the same files.</summary>
    internal void ReuseLocations(ReferencedFiles other) => _locations = other._locations;

    /// <summary>Whether a name is a path traversal, or has the character 0, which no path can hold.</summary>
    internal static bool LeavesFolder(string name) =>
        Path.IsPathRooted(name) || name.Split('/', '\\').Contains("..") || name.Contains('\0');

    /// <summary>A relative path with forward slashes, as a table writes it.</summary>
    internal static string GetRelativeName(string folder, string path) =>
        Path.GetRelativePath(folder, path).Replace(Path.DirectorySeparatorChar, '/');

    private IEnumerable<string> ListNames(Column column) => _rows.Select(column.Text).OfType<string>();

    private string[] ListMissing() => [.. Locations.Where(file => file.Path is null).Select(file => file.Name)];

    private string DescribeColumns(string[] missing)
    {
        if (_columns.Count == 1)
            return $"the column '{_columns[0].Name}'";
        var names = missing.ToHashSet();
        var affected = _columns.Where(column => names.Overlaps(ListNames(column)));
        return $"the table (see {string.Join(" and ", affected.Select(column => $"'{column.Name}'"))})";
    }

    private IEnumerable<Location> Locate()
    {
        var zipped = new ZippedFiles(_source.Folders);
        foreach (var name in Names.SelectMany(ExpandFolder).Distinct())
        {
            if (FindPath(name) is { } path)
                yield return new Location(name, path, IsZipped: false);
            else
                yield return new Location(name, zipped.FindArchive(name), IsZipped: true);
        }
    }

    // The name of a folder stands for all files below it. Any other name stands for itself.
    private IEnumerable<string> ExpandFolder(string name)
    {
        var root = _source.Folders.FirstOrDefault(folder => Directory.Exists(Path.Combine(folder, name)));
        if (root is null)
            return [name];
        var subfolder = Path.Combine(root, name);
        // A name such as "." must not select the whole data folder.
        if (Path.GetRelativePath(root, subfolder) == ".")
            return [name];
        // Symbolic links could lead out of the folder.
        var options = new EnumerationOptions { RecurseSubdirectories = true };
        options.AttributesToSkip |= FileAttributes.ReparsePoint;
        // An empty folder counts as a missing file.
        return Directory.EnumerateFiles(subfolder, "*", options)
            .Select(file => GetRelativeName(root, file))
            .DefaultIfEmpty(name);
    }

    // The full path in the first data folder that has the file; null if none has it.
    private string? FindPath(string name)
    {
        CheckName(name);
        return _source.Folders.Select(folder => Path.GetFullPath(Path.Combine(folder, name)))
            .FirstOrDefault(path => File.Exists(path) && FileLinks.ResolveTarget(new FileInfo(path)) is not null);
    }

    private void CheckName(string name)
    {
        if (!LeavesFolder(name))
            return;
        var file = _source.MayQuote ? $"The file '{name}'" : "A file";
        throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
            $"{file} in the table has a path that points outside the folder.", _source.Where,
            "Use paths relative to the data folder, without '..'."));
    }

    /// <param name="Path">The file itself, or its archive. Null if the file is missing.</param>
    private sealed record Location(string Name, string? Path, bool IsZipped);
}
