using FedActors.Protocol.Faults;

namespace FedActors.Hub.Faults;

/// <summary>Faults of rounds, jobs and commands that only the hub finds.</summary>
public static class HubFaults
{
    /// <summary><c>fedactors audit verify</c> found a changed event in a job's journal, an event that does not follow
    /// from the earlier ones, or a journal without the link that was noted earlier.</summary>
    /// <remedy>Keep the database unchanged for the investigation. Compare it with a backup, and restore the last good
    /// backup.</remedy>
    public static readonly FaultNumber JournalAltered = new(3008, ExitCode.VerificationFailed);

    /// <summary>The hub deletes a job's final model [90 days after its study has
    /// ended](../deploy/backup.md#how-disk-use-grows). The database is not damaged, and it still has the job's result
    /// and audit trail.</summary>
    /// <remedy>Use a folder that you or a colleague exported earlier. <c>fedactors job export</c> without <c>--out</c>
    /// still prints the result of a finished job. To train the model again, propose a new study.</remedy>
    public static readonly FaultNumber ModelDeleted = new(3010, ExitCode.Refused);

    /// <summary>A hospital in <c>job.participation.require</c> was missing in every attempt at a round.</summary>
    /// <remedy>Fix the problem at that hospital. If all hospitals agree, you can remove it from the list.</remedy>
    public static readonly FaultNumber HospitalRequired = new(4002, ExitCode.Failed);

    /// <summary>The hospitals have taken part in later rounds than the hub's journal contains, because the hub's
    /// database was restored from an older backup, or an [asynchronous
    /// standby](../deploy/high-availability.md#database-failover) was promoted. Hospitals do not train again for a
    /// committed round: the difference between two sums over the same patients could reveal one hospital's
    /// update.</summary>
    /// <remedy>Submit the job under another name, and set <c>job.start-from</c> to the old name. The new job starts
    /// from the newest model in the backup. If the backup has no round of the job, only change the name. The privacy
    /// budget of the lost rounds stays spent.</remedy>
    public static readonly FaultNumber HubBehind = new(4009, ExitCode.Failed);

    /// <summary>A direct attempt of a job with differential privacy has lost a hospital. Its masks cannot be removed,
    /// so there is no sum. The attempt has cost a spare release, and does not count towards
    /// <c>job.participation.attempts</c>.</summary>
    /// <remedy>Nothing. The next attempt is guarded, and survives dropouts.</remedy>
    public static readonly FaultNumber DirectAttemptLost = new(4022, ExitCode.Failed);

    /// <summary>The management endpoint received an unknown command, a missing, unknown or malformed argument, or a
    /// request from a web page.</summary>
    /// <remedy>Use the same version of <c>fedactors</c> as the hub. Over HTTP, use GET to read and POST to
    /// change.</remedy>
    public static readonly FaultNumber CommandNotUnderstood = new(7092, ExitCode.BadInput);

    /// <summary>The hub already has a job with this name but with different settings. Each job needs its own name,
    /// because its name identifies its journal.</summary>
    /// <remedy>Give the changed job another name. You can submit the same file again: this continues a failed or
    /// aborted job, and changes nothing otherwise.</remedy>
    public static readonly FaultNumber JobNameTaken = new(7094, ExitCode.BadInput);

    /// <summary>The job has already finished or failed, so it cannot be aborted.</summary>
    /// <remedy>Nothing. Its committed rounds are kept.</remedy>
    public static readonly FaultNumber JobIsOver = new(7095, ExitCode.BadInput);

    /// <summary>The job has not reached this round yet.</summary>
    /// <remedy>Choose a committed aggregation, or the next one.</remedy>
    public static readonly FaultNumber RoundUnknown = new(7096, ExitCode.BadInput);

    /// <summary>An operator aborted or paused the job. Its open round ended without a sum. Committed rounds are
    /// kept.</summary>
    /// <remedy>To continue an aborted job, submit the same file again. To continue a paused job, run <c>job
    /// resume</c>.</remedy>
    public static readonly FaultNumber JobAborted = new(7097, ExitCode.Failed);

    /// <summary>The job has not committed a round yet, so it has no model or no journal. Or its stored model does not
    /// match this federation any more.</summary>
    /// <remedy>Wait until a round is committed (<c>fedactors rounds watch</c>), then try again.</remedy>
    public static readonly FaultNumber NothingCommitted = new(7161, ExitCode.NotReady);

    /// <summary>The person has reached one of the hub's [quotas](../deploy/network.md#quotas). The hub has not stored
    /// the request.</summary>
    /// <remedy>End jobs that you no longer need with <c>job abort</c>, or wait. If you did not send these requests, ask
    /// the office to revoke your key.</remedy>
    public static readonly FaultNumber QuotaReached = new(8125, ExitCode.Refused);

    /// <summary>A data officer [reviews](../govern/approval.md#check-results-before-they-leave) the job's result. Until
    /// the release, its researchers see no round, because the number of rounds can reveal a small group.</summary>
    /// <remedy>Wait for the release. <c>job show</c> says where the job stands. If it seems stuck, ask the hub's
    /// operator.</remedy>
    public static readonly FaultNumber RoundsHidden = new(8142, ExitCode.NotReady);
}
