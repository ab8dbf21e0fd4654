namespace FedActors.Hospital.Admin.Setup;

/// <summary>A text that changes when a file does, so that the file need not be read to find out.</summary>
internal static class FileStamp
{
    public static string Of(string? path) => path is not null && new FileInfo(path) is { Exists: true } link
        ? StampTarget(link)
        : $"{path}";

    // A mounted secret is a link whose target is replaced.
    private static string StampTarget(FileInfo link)
    {
        try
        {
            var file = link.ResolveLinkTarget(returnFinalTarget: true) as FileInfo ?? link;
            return $"{file.FullName} {file.Length} {file.LastWriteTimeUtc.Ticks}";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return link.FullName;
        }
    }
}
