namespace FedActors.Infrastructure.Storage;

/// <summary>Locks a folder for one process, so that two processes never write to the same journal.</summary>
public static class FolderLock
{
    /// <summary>A node keeps this file beside its lock. It tells a node's folder from a simulation's.</summary>
    public const string NodeSettingsFile = "node.started.conf";

    private const int MaxTries = 5000;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);

    /// <summary>The lock, which is released on dispose. Null if another process holds it.</summary>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public static FileStream? TryAcquire(string folder)
    {
        try
        {
            return OpenLockFile(folder);
        }
        catch (IOException e) when (IsHeldByOther(e))
        {
            return null;
        }
    }

    /// <summary>Waits about ten seconds for the folder's lock.</summary>
    /// <exception cref="IOException">Another process still holds the lock, or the folder cannot be written.</exception>
    public static FileStream WaitFor(string folder)
    {
        try
        {
            return WaitToOpen(() => OpenLockFile(folder));
        }
        catch (IOException e) when (IsHeldByOther(e))
        {
            throw new IOException("Another command holds the folder's lock.", e);
        }
    }

    /// <summary>Calls <paramref name="open"/> again while another process has locked the file, for about ten seconds.
    /// </summary>
    /// <exception cref="IOException">The file is still locked, or cannot be opened.</exception>
    public static FileStream WaitToOpen(Func<FileStream> open)
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                return open();
            }
            catch (IOException e) when (IsHeldByOther(e) && tries < MaxTries)
            {
                Thread.Sleep(Pause);
            }
        }
    }

    /// <summary>Whether a file could not be opened because of a lock. Missing rights or a full disk have other codes.
    /// </summary>
    internal static bool IsHeldByOther(IOException failure) =>
        failure.HResult is 11 or 35 or unchecked((int)0x80070020);

    private static FileStream OpenLockFile(string folder)
    {
        var file = Path.Combine(folder, ".lock");
        PrivateFile.EnsureFile(file);
        return new FileStream(file, FileMode.Open, FileAccess.ReadWrite, FileShare.None);
    }
}
