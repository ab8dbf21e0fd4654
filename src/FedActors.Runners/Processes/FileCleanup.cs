//  Folders that a program could write to
//      A program can nest folders deeper than a path may be long, and take rights away. The system's own tools cope
//      with that.

using System.Diagnostics;

namespace FedActors.Runners.Processes;

/// <summary>Removes what a training program left.</summary>
internal static class FileCleanup
{
    private const string Script = "rm -rf -- \"$0\" || { chmod -R u+rwX -- \"$0\"; rm -rf -- \"$0\"; }";

    /// <summary>Deletes a folder and everything in it. Follows no link.</summary>
    /// <returns>Whether the folder is gone.</returns>
    public static async Task<bool> DeleteAsync(string folder)
    {
        try
        {
            if (OperatingSystem.IsWindows())
                Directory.Delete(folder, recursive: true);
            else if (Path.Exists(folder))
            {
                using var remove =
                    ChildProcess.Start(new ProcessStartInfo("sh", ["-c", $"{{ {Script}; }} 2> /dev/null", folder]));
                await remove.WaitForExitAsync();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The caller sees that the folder is still there.
        }
        return !Path.Exists(folder);
    }

    /// <summary>Makes an empty folder, at once, whatever was there before.</summary>
    /// <returns>Ends when the old folder is deleted.</returns>
    public static Task RenewAsync(string folder)
    {
        var old = Path.Combine(Path.GetDirectoryName(folder)!, $"old-{Path.GetRandomFileName()}");
        if (Directory.Exists(folder))
            Directory.Move(folder, old);
        Directory.CreateDirectory(folder);
        return DeleteAsync(old);
    }
}
