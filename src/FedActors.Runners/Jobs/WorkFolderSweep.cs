//  The work folders of jobs that are not open
//      A day after the last task:   delete the patients. They are still there only if the node stopped or crashed.
//      30 days after the last task, but not before the job's study has ended: delete the whole folder, with the
//      program's log and the job's persistent folder, which may hold the only copy of a local model.
//  Clock:    the folder goes by the confirmed time. The patients are only a copy of the snapshot, so they need not.
//  Restart:  the first sweep comes after an hour. So the hub has an hour to offer its round again.

using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts;
using FedActors.Runners.Scripts.Folders;

namespace FedActors.Runners.Jobs;

/// <summary>Cleans old work folders once an hour.</summary>
internal sealed class WorkFolderSweep : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromHours(1), KeptFor = TimeSpan.FromDays(30);

    private readonly RunnerOptions _settings;
    private readonly OpenJobs _jobs;
    private readonly TimeProvider _clock;
    private readonly ITimer _timer;
    private Task _sweep = Task.CompletedTask;

    public WorkFolderSweep(RunnerOptions settings, OpenJobs jobs, TimeProvider clock)
    {
        _settings = settings;
        _jobs = jobs;
        _clock = clock;
        _timer = clock.CreateTimer(_ => Begin(), null, Interval, Interval);
    }

    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync();
        await _sweep;
    }

    private void Begin()
    {
        if (_sweep.IsCompleted)
            _sweep = SweepAsync(_clock.GetUtcNow().UtcDateTime);
    }

    private async Task SweepAsync(DateTime now)
    {
        try
        {
            foreach (var folder in WorkFolder.ListAll(_settings.Folder))
                await CleanAsync(folder, now);
        }
        catch (Exception e) when (e is FaultException or IOException or UnauthorizedAccessException)
        {
            _settings.Log($"Could not delete the folders of old jobs: {e.Message}");
        }
    }

    private bool BelongsToOngoingStudy(string folder, DateTimeOffset confirmed) =>
        _settings.ListOngoingJobs(confirmed).Intersect(JobFolders.ListJobNames(folder)).Any();

    private async Task CleanAsync(string folder, DateTime now)
    {
        using var lease = _jobs.TryKeepClosed(Path.GetFileName(folder));
        if (lease is null)
            return;
        var lastUse = WorkFolder.FindLastUse(folder);
        if (now - lastUse < WorkFolder.PatientsKeptFor)
            return;
        await WorkFolder.EndProcessesAsync(folder);
        await WorkFolder.DeletePatientsAsync(folder);
        var confirmed = _settings.ConfirmTime(now);
        if (confirmed.UtcDateTime - lastUse < KeptFor || BelongsToOngoingStudy(folder, confirmed))
            return;
        _settings.Log(await UntrustedFiles.TryDeleteFolderAsync(folder)
            ? $"Deleted the folder of an old job: {folder}."
            : $"Could not delete the folder of an old job: {folder}. Delete it manually.");
    }
}
