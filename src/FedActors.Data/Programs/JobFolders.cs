//  The lasting folders of a trainer's jobs
//      jobs/NAME-PLANHASH is the one place where a program keeps files from round to round, and across restarts.
//      jobs/NAME-PLANHASH.used has the time of the job's last task. The program cannot change this file.
//  Privacy:  the name has the whole hash of the job. So no job gets the files of another.
//  Deletion: 30 days after the job's last task, by the confirmed time. Until then, the job can continue.

using FedActors.Data.Processes;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Identity;

namespace FedActors.Data.Programs;

/// <summary>Keeps one writable folder for each job of a training program.</summary>
internal sealed class JobFolders : IAsyncDisposable
{
    /// <summary>The folder in the trainer's folder that holds the folders of all jobs.</summary>
    public const string Jobs = "jobs";

    private const string Used = ".used";

    // TensorBoard writes to this folder by default, relative to the working directory.
    private const string Runs = "runs";

    public static readonly TimeSpan KeptFor = TimeSpan.FromDays(30);
    public static readonly TimeSpan SweepInterval = TimeSpan.FromHours(1);

    private readonly string _trainer;
    private readonly TimeProvider _clock;
    private readonly Func<DateTimeOffset, DateTimeOffset> _confirm;
    private readonly Action<string> _log;
    private readonly ITimer _timer;
    private Task _sweep = Task.CompletedTask;

    /// <param name="trainer">The trainer's folder.</param>
    /// <param name="confirm">See <see cref="HospitalPrograms.ConfirmTime"/>.</param>
    public JobFolders(
        string trainer, TimeProvider clock, Func<DateTimeOffset, DateTimeOffset> confirm, Action<string> log)
    {
        _trainer = trainer;
        _clock = clock;
        _confirm = confirm;
        _log = log;
        _timer = clock.CreateTimer(_ => BeginSweep(), null, SweepInterval, SweepInterval);
    }

    /// <summary>The job's folder, relative to the trainer's folder.</summary>
    public static string Name(ITableModel job)
    {
        var name = HospitalId.IsPlain(job.Job.Name) ? job.Job.Name : "job";
        return $"{Jobs}/{name}-{job.Hash}";
    }

    /// <summary>When the last task in a trainer's folder began, in UTC; null if there was none.</summary>
    public static DateTime? FindLastUse(string trainer)
    {
        var jobs = new DirectoryInfo(Path.Combine(trainer, Jobs));
        if (!jobs.Exists)
            return null;
        return jobs.GetFiles($"*{Used}").Max(mark => (DateTime?)mark.LastWriteTimeUtc);
    }

    /// <summary>Creates the job's folder if necessary, and keeps it for 30 more days.</summary>
    /// <param name="name">See <see cref="Name"/>.</param>
    public void Use(string name)
    {
        var folder = Path.Combine(_trainer, name);
        Directory.CreateDirectory(folder);
        File.WriteAllBytes(folder + Used, []);
        File.SetLastWriteTimeUtc(folder + Used, _clock.GetUtcNow().UtcDateTime);
    }

    /// <summary>Lets the relative path <c>runs</c> lead into the job's folder, unless the program's own files use this
    /// name. Call this while no program runs.</summary>
    public void LinkRuns(string name, ProgramVersion version)
    {
        var link = new FileInfo(Path.Combine(_trainer, version.Name, Runs));
        if (link.LinkTarget is not null)
            link.Delete();
        if (OperatingSystem.IsWindows() || Path.Exists(link.FullName))
            return;
        var runs = Path.Combine(_trainer, name, Runs);
        if (!Path.Exists(runs))
            Directory.CreateDirectory(runs);
        link.CreateAsSymbolicLink($"../../{name}/{Runs}");
    }

    /// <summary>Deletes a folder whose time is over, and logs this.</summary>
    /// <returns>False if a part of the folder is still there.</returns>
    public static async Task<bool> DeleteOldAsync(string folder, Action<string> log)
    {
        var isDeleted = await Leftovers.DeleteAsync(folder);
        log(isDeleted
            ? $"The folder of an old job is deleted: {folder}."
            : $"The folder of an old job cannot be deleted: {folder}. Delete it yourself.");
        return isDeleted;
    }

    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync();
        await _sweep;
    }

    private void BeginSweep()
    {
        if (_sweep.IsCompleted)
            _sweep = DeleteExpiredAsync();
    }

    private async Task DeleteExpiredAsync()
    {
        var jobs = new DirectoryInfo(Path.Combine(_trainer, Jobs));
        if (!jobs.Exists)
            return;
        var oldest = (_confirm(_clock.GetUtcNow()) - KeptFor).UtcDateTime;
        try
        {
            foreach (var mark in jobs.GetFiles($"*{Used}").Where(mark => mark.LastWriteTimeUtc <= oldest))
            {
                var folder = mark.FullName[..^Used.Length];
                if (!await DeleteOldAsync(folder, _log))
                    continue;
                mark.Delete();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log($"The folders of old jobs cannot be deleted: {e.Message}");
        }
    }
}
