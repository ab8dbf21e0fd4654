using System.IO.Compression;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>Keeps zip archives open. Opening one reads its whole directory, which is too slow for each patient.
/// </summary>
internal sealed class OpenArchives : IDisposable
{
    private readonly Dictionary<string, ZipArchive> _open = [];

    /// <exception cref="IOException">The archive cannot be opened any more.</exception>
    public ZipArchive Open(string archive)
    {
        if (_open.TryGetValue(archive, out var known))
            return known;
        var zip = ZippedFiles.Open(archive)
            ?? throw new IOException($"The archive '{archive}' can no longer be read.");
        return _open[archive] = zip;
    }

    public void Dispose()
    {
        foreach (var zip in _open.Values)
            zip.Dispose();
    }
}
