using System.Runtime.InteropServices;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>Follows symbolic links, and creates hard links, so that large datasets need not be copied.</summary>
internal static class FileLinks
{
    /// <summary>The file at the end of all symbolic links; null if there is none.</summary>
    public static FileInfo? ResolveTarget(FileInfo file)
    {
        try
        {
            var target = file.ResolveLinkTarget(returnFinalTarget: true) ?? file;
            return target.Exists ? target as FileInfo : null;
        }
        catch (IOException)                                         // the file is gone, or its links form a cycle
        {
            return null;
        }
    }

    /// <summary>Makes a hard link if the file system allows it, and otherwise a copy. An up-to-date copy stays. A file
    /// that cannot be read is left out, because it must not stop the training on all other files.</summary>
    public static void LinkOrCopy(FileInfo file, FileInfo copy)
    {
        if (ResolveTarget(file) is not { } original)
            return;
        if (copy.Exists && copy.Length == original.Length && copy.LastWriteTimeUtc == original.LastWriteTimeUtc)
            return;
        copy.Directory!.Create();
        copy.Delete();
        try
        {
            if (OperatingSystem.IsWindows() || CreateHardLink(original.FullName, copy.FullName) != 0)
                original.CopyTo(copy.FullName);
        }
        catch (Exception e) when (e is FileNotFoundException or UnauthorizedAccessException)
        {
            // The script finds no file, and says so in its log.
        }
    }

    [DllImport("libc", EntryPoint = "link")]
    private static extern int CreateHardLink(
        [MarshalAs(UnmanagedType.LPUTF8Str)] string path, [MarshalAs(UnmanagedType.LPUTF8Str)] string other);
}
