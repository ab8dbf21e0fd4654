namespace FedActors.Protocol.Faults;

/// <summary>Why a secure sum refused a message or stopped.</summary>
public static class SumFaults
{
    /// <summary>Too few hospitals were left in a secure round: fewer than the job's minimum, or fewer than the
    /// threshold for secret shares. No sum was opened, and no hospital's data was revealed.</summary>
    /// <remedy>Check the logs of the missing hospitals that the message names. The round starts again with new
    /// keys.</remedy>
    public static readonly FaultNumber SecaggTooFew = new(5001, ExitCode.Failed);

    /// <summary>The keys that the hub has relayed for a hospital do not have that hospital's signature.</summary>
    /// <remedy>Check that all nodes have the newest members file. If they do, something between the hospitals is
    /// changing messages. Find the cause before you continue.</remedy>
    public static readonly FaultNumber SecaggBadSignature = new(5003, ExitCode.Failed);

    /// <summary>The hub sent a hospital the members of a new key generation, but without the key that this hospital had
    /// just sent. The hospital refused the key generation.</summary>
    /// <remedy>Nothing, if the hospital has just restarted. Otherwise treat this as an attack or a serious fault at
    /// the hub.</remedy>
    public static readonly FaultNumber SecaggOwnKeyAltered = new(5005, ExitCode.Failed);

    /// <summary>The parties disagree about the hospitals of an attempt, or about the job's state. Their masks do not
    /// cancel, so the hub leaves out the hospitals that differ from most others.</summary>
    /// <remedy>Nothing; the round starts again. If the error returns with the same hospital, check that all nodes run
    /// the same version.</remedy>
    public static readonly FaultNumber SecaggViewMismatch = new(5006, ExitCode.Failed);

    /// <summary>The hub offered a round with less protection than the job demands. It invited too few hospitals, or
    /// chose the wrong kind of attempt, or changed the hospitals after a sum of that round.</summary>
    /// <remedy>Run the same version at the hub and the hospitals. If the error returns, report it: the hub may be
    /// dishonest.</remedy>
    public static readonly FaultNumber SecaggWeakParameters = new(5007, ExitCode.Failed);

    /// <summary>A job's start weights are damaged at a hospital, or do not fit the job's model. Or the job starts from
    /// an earlier job, and no hospital has sent that job's result with enough signatures.</summary>
    /// <remedy>Submit the job again. For an earlier job, first start or resume its hospitals. If the earlier job is not
    /// done, export it first.</remedy>
    public static readonly FaultNumber SecaggStartUnknown = new(5009, ExitCode.Failed);

    /// <summary>An offer has a serial that the hospital has used already. Its masks are wiped.</summary>
    /// <remedy>Nothing, if this happens occasionally: the message was late. The next attempt has new keys.</remedy>
    public static readonly FaultNumber SecaggStaleRound = new(5010, ExitCode.Failed);

    /// <summary>A hospital could not open the secret shares that another hospital had encrypted for it. The shares were
    /// damaged or were not created by the protocol.</summary>
    /// <remedy>The round continues without the hospital that could not open them, or starts again. The record names the
    /// hospital that is blamed. This is one hospital's claim, not a proof. If several hospitals blame the same one, or
    /// if the error returns, check that the blamed hospital runs an unmodified version.</remedy>
    public static readonly FaultNumber SecaggBadShare = new(5012, ExitCode.Failed);

    /// <summary>Too few hospitals signed the same list of remaining hospitals. No hospital releases its shares, and the
    /// sum stays masked.</summary>
    /// <remedy>Find out why the hospitals in the message did not sign. The round starts again.</remedy>
    public static readonly FaultNumber SecaggNotEnoughSignatures = new(5013, ExitCode.Failed);

    /// <summary>The hub sent two versions of a message that it may send only once: the members of a key generation, an
    /// inbox, or the survivors. The hospital left the attempt.</summary>
    /// <remedy>Check whether two hubs are running. If not, treat this as an attack.</remedy>
    public static readonly FaultNumber SecaggEquivocation = new(5014, ExitCode.Failed);

    /// <summary>The available shares are not enough to recover a secret that is needed to remove the masks.</summary>
    /// <remedy>The round starts again with new keys. If the error returns with the same hospital, suspend that
    /// hospital.</remedy>
    public static readonly FaultNumber SecaggShareUnrecoverable = new(5015, ExitCode.Failed);

    /// <summary>A hospital has rejected a sum, and has not used it. The sum is not what the named hospitals sent for
    /// this round: it was changed, replayed, or is incomplete. The hub may have done this, or a hospital has sent a
    /// wrong vector. Nobody can tell which. The hospital's release record notes the rejection.</summary>
    /// <remedy>The hub repeats the round. Tell the federation's office: a sound federation never has this error. If
    /// it returns, check the memory and the disk of the hub's machine, and who controls that machine.</remedy>
    public static readonly FaultNumber SecaggBadSum = new(5016, ExitCode.Failed);

