using System.Collections.Immutable;
using System.IO.Compression;
using FedActors.Protocol.Faults;

namespace FedActors.Images;

/// <summary>
/// The files of a folder or a zip, in the order of their names. The files of a zip within the folder are named after
/// the zip: <c>march.zip/scan-1.png</c>.
/// </summary>
internal sealed class ImageFiles : IDisposable
{
    private readonly string _root;
    private readonly Lock _zipLock = new();
    private (string Path, ZipArchive Archive)? _openZip;

    /// <param name="path">A folder or a zip.</param>
    /// <param name="excludedOutput">The command's output. It is left out, with all files whose names begin like
    /// it.</param>
    /// <exception cref="FaultException">FA-2001: there is no such folder or file.</exception>
    public ImageFiles(string path, string? excludedOutput)
    {
        _root = Path.GetFullPath(path);
        if (!Directory.Exists(_root) && !File.Exists(_root))
            throw new FaultException(new Fault(InputFaults.DataFileMissing, $"There is no folder or zip '{path}'.",
                path, "Give the path of a folder or zip with images."));
        var files = File.Exists(_root) ? [_root] : ListFiles(new DirectoryInfo(_root), []);
        var outputPath = excludedOutput is null ? null : Path.GetFullPath(excludedOutput);
        Names = [.. files.Where(file => outputPath is null || !file.StartsWith(outputPath, StringComparison.Ordinal))
            .SelectMany(ListNames).Order(StringComparer.Ordinal)];
    }

    /// <summary>Relative to the folder or zip, with / between folders.</summary>
    public ImmutableArray<string> Names { get; }

    /// <summary>Several threads may read at the same time.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="InvalidDataException">The file cannot be unpacked.</exception>
    public byte[] Read(string name)
    {
        if (File.Exists(_root))
            return IsZip(_root) ? ReadZipEntry(_root, name) : File.ReadAllBytes(_root);
        var path = Path.Combine(_root, name);
        if (File.Exists(path))
            return File.ReadAllBytes(path);
        var end = name.IndexOf(".zip/", StringComparison.OrdinalIgnoreCase) + 4;
        return ReadZipEntry(Path.Combine(_root, name[..end]), name[(end + 1)..]);
    }

    public void Dispose() => _openZip?.Archive.Dispose();

    // Tracks the resolved paths of the ancestors, because a symbolic link can form a cycle.
    private static IEnumerable<string> ListFiles(DirectoryInfo folder, ImmutableList<string> ancestors)
    {
        var target = Path.TrimEndingDirectorySeparator(ResolvePath(folder, ancestors));
        if (ancestors.Contains(target))
            return [];
        var options = new EnumerationOptions { IgnoreInaccessible = false };
        return folder.EnumerateFiles("*", options).Select(file => file.FullName)
            .Concat(
                folder.EnumerateDirectories("*", options).SelectMany(inner => ListFiles(inner, ancestors.Add(target))));
    }

    private static string ResolvePath(DirectoryInfo folder, ImmutableList<string> ancestors)
    {
        if (ancestors.IsEmpty)
            return folder.FullName;
        return folder.LinkTarget is { } link
            ? Path.GetFullPath(link, ancestors[^1])
            : Path.Combine(ancestors[^1], folder.Name);
    }

    private IEnumerable<string> ListNames(string file)
    {
        var name = Path.GetRelativePath(_root, file).Replace(Path.DirectorySeparatorChar, '/');
        if (!IsZip(file))
            return [file == _root ? Path.GetFileName(file) : name];
        try
        {
            using var archive = ZipFile.OpenRead(file);
            var prefix = file == _root ? "" : name + "/";
            return [.. archive.Entries.Select(entry => entry.FullName).Where(entry => !entry.EndsWith('/')).Distinct()
                .Select(entry => prefix + entry)];
        }
        catch (InvalidDataException)
        {
            return [name];      // It then counts as a file that is not an image.
        }
    }

    private static bool IsZip(string path) => path.EndsWith(".zip", StringComparison.OrdinalIgnoreCase);

    // Keeps the last zip open, because its images are read consecutively.
    private byte[] ReadZipEntry(string zip, string name)
    {
        lock (_zipLock)
        {
            if (_openZip?.Path != zip)
            {
                _openZip?.Archive.Dispose();
                _openZip = null;
                _openZip = (zip, ZipFile.OpenRead(zip));
            }
            using var entry = _openZip.Value.Archive.GetEntry(name)!.Open();
            using var bytes = new MemoryStream();
            entry.CopyTo(bytes);
            return bytes.ToArray();
        }
    }
}
