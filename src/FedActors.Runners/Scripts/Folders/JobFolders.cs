//  The lasting folders of a trainer's jobs
//      jobs/NAME-PLANHASH is the one place where a script keeps files from round to round, and across restarts.
//      jobs/NAME-PLANHASH.used has the time of the job's last task. The script cannot change this file.
//  Privacy:  the name has the whole hash of the job. So no job gets the files of another.
//  Deletion: once the study has ended, and 30 days after the job's last task. See WorkFolderSweep.

using FedActors.Learning.Plans;
using FedActors.Protocol.Identity;
using FedActors.Runners.Processes;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>Keeps one writable folder for each job of a training script.</summary>
internal static class JobFolders
{
    /// <summary>The folder in the workspace that holds the folders of all jobs.</summary>
    public const string Jobs = "jobs";

    private const string Used = ".used";

    /// <summary>The job's folder, relative to the workspace.</summary>
    public static string Name(ITableModel job)
    {
        var name = HospitalId.IsPlain(job.Context.Name) ? job.Context.Name : "job";
        return $"{Jobs}/{name}-{job.Hash}";
    }

    /// <summary>When the last task in a workspace began, in UTC; null if there was none.</summary>
    public static DateTime? FindLastUse(string workspace)
    {
        var jobs = new DirectoryInfo(Path.Combine(workspace, Jobs));
        if (!jobs.Exists)
            return null;
        return jobs.GetFiles($"*{Used}").Max(mark => (DateTime?)mark.LastWriteTimeUtc);
    }

    /// <summary>The full names of the jobs that have a folder in a workspace.</summary>
    public static IEnumerable<string> ListJobNames(string workspace)
    {
        var jobs = new DirectoryInfo(Path.Combine(workspace, Jobs));
        var marks = jobs.Exists ? jobs.GetFiles($"*-*{Used}") : [];
        return marks.Select(mark => mark.Name[..mark.Name.LastIndexOf('-')]);
    }

    /// <summary>Creates the job's folder if necessary, and keeps it for at least 30 more days.</summary>
    public static void Use(string workspace, string name, DateTimeOffset now)
    {
        var folder = Path.Combine(workspace, name);
        Directory.CreateDirectory(folder);
        File.WriteAllBytes(folder + Used, []);
        File.SetLastWriteTimeUtc(folder + Used, now.UtcDateTime);
    }

    /// <summary>Replaces a folder with a new workspace that has only the lasting files of another one.</summary>
    public static async Task CopyAsync(string workspace, string copy)
    {
        await UntrustedFiles.RenewFolderAsync(copy);
        var jobs = Directory.CreateDirectory(Path.Combine(workspace, Jobs));
        await Task.Run(() => UntrustedFiles.CopyFolder(jobs.FullName, Path.Combine(copy, Jobs)));
    }
}
