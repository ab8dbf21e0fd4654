//  The only way for the node to touch a folder that a script can write to
//      A script can replace anything inside such a folder by a link or a pipe, at any moment, and even after it seems
//      to have ended. It cannot replace the folder itself, which is a mount point in a read-only folder.
//  Rule:     the node never resolves a path below such a folder, and never creates a file in one that a script has had.
//            It opens or unlinks a direct entry without following it, and checks the file that it has opened. To copy
//            or delete a tree, it runs the system's tools in a sandbox of their own, where a link leads nowhere.
//  Tools:    they also cope with folders that are nested deeper than a path may be long, or that lack permissions.
//  Windows:  has no sandbox, so a script can reach the node's files anyway.

using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace FedActors.Runners.Processes;

/// <summary>Reads, copies and deletes what a script has written. The last part of a file's path may be the script's,
/// but the script must not be able to replace any folder on a path.</summary>
public static class UntrustedFiles
{
    private const string DeleteCommand = "rm -rf -- \"$1\" || { chmod -R u+rwX -- \"$1\"; rm -rf -- \"$1\"; }";
    private const string CopyCommand = "cp -RPp -- \"$1/.\" \"$2\"";

    /// <summary>Deletes a folder and everything in it, if it exists.</summary>
    /// <exception cref="IOException">The folder is still there.</exception>
    public static void DeleteFolder(string folder)
    {
        var entry = new DirectoryInfo(folder);
        if (!entry.Exists)
            return;
        if (OperatingSystem.IsWindows() || entry.LinkTarget is not null)
        {
            entry.Delete(recursive: true);
            return;
        }
        if (RemoveIfEmpty(folder) == 0)
            return;
        RunConfined(DeleteCommand, folder);
        // In a sandbox, the folder is a mount point, which the tools can only empty.
        if (Directory.Exists(folder))
            Directory.Delete(folder);
    }

    /// <summary>As <see cref="DeleteFolder"/>, but in the background.</summary>
    /// <returns>Whether the folder is gone.</returns>
    internal static async Task<bool> TryDeleteFolderAsync(string folder)
    {
        try
        {
            await Task.Run(() => DeleteFolder(folder));
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Makes an empty folder at once. A script that still runs can write only to the old one.</summary>
    /// <returns>Ends when the old folder is deleted.</returns>
    internal static Task RenewFolderAsync(string folder)
    {
        var old = Path.Combine(Path.GetDirectoryName(folder)!, $"old-{Path.GetRandomFileName()}");
        if (Directory.Exists(folder))
            Directory.Move(folder, old);
        Directory.CreateDirectory(folder);
        return TryDeleteFolderAsync(old);
    }

    /// <summary>Copies a folder's content into a new folder. It reads through no link, and from no pipe.</summary>
    internal static void CopyFolder(string folder, string copy)
    {
        Directory.CreateDirectory(copy);
        if (OperatingSystem.IsWindows())
            Run(["robocopy", folder, copy, "/E", "/SL", "/XJ", "/R:0"]);
        else
            RunConfined(CopyCommand, folder, copy);
    }

    /// <summary>Whether there is an entry with this name. The answer does not depend on where a link leads.</summary>
    internal static bool Exists(string path)
    {
        using var handle = OpenHandle(path);
        return handle is not null || new FileInfo(path).LinkTarget is not null;
    }

    /// <summary>Deletes a file, or a link itself. A folder stays until its parent is renewed.</summary>
    internal static void DeleteFile(string path)
    {
        if (OperatingSystem.IsWindows())
            File.Delete(path);
        else
            _ = Unlink(path);
    }

    /// <summary>Opens a regular file for reading.</summary>
    /// <returns>Null if the file is missing, empty, a link, a pipe or a folder.</returns>
    internal static FileStream? Open(string path)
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

    private static void RunConfined(string command, params string[] folders) =>
        Run(Sandbox.ConfineToFolders($"{{ {command}; }} 2> /dev/null", Array.ConvertAll(folders, Path.GetFullPath)));

    private static void Run(string[] commandLine)
    {
        var start = new ProcessStartInfo(commandLine[0], commandLine[1..]) { RedirectStandardOutput = true };
        using var tool = ChildProcess.Start(start);
        tool.StandardOutput.BaseStream.CopyTo(Stream.Null);
        tool.WaitForExit();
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

    [DllImport("libc", EntryPoint = "unlink")]
    private static extern int Unlink([MarshalAs(UnmanagedType.LPUTF8Str)] string path);

    [DllImport("libc", EntryPoint = "rmdir")]
    private static extern int RemoveIfEmpty([MarshalAs(UnmanagedType.LPUTF8Str)] string path);
}
