//  The folder where a program works
//      At a node, each job has its own: trainers/TRAINER/NAME. NAME is the first half of the job's hash.
//      The whole hash would make the path of the socket too long.

using FedActors.Data.Processes;
using FedActors.Protocol.Identity;

namespace FedActors.Data.Programs;

/// <summary>Names, finds and cleans the folders where programs work.</summary>
internal static class WorkFolder
{
    /// <summary>Says whose patients the folder holds. It exists while the folder holds patients.</summary>
    public const string PatientsNameFile = "patients-of.txt";

    /// <summary>How long the patients stay after the last task. Until then, a hub that waits for a slow hospital may
    /// repeat the round.</summary>
    public static readonly TimeSpan PatientsKeptFor = TimeSpan.FromDays(1);

    private const int NameLength = 32;

    public static string Name(Digest job) => job.ToString()[..NameLength];

    /// <summary>The full paths of the work folders of one program's jobs.</summary>
    /// <param name="program">The folder trainers/TRAINER. It need not exist.</param>
    public static IEnumerable<string> List(string program) =>
        ListFolders(Path.GetFullPath(program)).Where(folder => IsName(Path.GetFileName(folder)));

    /// <summary>When the last task began, in UTC. Without a task: when the folder changed last.</summary>
    public static DateTime FindLastUse(string folder) =>
        JobFolders.FindLastUse(folder) ?? Directory.GetLastWriteTimeUtc(folder);

    /// <summary>Ends the processes that a killed node has left in this folder.</summary>
    public static async Task EndProcessesAsync(string folder)
    {
        if (ProgramProcess.Find(folder) is { } process)
            await process.EndAsync(TimeSpan.Zero);
    }

    /// <summary>Deletes patients, tasks, results and temporary files. The lasting folders and the log stay.</summary>
    /// <param name="isAttached">Whether the hospital starts the program itself.</param>
    public static async Task DeletePatientsAsync(string folder, bool isAttached)
    {
        // The hospital may have chosen the folder. If no task has used it, its content is not the node's.
        if (!File.Exists(Path.Combine(folder, PatientsNameFile)))
            return;
        await Leftovers.DeleteAsync(Path.Combine(folder, ProgramProcess.Data));
        await Leftovers.DeleteAsync(Path.Combine(folder, ProgramProcess.TestData));
        await Leftovers.DeleteAsync(Path.Combine(folder, ProgramProcess.Tasks));
        await Leftovers.RenewAsync(Path.Combine(folder, ProgramProcess.Results));
        if (!isAttached)
        {
            await Leftovers.DeleteAsync(Path.Combine(folder, ProgramProcess.Scratch));
            await Leftovers.RenewAsync(Path.Combine(folder, ProgramProcess.Lines));
        }
        File.Delete(Path.Combine(folder, PatientsNameFile));
    }

    private static bool IsName(string name) => name.Length == NameLength && name.All(char.IsAsciiHexDigit);

    private static string[] ListFolders(string folder) =>
        Directory.Exists(folder) ? Directory.GetDirectories(folder) : [];
}