    /// <summary>The sum could overflow with this number of hospitals, these weights and this range. The result would be
    /// wrong.</summary>
    /// <remedy>Set <c>job.secure-aggregation.ring-bits</c> to 64, or lower the range or the weight cap.</remedy>
    public static readonly FaultNumber SecaggOverflow = new(5017, ExitCode.Failed);

    /// <summary>A message has the wrong length or order. Its sender is excluded from this attempt.</summary>
    /// <remedy>Check that the party in the message runs the same version.</remedy>
    public static readonly FaultNumber SecaggMalformed = new(5021, ExitCode.Failed);

    /// <summary>The hub named a hospital that is not in the study or not in the key generation.</summary>
    /// <remedy>Run the same version at the hub and the hospitals. If the error returns, report it: the hub may be
    /// dishonest.</remedy>
    public static readonly FaultNumber SecaggNotInvited = new(5022, ExitCode.Failed);

    /// <summary>Another hospital has sent a key that is not valid, or job keys that cannot be opened.</summary>
    /// <remedy>Check that the hospital in the message runs an unmodified version. Suspend it if the error
    /// returns.</remedy>
    public static readonly FaultNumber SecaggBadKey = new(5023, ExitCode.Failed);

    /// <summary>A hospital was restarted during a job, and has lost the job's temporary keys, which exist only in
    /// memory. Its identity is not affected. A hospital also wipes these keys when a member is revoked or has a new
    /// key, or when its study gets a new snapshot.</summary>
    /// <remedy>Nothing. The hospital rejoins the job by itself. If nobody restarted it, read its log.</remedy>
    public static readonly FaultNumber SecaggSecretsLost = new(5025, ExitCode.Failed);

    /// <summary>The hub offered a round that does not follow from the job and its sums. For example, an exact job
    /// began with other hospitals. Or a step is longer than its job has planned.</summary>
    /// <remedy>Run the same version at the hub and the hospitals. If the error returns, report it: the hub may be
    /// dishonest.</remedy>
    public static readonly FaultNumber SecaggPlanMismatch = new(5027, ExitCode.Failed);

    /// <summary>In a job with differential privacy, a hospital's privacy ledger is missing or is older than a state
    /// that the hospital has already signed. The ledger was restored from a backup, replaced or lost. The other
    /// hospitals agree on no keys with this hospital, and tell the hub which state they saw. In the next attempt the
    /// hub sends that state to the hospital. The hospital's ledger then refuses ([FA-6025](#fa-6025-ledgerrollback)),
    /// and the job continues without this hospital.</summary>
    /// <remedy>At that hospital, find the cause and run <c>fedactors privacy reconcile</c>
    /// ([backup.md](../deploy/backup.md#reconcile-the-ledger)). The other hospitals do not need to do
    /// anything.</remedy>
    public static readonly FaultNumber SecaggLedgerBehind = new(5028, ExitCode.Failed);

    /// <summary>A hospital cannot catch up with a job, and is out of it. A hospital computes the job's state from all
    /// sums, and takes it from nobody. The hub has deleted a sum that this hospital lacks, or no member of the key
    /// generation has the key of a sum, or that key has ended before the sum's round.</summary>
    /// <remedy>If keys are missing, start the nodes of the hospitals that took part last, then submit the job again.
    /// If a sum is deleted, abort and export the job, and submit a new one with <c>start-from</c>. For longer
    /// absences, raise <c>node.hub.kept-sums</c>.</remedy>
    public static readonly FaultNumber CannotCatchUp = new(5029, ExitCode.Failed);

    /// <summary>The hospitals have ended a job because of what its sums showed. Only the job's researchers can read
    /// the reason.</summary>
    /// <remedy>A researcher of the study sees the reason and its remedy with <c>fedactors job show</c>.</remedy>
    public static readonly FaultNumber EndedBySum = new(5030, ExitCode.Failed);

    /// <summary>The hospitals do not release a result yet. Without differential privacy, most hospitals of the first
    /// sum must have signed it, because two models of one job would reveal a sum. Each hospital whose officer reviews
    /// results must have signed it too.</summary>
    /// <remedy>Start the nodes of the hospitals that the message names, or ask their data officers. If the job has
    /// failed meanwhile, submit it again.</remedy>
    public static readonly FaultNumber ResultHeld = new(5031, ExitCode.NotReady);

    /// <summary>A hospital has refused a step for a reason that follows from the job's sums. Only the job's researchers
    /// can read the reason.</summary>
    /// <remedy>A researcher of the study sees the reason and its own number with <c>fedactors job show</c>. If an
    /// officer reviews the job's results, ask that officer.</remedy>
    public static readonly FaultNumber ReasonSealed = new(5032, ExitCode.Failed);

    /// <summary>The refusal of a peer's message.</summary>
    /// <param name="what">It may name hospitals and numbers, but never a key, a share or a vector.</param>
    public static FaultException Refuse(FaultNumber number, string what) =>
        new(new Fault(number, what, "", $"See {number.Code()} in docs/reference/errors.md."));
}
