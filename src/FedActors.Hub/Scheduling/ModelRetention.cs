namespace FedActors.Hub.Scheduling;

/// <summary>
/// Decides when the hub deletes the sums, files and exported models of studies that have ended. To keep a fast clock
/// from deleting anything, a date counts only once a hospital has reported it too, which hospitals do in every answer
/// about an approved study.
/// </summary>
internal sealed class ModelRetention(SchedulerMachine scheduler)
{
    /// <summary>The timer's message.</summary>
    public sealed record Tick;

    /// <summary>How long the hub keeps an exported model after its study has ended.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromDays(90);

    private static readonly TimeSpan TickInterval = TimeSpan.FromMinutes(1);

    private DateTimeOffset _confirmed = DateTimeOffset.UnixEpoch;

    /// <summary>The latest time that has certainly come; 1970 until a hospital has reported a date.</summary>
    public DateTimeOffset ConfirmedTime => _confirmed < scheduler.Now ? _confirmed : scheduler.Now;

    private bool HasEndedStudy => scheduler.State.Studies.Any(study => study.Plan.HasEnded(scheduler.Now));

    public void Begin() => scheduler.Effects.Repeat(new Tick(), TickInterval);

    /// <summary>An idle hub asks nothing, so it must ask for each new date.</summary>
    public void OnTick()
    {
        var isTodayConfirmed = scheduler.Now - _confirmed < TimeSpan.FromDays(1);
        if (isTodayConfirmed || !HasEndedStudy)
            return;
        foreach (var hospital in scheduler.Hub.Hospitals.Members)
            scheduler.Relay.AskAgain(hospital);
    }

    /// <summary>Deletes what is due by a hospital's date, if the hub's own clock has reached that date too.</summary>
    public void OnDateReported(DateOnly date)
    {
        var midnight = new DateTimeOffset(date, TimeOnly.MinValue, TimeSpan.Zero);
        if (midnight <= _confirmed || midnight > scheduler.Now)
            return;
        _confirmed = midnight;
        if (!HasEndedStudy)
            return;
        foreach (var job in scheduler.State.ListJobsWithModelsToDelete(endedBefore: midnight - Period))
        {
            scheduler.Record(new SchedulerEvent.ModelDeleted(scheduler.Now, job.Name));
            scheduler.Effects.Info("Job {Job}: its study ended over {Days} days ago, so the hub is deleting any large "
                + "model and any network that it has stored for this job", job.Name, Period.Days);
        }
        scheduler.DeleteUnneeded(scheduler.State.Jobs);
    }
}
