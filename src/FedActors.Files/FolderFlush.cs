using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace FedActors.Files;

/// <summary>
/// Flushes a directory so that its file names are durable; otherwise, even a flushed file can disappear after a power
/// failure. .NET cannot open a directory, so this class calls the C library.
/// </summary>
public static class FolderFlush
{
    private const int ReadOnly = 0;

    /// <param name="file">A file in the folder.</param>
    /// <exception cref="IOException">The folder cannot be opened or flushed.</exception>
    public static void FlushParent(string file)
    {
        // NTFS makes file names durable by itself.
        if (OperatingSystem.IsWindows())
            return;
        var folder = Path.GetDirectoryName(Path.GetFullPath(file))!;
        var descriptor = Open(folder, ReadOnly);
        using var handle = descriptor < 0 ? null : new SafeFileHandle(descriptor, ownsHandle: true);
        if (handle is not null && Flush(descriptor) == 0)
            return;
        var reason = Marshal.GetLastPInvokeErrorMessage();
        throw new IOException($"The folder {folder} cannot be flushed: {reason}.");
    }

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int Flush(int handle);
}
