namespace FedActors.Files;

/// <summary>Writes a temporary file and renames it, so that a path never holds a half-written file.</summary>
public static class AtomicFile
{
    /// <param name="write">Writes the content to an unbuffered stream, and leaves the stream open.</param>
    /// <param name="isFlushed">Whether to wait until the content is on the disk. The new name survives a power failure
    /// only after <see cref="FolderFlush.FlushParent"/>.</param>
    /// <param name="isPrivate">Whether only its owner may read the file. On Windows, the folder decides.</param>
    /// <param name="temporary">A path in the same folder. By default it is unique and ends with <c>.part</c>, so that
    /// several processes can write at once. With a fixed name, each write removes what a crash has left.</param>
    /// <exception cref="IOException">The file cannot be written. The earlier file stays.</exception>
    public static void Write(
        string path, Action<FileStream> write, bool isFlushed, bool isPrivate = true, bool overwrite = true,
        string? temporary = null)
    {
        temporary ??= $"{path}.{Guid.NewGuid():N}.part";
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            Share = FileShare.ReadWrite,
            BufferSize = 0,
        };
        if (isPrivate && !OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        File.Delete(temporary);
        var file = new FileStream(temporary, options);
        try
        {
            using (file)
            {
                write(file);
                file.Flush(isFlushed);
            }
            File.Move(temporary, path, overwrite);
        }
        catch
        {
            // A half-written file would waste space on a full disk.
            File.Delete(temporary);
            throw;
        }
    }
}
