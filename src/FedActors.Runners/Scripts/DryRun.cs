//  The first start of a script
//      It starts in a new folder without patients, and is ended as soon as it calls fa.init.
//  Privacy:  its sandbox holds no patient data, so its author may read what it has printed. That is no guarantee: all
//            sandboxes share the page cache, through which an earlier script could signal to this one, and nothing
//            checks the output. A hospital accepts this by approving a script, which needs the level trusted.

using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;
using FedActors.Runners.Scripts.Tasks;

namespace FedActors.Runners.Scripts;

/// <summary>Finds out whether a script starts at this hospital.</summary>
internal static class DryRun
{
    /// <summary>The folder of the dry run, in the workspace.</summary>
    public const string Folder = "dry";

    private const string PassedFile = "dry-run-passed";

    /// <summary>Does nothing if the job has passed before.</summary>
    /// <exception cref="HospitalFailedException">FA-4050: the script has ended or stalled before fa.init.</exception>
    public static async Task RunAsync(
        ScriptJob job, ScriptWorkspace workspace, ScriptFaults faults, CancellationToken cancellationToken)
    {
        var passed = Path.Combine(workspace.Folder, PassedFile);
        if (File.Exists(passed))
            return;
        var empty = workspace with { Folder = Path.Combine(workspace.Folder, Folder) };
        await WorkFolder.EndProcessesAsync(empty.Folder);
        await UntrustedFiles.RenewFolderAsync(empty.Folder);
        try
        {
            if (await StartAsync(job, empty, cancellationToken) is { } end)
                throw new HospitalFailedException(faults.DescribeFailedStart(end, empty.Folder));
        }
        finally
        {
            await UntrustedFiles.TryDeleteFolderAsync(empty.Folder);
        }
        File.WriteAllBytes(passed, []);
    }

    // Returns how the script has failed; null if it has not.
    private static async Task<string?> StartAsync(
        ScriptJob job, ScriptWorkspace workspace, CancellationToken cancellationToken)
    {
        using var channel = new ScriptChannel(workspace.Folder);
        var process = await ScriptProcess.StartAsync(job, workspace, cancellationToken);
        var watch = new ProgressWatchdog(workspace.Environment.Timeout);
        try
        {
            while (!channel.IsConnected && !process.HasExited && !watch.HasStalled)
                await channel.WaitForChangeAsync(cancellationToken);
            if (channel.IsConnected)
                return null;
            if (process.ExceededLimit is not null)
                return "exceeded the limits of its environment";
            return process.HasExited ? process.ExitDescription : "stalled";
        }
        finally
        {
            await process.EndAsync(TimeSpan.Zero);
        }
    }
}
