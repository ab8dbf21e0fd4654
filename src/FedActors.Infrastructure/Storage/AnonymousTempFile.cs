namespace FedActors.Infrastructure.Storage;

/// <summary>
/// A temporary file for data that does not fit in memory. Its contents are lost when the process exits.
/// </summary>
public static class AnonymousTempFile
{
    /// <summary>Creates an empty file for reading and writing.</summary>
    /// <param name="folder">A folder on the disk that stores the bytes. The file has no name there.</param>
    public static FileStream Create(string folder)
    {
        var path = Path.Combine(folder, Path.GetRandomFileName());
        PrivateFile.EnsureFile(path);
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete);
        // Delete the name now. The system frees the bytes when the process ends, even after a crash.
        File.Delete(file.Name);
        return file;
    }
}
