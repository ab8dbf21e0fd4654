namespace FedActors.Actors.Storage;

/// <summary>Locks a folder for one process. Two processes must not write to the same journal.</summary>
public static class FolderLock
{
    /// <summary>The lock, which is released on dispose. Null if another process holds it.</summary>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public static FileStream? Hold(string folder)
    {
        try
        {
            var file = Path.Combine(folder, ".lock");
            PrivateFile.Make(file);
            return new FileStream(file, FileMode.Open, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException e) when (IsHeldByOther(e))
        {
            return null;
        }
    }

    /// <summary>Whether a file could not be opened because of a lock. Missing rights or a full disk have other codes.
    /// </summary>
    internal static bool IsHeldByOther(IOException failure) =>
        failure.HResult is 11 or 35 or unchecked((int)0x80070020);
}
