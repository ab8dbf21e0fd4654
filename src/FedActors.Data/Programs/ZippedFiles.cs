using System.IO.Compression;

namespace FedActors.Data.Programs;

/// <summary>The files in the zip archives of the data folders. Scans are often delivered in this way.</summary>
internal sealed class ZippedFiles(IEnumerable<string> folders)
{
    // The archive of each name; null if several archives of one folder have the name.
    private Dictionary<string, string?> Archives => field ??= Index();

    /// <summary>The archive that holds a file; null if none does, or if two could be meant.</summary>
    public string? FindArchive(string name) => Archives.GetValueOrDefault(name);

    /// <summary>Unpacks some files of an archive into a folder. Files that are there already stay.</summary>
    /// <param name="names">Relative names that do not leave the folder.</param>
    /// <exception cref="IOException">The archive is damaged, or the disk is full.</exception>
    public static void Unpack(string archive, IEnumerable<string> names, string folder)
    {
        var changed = File.GetLastWriteTimeUtc(archive);
        try
        {
            using var zip = ZipFile.OpenRead(archive);
            foreach (var name in names)
            {
                var entry = zip.GetEntry(name) ?? throw new InvalidDataException();
                var copy = new FileInfo(Path.Combine(folder, name));
                if (copy.Exists && copy.Length == entry.Length && copy.LastWriteTimeUtc == changed)
                    continue;
                copy.Directory!.Create();
                // The old file may be a hard link to a patient's original.
                copy.Delete();
                entry.ExtractToFile(copy.FullName);
                copy.LastWriteTimeUtc = changed;
            }
        }
        catch (InvalidDataException)
        {
            throw new IOException($"The archive '{archive}' is damaged, or has changed.");
        }
    }

    private Dictionary<string, string?> Index()
    {
        var all = new Dictionary<string, string?>();
        foreach (var folder in folders.Where(Directory.Exists))
        {
            var entries = Directory.EnumerateFiles(folder, "*.zip")
                .SelectMany(archive => ListNames(archive).Select(name => KeyValuePair.Create(name, archive)));
            foreach (var same in entries.GroupBy(entry => entry.Key, entry => entry.Value))
                all.TryAdd(same.Key, same.Count() == 1 ? same.First() : null);
        }
        return all;
    }

    // The files of an unreadable archive count as missing.
    private static List<string> ListNames(string archive)
    {
        try
        {
            using var zip = ZipFile.OpenRead(archive);
            return [.. zip.Entries.Where(entry => entry.Name.Length > 0).Select(entry => entry.FullName)];
        }
        catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
