using FedActors.Protocol.Faults;

namespace FedActors.Hub.Faults;

/// <summary>Errors in rounds, jobs and commands that only the hub detects.</summary>
public static class HubFaults
{
    /// <summary><c>fedactors audit verify</c> found that a job's journal contains a modified event, contains an event
    /// that is inconsistent with earlier ones, or lacks a chain link that was noted earlier.</summary>
    /// <remedy>Preserve the database as it is for investigation. Compare it with a backup, and restore the last good
    /// one.</remedy>
    public static readonly FaultNumber JournalAltered = new(3008, ExitCode.VerificationFailed);

    /// <summary>The hub deletes a job's final model [90 days after its study has
    /// ended](../deploy/backup.md#how-disk-use-grows), if a researcher has exported it. The database is intact and
    /// still holds the job's result and audit trail.</summary>
    /// <remedy>Use an earlier export of your own or a colleague's. You can still print a finished job's result by
    /// running <c>fedactors job export</c> without <c>--out</c>. To retrain the model, propose a new study.</remedy>
    public static readonly FaultNumber ModelDeleted = new(3010, ExitCode.Refused);

    /// <summary>A hospital listed in <c>job.participation.require</c> was absent from every attempt at a
    /// round.</summary>
    /// <remedy>Fix the problem at that hospital, or remove it from the list if all hospitals agree.</remedy>
    public static readonly FaultNumber HospitalRequired = new(4002, ExitCode.Failed);

    /// <summary>The hospitals have taken part in rounds that are missing from the hub's journal, because the hub
    /// database was restored from an older backup or an [asynchronous
    /// standby](../deploy/high-availability.md#database-failover) was promoted. Hospitals never retrain a committed
    /// round, since the difference between two aggregates over the same patients could reveal one hospital's
    /// update.</summary>
    /// <remedy>Resubmit the job under a new name with <c>job.start-from</c> set to the old name, so that it starts from
    /// the latest model in the backup. If the backup contains none of the job's rounds, just change the name. The
    /// privacy budget spent on the lost rounds is not refunded.</remedy>
    public static readonly FaultNumber HubBehind = new(4009, ExitCode.Failed);

    /// <summary>A hospital dropped out of a direct attempt (one without dropout recovery) in a differentially private
    /// job. Its masks cannot be removed, so there is no aggregate. The attempt uses up a spare release but does not
    /// count towards <c>job.participation.attempts</c>.</summary>
    /// <remedy>No action is needed. The next attempt uses dropout recovery.</remedy>
    public static readonly FaultNumber DirectAttemptLost = new(4022, ExitCode.Failed);

    /// <summary>The management endpoint received an unknown command, a missing, unknown or malformed argument, or a
    /// request from a web page.</summary>
    /// <remedy>Use the same version of <c>fedactors</c> as the hub. Over HTTP, use GET to read and POST to make
    /// changes.</remedy>
    public static readonly FaultNumber CommandNotUnderstood = new(7092, ExitCode.BadInput);

    /// <summary>The hub already has a job with this name but different settings. Job names must be unique because they
    /// identify the job's journal.</summary>
    /// <remedy>Give the modified job a new name. Resubmitting an unchanged file is allowed: it resumes a failed or
    /// aborted job and otherwise has no effect.</remedy>
    public static readonly FaultNumber JobNameTaken = new(7094, ExitCode.BadInput);

    /// <summary>The job has already finished or failed, so it cannot be aborted.</summary>
    /// <remedy>No action is needed. Its committed rounds are kept.</remedy>
    public static readonly FaultNumber JobIsOver = new(7095, ExitCode.BadInput);

    /// <summary>The job has not reached this round yet.</summary>
    /// <remedy>Choose an aggregation that has been committed, or the next one.</remedy>
    public static readonly FaultNumber RoundUnknown = new(7096, ExitCode.BadInput);

    /// <summary>An operator aborted or paused the job. The round in progress ended without an aggregate, but committed
    /// rounds are kept.</summary>
    /// <remedy>To continue an aborted job, submit the same file again. To continue a paused job, run
    /// <c>job resume</c>.</remedy>
    public static readonly FaultNumber JobAborted = new(7097, ExitCode.Failed);

    /// <summary>The job has no model or journal because it has not committed a round yet, or its stored model no longer
    /// matches this federation.</summary>
    /// <remedy>Wait for a round to be committed (<c>fedactors rounds watch</c>), then try again.</remedy>
    public static readonly FaultNumber NothingCommitted = new(7161, ExitCode.NotReady);

    /// <summary>You have reached one of the hub's [quotas](../deploy/network.md#quotas), so the request was not
    /// stored.</summary>
    /// <remedy>Wait, or use <c>job abort</c> to end jobs that you no longer need. If you did not send these requests,
    /// ask the office to revoke your key.</remedy>
    public static readonly FaultNumber QuotaReached = new(8125, ExitCode.Refused);

    /// <summary>A data officer [reviews](../govern/approval.md#review-results-before-researchers-see-them) this job's result
    /// before it is released. Until then its rounds are hidden from researchers, because the number of rounds can
    /// reveal a small group of patients.</summary>
    /// <remedy>Wait for the release, and use <c>job show</c> to check the job's status. If it seems stuck, contact the
    /// hub operator.</remedy>
    public static readonly FaultNumber RoundsHidden = new(8142, ExitCode.NotReady);
}
