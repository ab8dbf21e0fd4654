using System.Security.Cryptography;
using System.Text;
using FedActors.Files;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// Creates files and folders that only their owner can read, regardless of the process's umask. Nodes create no others.
/// Windows has no such mode, so there a new file inherits its folder's permissions.
/// </summary>
public static class PrivateFile
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OwnerOnlyFolder = OwnerOnly | UnixFileMode.UserExecute;

    private const string RestoreKey =
        "Restore the key that 'fedactors join' made on this machine. Nobody else has the key.";

    /// <summary>Creates a new file for reading and writing.</summary>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public static FileStream Create(string path) => Open(path, new FileStreamOptions
    {
        Mode = FileMode.CreateNew,
        Access = FileAccess.ReadWrite,
        Share = FileShare.ReadWrite,
        BufferSize = 0,
    });

    /// <summary>Opens a file to replace its content. An existing file, device or pipe keeps its mode.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static FileStream Overwrite(string path) =>
        Open(path, new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write });

    /// <summary>
    /// Creates an empty file, or restricts an existing one to its owner. Later writes keep this mode. SQLite also uses
    /// the mode for the files that it creates beside a database.
    /// </summary>
    /// <exception cref="IOException">The file cannot be created.</exception>
    public static void EnsureFile(string path)
    {
        if (File.Exists(path))
            CloseToOthers(path, OwnerOnly);
        else
            Create(path).Dispose();
    }

    /// <summary>Creates a folder, or restricts an existing one to its owner.</summary>
    /// <exception cref="IOException">The folder cannot be created.</exception>
    public static void EnsureFolder(string path)
    {
        if (OperatingSystem.IsWindows())
            Directory.CreateDirectory(path);
        else
            Directory.CreateDirectory(path, OwnerOnlyFolder);
        CloseToOthers(path, OwnerOnlyFolder);
    }

    /// <summary>Writes an <see cref="AtomicFile"/> that only one process writes at a time.</summary>
    /// <param name="isFlushed">Whether to wait until the bytes are on the disk.</param>
    /// <exception cref="IOException">The file cannot be written. The earlier file stays.</exception>
    public static void WriteAllBytes(string path, byte[] bytes, bool isFlushed, bool overwrite = true) =>
        AtomicFile.Write(path, file => file.Write(bytes), isFlushed, overwrite: overwrite, temporary: $"{path}.tmp");

    /// <summary>Atomically replaces a file that several processes may write. Each uses its own temporary file.
    /// </summary>
    /// <inheritdoc cref="WriteAllBytes" path="/exception"/>
    public static void ReplaceShared(string path, byte[] bytes) =>
        AtomicFile.Write(path, file => file.Write(bytes), isFlushed: true);

    /// <inheritdoc cref="WriteAllBytes"/>
    public static void WriteAllText(string path, string text) =>
        WriteAllBytes(path, Encoding.UTF8.GetBytes(text), isFlushed: false);

    /// <summary>Reads a password from the first line of a file.</summary>
    /// <exception cref="FaultException">FA-7136: the file cannot be read, its first line is empty, or others can read
    /// it too.</exception>
    public static string ReadPassword(string path)
    {
        if (IsOpenToOthers(path))
            throw Unreadable("Other users of this machine can read the password.",
                $"Run 'chmod 600 {path}', then change the password, because others may have read it.");
        try
        {
            return File.ReadLines(path).FirstOrDefault("") is { Length: > 0 } password
                ? password
                : throw Unreadable("The password file's first line is empty.",
                    "Write only the password in the first line.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unreadable("The password file cannot be read.",
                "Specify a file that this user can read. The first line must be the password.");
        }

        FaultException Unreadable(string what, string fix) =>
            new(new Fault(InfrastructureFaults.PasswordUnreadable, what, path, fix));
    }

    /// <summary>Reads a key without a passphrase.</summary>
    /// <exception cref="FaultException">FA-7018: the key cannot be read. FA-7019: others can read it too.</exception>
    public static ECDsa Read(string path)
    {
        var text = ReadKeyText(path);
        var key = ECDsa.Create();
        try
        {
            key.ImportFromPem(text);
            return key;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            key.Dispose();
            throw new FaultException(new Fault(
                InfrastructureFaults.KeyUnreadable, "The file does not contain a P-256 private key.", path,
                    RestoreKey));
        }
    }

    /// <summary>Reads the text of a key's file.</summary>
    /// <exception cref="FaultException">FA-7018: the file cannot be read. FA-7019: others can read it too.</exception>
    public static string ReadKeyText(string path)
    {
        if (IsOpenToOthers(path))
            throw new FaultException(new Fault(InfrastructureFaults.KeyReadableByOthers,
                "Other users of this machine can read the private key.",
                path, $"Run 'chmod 600 {path}'. If others may have read the key, ask the federation's office to "
                    + "revoke it."));
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var fix = e is UnauthorizedAccessException
                ? $"Make the user that runs the node the owner of the file: chown {Environment.UserName} {path}"
                : RestoreKey;
            throw new FaultException(
                new Fault(InfrastructureFaults.KeyUnreadable, "The private key cannot be read.", path, fix));
        }
    }

    private static FileStream Open(string path, FileStreamOptions options)
    {
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = OwnerOnly;
        return new FileStream(path, options);
    }

    private static void CloseToOthers(string path, UnixFileMode mode)
    {
        if (OperatingSystem.IsWindows() || (File.GetUnixFileMode(path) & ~mode) == 0)
            return;
        try
        {
            File.SetUnixFileMode(path, mode);
        }
        catch (UnauthorizedAccessException)
        {
            // Another user owns the file or folder and controls who can read it. Files that the node creates are
            // private anyway.
        }
    }

    private static bool IsOpenToOthers(string path) =>
        !OperatingSystem.IsWindows() && File.Exists(path)
            && (File.GetUnixFileMode(path) & ~OwnerOnly & (UnixFileMode)0x3F) != 0;
}
