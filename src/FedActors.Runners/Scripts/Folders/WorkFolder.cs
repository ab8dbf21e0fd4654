//  The folder where a script works
//      At a node, each job has its own: trainers/ENVIRONMENT/NAME. NAME is the first half of the job's hash.

using FedActors.Protocol.Cryptography;
using FedActors.Runners.Processes;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>Names, finds and cleans the folders where scripts work.</summary>
public static class WorkFolder
{
    /// <summary>Says whose patients the folder holds. It exists while the folder holds patients.</summary>
    public const string PatientsNameFile = "patients-of.txt";

    /// <summary>How long the patients stay after the last task. Until then, a hub that waits for a slow hospital may
    /// repeat the round.</summary>
    public static readonly TimeSpan PatientsKeptFor = TimeSpan.FromDays(1);

    private const int NameLength = 32;

    public static string Name(Digest job) => job.ToString()[..NameLength];

    /// <summary>The full paths of the work folders of one environment's jobs.</summary>
    /// <param name="environment">The folder trainers/ENVIRONMENT. It need not exist.</param>
    public static IEnumerable<string> List(string environment) =>
        ListFolders(Path.GetFullPath(environment)).Where(folder => IsName(Path.GetFileName(folder)));

    /// <summary>As <see cref="List"/>, also for environments that the node file no longer has.</summary>
    public static IEnumerable<string> ListAll(string trainers) => ListFolders(trainers).SelectMany(List);

    /// <summary>When the last task began, in UTC. Without a task: when the folder changed last.</summary>
    public static DateTime FindLastUse(string folder) =>
        JobFolders.FindLastUse(folder) ?? Directory.GetLastWriteTimeUtc(folder);

    /// <summary>Ends the processes that a killed node has left in this folder.</summary>
    public static async Task EndProcessesAsync(string folder)
    {
        string[] places = [folder, Path.Combine(folder, DryRun.Folder)];
        foreach (var process in places.Select(ScriptProcess.Find).OfType<ScriptProcess>())
            await process.EndAsync(TimeSpan.Zero);
    }

    /// <summary>Deletes patients, tasks, results and temporary files. The lasting folders and the log stay.</summary>
    public static async Task DeletePatientsAsync(string folder)
    {
        if (!File.Exists(Path.Combine(folder, PatientsNameFile)))
            return;
        string[] names =
        [
            ScriptProcess.DataFolder, ScriptProcess.TestDataFolder, ScriptProcess.TasksFolder,
            ScriptProcess.ScratchFolder, ScriptProcess.ScriptFolder,
        ];
        foreach (var name in names)
            await UntrustedFiles.TryDeleteFolderAsync(Path.Combine(folder, name));
        await UntrustedFiles.RenewFolderAsync(Path.Combine(folder, ScriptProcess.ResultsFolder));
        File.Delete(Path.Combine(folder, PatientsNameFile));
    }

    private static bool IsName(string name) => name.Length == NameLength && name.All(char.IsAsciiHexDigit);

    private static string[] ListFolders(string folder) =>
        Directory.Exists(folder) ? Directory.GetDirectories(folder) : [];
}
