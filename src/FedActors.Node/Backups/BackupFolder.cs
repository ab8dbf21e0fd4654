using System.IO.Compression;
using FedActors.Files;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Backups;

/// <summary>The content of a backup, in a private folder that is deleted afterwards. A backup file is this folder as an
/// encrypted zip archive.</summary>
internal sealed class BackupFolder : IDisposable
{
    private const string Prefix = ".backup-";

    private readonly string _outer;
    private readonly string _root;
    private readonly FileStream? _lock;

    /// <param name="parent">A folder of the node. The system's temporary folder is no place for keys.</param>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public BackupFolder(string parent)
    {
        DeleteLeftovers(parent);
        _outer = Path.Combine(parent, Prefix + Path.GetRandomFileName());
        PrivateFile.EnsureFolder(_outer);
        _lock = FolderLock.TryAcquire(_outer);
        _root = Directory.CreateDirectory(Path.Combine(_outer, "content")).FullName;
    }

    public string NodeFile => Path.Combine(_root, "node.conf");

    public string Identity => Path.Combine(_root, "identity");

    /// <summary>The parts of the node's data folder, under their own names.</summary>
    public string Data => Path.Combine(_root, "data");

    public string Database => Path.Combine(_root, "database");

    /// <summary>The holdout key lies beside it.</summary>
    public string Ledger => Path.Combine(_root, "ledger");

    private string ManifestFile => Path.Combine(_root, "backup.json");

    /// <summary>Deletes the folders of commands that were killed. They hold copies of keys.</summary>
    public static void DeleteLeftovers(string parent)
    {
        foreach (var folder in Directory.GetDirectories(parent, $"{Prefix}*"))
        {
            if (FolderLock.TryAcquire(folder) is not { } unused)
                continue;
            unused.Dispose();
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Copies a file or a folder so that only this user can read it. Each file appears whole or not at all.
    /// </summary>
    /// <exception cref="IOException">A file exists, or cannot be written.</exception>
    public static void Copy(string from, string to)
    {
        if (Directory.Exists(from))
        {
            PrivateFile.EnsureFolder(to);
            foreach (var entry in Directory.GetFileSystemEntries(from))
                Copy(entry, Path.Combine(to, Path.GetFileName(entry)));
            return;
        }
        using var source = OpenIfThere(from);
        if (source is null)
            return;
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(to))!);
        WriteWhole(to, source.CopyTo, overwrite: false);
    }

    /// <summary>The file at this place of <see cref="BackupManifest.Settings"/>.</summary>
    public string LocateSetting(int index) => Path.Combine(_root, $"setting-{index}");

    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public void Seal(BackupManifest manifest, string file, string passphrase, bool overwrite)
    {
        File.WriteAllBytes(ManifestFile, MembershipJson.Write(manifest));
        using var archive = AnonymousTempFile.Create(_outer);
        ZipFile.CreateFromDirectory(_root, archive, CompressionLevel.Fastest, includeBaseDirectory: false);
        archive.Position = 0;
        WriteWhole(file, encrypted => BackupCipher.Encrypt(archive, encrypted, passphrase), overwrite);
    }

    /// <summary>Checks the whole file, and then unpacks it.</summary>
    /// <exception cref="FaultException">FA-8401: the file is damaged, or the passphrase is wrong.</exception>
    /// <exception cref="IOException">The file cannot be read, or the folder cannot be written.</exception>
    public BackupManifest Open(string file, string passphrase)
    {
        using var archive = AnonymousTempFile.Create(_outer);
        using (var encrypted = File.OpenRead(file))
            BackupCipher.Decrypt(encrypted, archive, passphrase, file);
        ZipFile.ExtractToDirectory(archive, _root);
        return MembershipJson.Read<BackupManifest>(ManifestFile, new Fault(NodeFaults.BackupUnreadable,
            "This program cannot read the content of the backup.", file, "Use the version that created it."));
    }

    public void Dispose()
    {
        Directory.Delete(_root, recursive: true);
        _lock?.Dispose();
        Directory.Delete(_outer, recursive: true);
    }

    // A running node deletes files that it no longer needs.
    private static FileStream? OpenIfThere(string path)
    {
        try
        {
            return new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    private static void WriteWhole(string path, Action<Stream> write, bool overwrite)
    {
        AtomicFile.Write(path, write, isFlushed: true, overwrite: overwrite);
        FolderFlush.FlushParent(path);
    }
}
