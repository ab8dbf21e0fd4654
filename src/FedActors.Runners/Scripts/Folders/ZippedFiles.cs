using System.IO.Compression;
using System.IO.Hashing;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>The files in the zip archives of the data folders. Scans are often delivered in this way.</summary>
internal sealed class ZippedFiles(IEnumerable<string> folders)
{
    // The archive of each name; null if several archives of one folder have the name.
    private Dictionary<string, string?> ArchiveByName => field ??= BuildIndex();

    /// <summary>The archive that holds a file; null if none does, or if two could be meant.</summary>
    public string? FindArchive(string name) => ArchiveByName.GetValueOrDefault(name);

    /// <summary>Unpacks some files of an archive into a folder. Files that are there already stay. A damaged file is
    /// left out, as an unreadable one is: it must not stop the training on all other files.</summary>
    /// <param name="names">Relative names that do not leave the folder.</param>
    /// <exception cref="IOException">The archive cannot be opened any more, or the disk is full.</exception>
    public static void Unpack(string archive, IEnumerable<string> names, string folder, OpenArchives openArchives)
    {
        var archiveTime = File.GetLastWriteTimeUtc(archive);
        var zip = openArchives.Open(archive);
        foreach (var entry in names.Select(zip.GetEntry).OfType<ZipArchiveEntry>())
        {
            var copy = new FileInfo(Path.Combine(folder, entry.FullName));
            if (copy.Exists && copy.Length == entry.Length && copy.LastWriteTimeUtc == archiveTime)
                continue;
            copy.Directory!.Create();
            // The old file may be a hard link to a patient's original.
            copy.Delete();
            if (TryExtract(entry, copy.FullName))
                copy.LastWriteTimeUtc = archiveTime;
            else
                copy.Delete();
        }
    }

    /// <summary>The content of one file.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    public static byte[] Read(ZipArchiveEntry entry)
    {
        using var stream = entry.Open();
        var content = new byte[entry.Length];
        stream.ReadExactly(content);
        return Crc32.HashToUInt32(content) == entry.Crc32 ? content : throw new InvalidDataException();
    }

    // ZipArchive does not verify the checksum.
    private static bool TryExtract(ZipArchiveEntry entry, string path)
    {
        try
        {
            entry.ExtractToFile(path);
            using var copy = File.OpenRead(path);
            var checksum = new Crc32();
            checksum.Append(copy);
            return checksum.GetCurrentHashAsUInt32() == entry.Crc32;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    private Dictionary<string, string?> BuildIndex()
    {
        var archiveByName = new Dictionary<string, string?>();
        foreach (var folder in folders.Where(Directory.Exists))
        {
            var entries = Directory.EnumerateFiles(folder, "*.zip")
                .SelectMany(archive => ListNames(archive).Select(name => KeyValuePair.Create(name, archive)));
            foreach (var archives in entries.GroupBy(entry => entry.Key, entry => entry.Value))
                archiveByName.TryAdd(archives.Key, archives.Count() == 1 ? archives.First() : null);
        }
        return archiveByName;
    }

    // The files of an unreadable archive count as missing.
    private static List<string> ListNames(string archive)
    {
        using var zip = Open(archive);
        return [.. zip?.Entries.Where(entry => entry.Name.Length > 0).Select(entry => entry.FullName) ?? []];
    }

    /// <summary>Null if the archive cannot be read.</summary>
    public static ZipArchive? Open(string archive)
    {
        ZipArchive? zip = null;
        try
        {
            zip = ZipFile.OpenRead(archive);
            _ = zip.Entries;                                                    // reads the archive's directory
            return zip;
        }
        catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            zip?.Dispose();
            return null;
        }
    }
}
