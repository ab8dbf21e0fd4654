//  Files that a training program has written
//      The program can replace a file by a link or a pipe at any moment. So the node opens the file first, without
//      following a link and without waiting for a pipe's writer. Then it checks the open file.
//  Windows:  has no sandbox, so a program can read the node's files anyway.

using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace FedActors.Runners.Processes;

/// <summary>Opens the files of a program that the node does not trust.</summary>
internal static class UntrustedFiles
{
    /// <summary>Opens a regular file for reading.</summary>
    /// <param name="path">The program must not be able to replace a folder on this path.</param>
    /// <returns>Null if the file is missing, empty, a link, a pipe or a folder.</returns>
    public static FileStream? Open(string path)
    {
        if (OpenHandle(path) is not { } handle)
            return null;
        if (File.GetAttributes(handle).HasFlag(FileAttributes.Directory))
        {
            handle.Dispose();
            return null;
        }
        var file = new FileStream(handle, FileAccess.Read, bufferSize: 0);
        // A pipe cannot seek, and a device has no length.
        if (file.CanSeek && file.Length > 0)
            return file;
        file.Dispose();
        return null;
    }

    /// <summary>Opens an entry without following a link; null if that fails. No child process inherits it.</summary>
    internal static SafeFileHandle? OpenHandle(string path)
    {
        if (!OperatingSystem.IsWindows())
            return OpenFile(path, ChooseFlags()) is >= 0 and var number ? new(number, ownsHandle: true) : null;
        if (new FileInfo(path) is not { Exists: true, LinkTarget: null })
            return null;
        return File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
    }

    // O_NOFOLLOW, O_NONBLOCK and O_CLOEXEC. O_RDONLY is 0.
    private static int ChooseFlags()
    {
        if (OperatingSystem.IsMacOS())
            return 0x100 | 0x4 | 0x100_0000;
        var isArmOrPower =
            RuntimeInformation.ProcessArchitecture is Architecture.Arm or Architecture.Arm64 or Architecture.Ppc64le;
        var noFollow = isArmOrPower ? 0x8000 : 0x2_0000;
        return noFollow | 0x800 | 0x8_0000;
    }

    [DllImport("libc", EntryPoint = "open")]
    private static extern int OpenFile([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);
}
