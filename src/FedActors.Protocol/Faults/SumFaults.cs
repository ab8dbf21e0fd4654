namespace FedActors.Protocol.Faults;

/// <summary>Reasons why secure aggregation rejected a message or stopped.</summary>
public static class SumFaults
{
    /// <summary>The number of hospitals remaining in a secure round fell below the job's minimum or the secret-sharing
    /// threshold. The aggregate was not unmasked, and no hospital's data was revealed.</summary>
    /// <remedy>Check the logs of the missing hospitals listed in the message. The round restarts with new
    /// keys.</remedy>
    public static readonly FaultNumber SecaggTooFew = new(5001, ExitCode.Failed);

    /// <summary>The keys that the hub relayed on behalf of a hospital do not carry that hospital's signature.</summary>
    /// <remedy>Check that all nodes have the latest members file. If they do, something between the hospitals is
    /// altering messages, and you should find the cause before continuing.</remedy>
    public static readonly FaultNumber SecaggBadSignature = new(5003, ExitCode.Failed);

    /// <summary>A hospital rejected a new key generation because the member list from the hub did not include the key
    /// that it had just sent.</summary>
    /// <remedy>No action is needed if the hospital has just restarted. Otherwise, treat this as an attack or a serious
    /// malfunction at the hub.</remedy>
    public static readonly FaultNumber SecaggOwnKeyAltered = new(5005, ExitCode.Failed);

    /// <summary>The parties disagree about which hospitals are in an attempt or about the job's state. Their masks
    /// would not cancel out, so the hub excludes the hospitals that differ from the majority.</summary>
    /// <remedy>No action is needed, as the round restarts. If the error recurs with the same hospital, check that all
    /// nodes run the same version.</remedy>
    public static readonly FaultNumber SecaggViewMismatch = new(5006, ExitCode.Failed);

    /// <summary>The hub offered a round with less protection than the job requires. It invited too few hospitals, chose
    /// the wrong type of attempt, or changed the set of hospitals after that round had produced an aggregate.</summary>
    /// <remedy>Make sure the hub and the hospitals run the same version. If the error recurs, report it, because the
    /// hub may be dishonest.</remedy>
    public static readonly FaultNumber SecaggWeakParameters = new(5007, ExitCode.Failed);

    /// <summary>A job's initial weights are damaged at a hospital or do not match the job's model. This error also
    /// occurs if the job starts from an earlier job and no hospital has supplied that job's result with enough
    /// signatures.</summary>
    /// <remedy>Resubmit the job. If it starts from an earlier job, first start or resume that job's hospitals, and
    /// export the earlier job if it has not finished.</remedy>
    public static readonly FaultNumber SecaggStartUnknown = new(5009, ExitCode.Failed);

    /// <summary>An offer carries a serial number that the hospital has already used, and whose masks it has
    /// erased, or one that is implausibly far ahead.</summary>
    /// <remedy>If this is rare, no action is needed, because it only means that a message was late. The next attempt
    /// uses new keys.</remedy>
    public static readonly FaultNumber SecaggStaleRound = new(5010, ExitCode.Failed);

    /// <summary>A hospital could not decrypt the secret shares that another hospital sent it. The shares were damaged
    /// or were not generated according to the protocol.</summary>
    /// <remedy>The round restarts or continues without the hospital that could not decrypt them. The round record shows
    /// which hospital was blamed, but this is one hospital's claim rather than proof. If several hospitals blame the
    /// same one or the error recurs, check that the blamed hospital runs an unmodified version.</remedy>
    public static readonly FaultNumber SecaggBadShare = new(5012, ExitCode.Failed);

    /// <summary>Too few hospitals signed the same list of survivors, so none of them releases its shares and the
    /// aggregate stays masked.</summary>
    /// <remedy>Find out why the hospitals listed in the message did not sign. The round restarts.</remedy>
    public static readonly FaultNumber SecaggNotEnoughSignatures = new(5013, ExitCode.Failed);

    /// <summary>The hospital left the attempt because the hub sent two versions of a message that may be sent only
    /// once: the member list for a key generation, an inbox of secret shares or the list of survivors.</summary>
    /// <remedy>Check whether two hubs are running. If not, treat this as an attack.</remedy>
    public static readonly FaultNumber SecaggEquivocation = new(5014, ExitCode.Failed);

    /// <summary>Too few shares are available to reconstruct a secret that is needed to remove the masks.</summary>
    /// <remedy>The round restarts with new keys. If the error recurs with the same hospital, suspend that
    /// hospital.</remedy>
    public static readonly FaultNumber SecaggShareUnrecoverable = new(5015, ExitCode.Failed);

    /// <summary>A hospital rejected an aggregate without using it, because it does not match what the listed hospitals
    /// sent for this round. The aggregate was altered or replayed, or is incomplete. It is impossible to tell whether
    /// the hub is responsible or a hospital sent an incorrect vector. The rejection is logged in the hospital's
    /// disclosure log.</summary>
    /// <remedy>The hub repeats the round, but you should notify the federation office, because this error never occurs
    /// in a healthy federation. If it recurs, check the hub machine's memory and disk, and who controls that
    /// machine.</remedy>
    public static readonly FaultNumber SecaggBadSum = new(5016, ExitCode.Failed);

    /// <summary>With this number of hospitals, these weights and this range, the aggregate could overflow and produce a
    /// wrong result.</summary>
    /// <remedy>Set <c>job.secure-aggregation.ring-bits</c> to 64, or lower the range or the weight cap.</remedy>
    public static readonly FaultNumber SecaggOverflow = new(5017, ExitCode.Failed);

    /// <summary>A message has the wrong length or order, so its sender is excluded from this attempt.</summary>
    /// <remedy>Check that the sender identified in the message runs the same version.</remedy>
    public static readonly FaultNumber SecaggMalformed = new(5021, ExitCode.Failed);

    /// <summary>The hub listed a hospital that is not part of the study or the key generation.</summary>
    /// <remedy>Make sure the hub and the hospitals run the same version. If the error recurs, report it, because the
    /// hub may be dishonest.</remedy>
    public static readonly FaultNumber SecaggNotInvited = new(5022, ExitCode.Failed);

    /// <summary>Another hospital sent an invalid key, or job keys that cannot be decrypted.</summary>
    /// <remedy>Check that the hospital identified in the message runs an unmodified version, and suspend it if the
    /// error recurs.</remedy>
    public static readonly FaultNumber SecaggBadKey = new(5023, ExitCode.Failed);

    /// <summary>A hospital restarted during a job and lost the job's temporary keys, which are held only in memory. Its
    /// identity is unaffected. A hospital also erases these keys when a member is revoked or changes keys, or when it
    /// takes a new snapshot for the study.</summary>
    /// <remedy>No action is needed, as the hospital rejoins the job automatically. If nobody restarted it, check its
    /// log.</remedy>
    public static readonly FaultNumber SecaggSecretsLost = new(5025, ExitCode.Failed);

    /// <summary>The hub offered a round that is inconsistent with the job and its previous aggregates. For example, a
    /// job without differential privacy started with a different set of hospitals, or a step's vector is longer than
    /// the job planned.</summary>
    /// <remedy>Make sure the hub and the hospitals run the same version. If the error recurs, report it, because the
    /// hub may be dishonest.</remedy>
    public static readonly FaultNumber SecaggPlanMismatch = new(5027, ExitCode.Failed);

    /// <summary>In a job with differential privacy, a hospital's privacy ledger is missing or older than a state that
    /// the hospital has already signed, so it must have been restored from a backup, replaced or lost. The other
    /// hospitals refuse to agree on keys with it and tell the hub which state they saw. The hub forwards that state to
    /// the hospital in the next attempt, at which point its ledger refuses the job ([FA-6025](#fa-6025-ledgerrollback))
    /// and the job continues without it.</summary>
    /// <remedy>At that hospital, investigate the cause and run <c>fedactors privacy reconcile</c>
    /// ([backup.md](../deploy/backup.md#reconcile-the-ledger)). The other hospitals do not need to do
    /// anything.</remedy>
    public static readonly FaultNumber SecaggLedgerBehind = new(5028, ExitCode.Failed);

    /// <summary>A hospital cannot catch up with a job and has dropped out of it. Each hospital derives the job's state
    /// from all of its aggregates rather than trusting anyone else's copy. Here, the hub has deleted an aggregate that
    /// the hospital missed, no member of the key generation holds the key to an aggregate, or that key expired before
    /// the aggregate's round.</summary>
    /// <remedy>If keys are missing, start the nodes of the hospitals that took part most recently, then resubmit the
    /// job. If an aggregate has been deleted, abort and export the job, then submit a new one with <c>start-from</c>.
    /// To let hospitals stay offline for longer, increase <c>node.hub.kept-sums</c>.</remedy>
    public static readonly FaultNumber CannotCatchUp = new(5029, ExitCode.Failed);

    /// <summary>The hospitals ended a job because of what its aggregates showed. Only the job's researchers can read
    /// the reason.</summary>
    /// <remedy>As a researcher in the study, run <c>fedactors job show</c> to see the reason and what to do about
    /// it.</remedy>
    public static readonly FaultNumber EndedBySum = new(5030, ExitCode.Failed);

    /// <summary>The hospitals are not releasing the result yet. Without differential privacy, a majority of the
    /// hospitals in the first aggregate must have signed it, because two models from one job would reveal an aggregate.
    /// It also needs a signature from every hospital whose data officer reviews results.</summary>
    /// <remedy>Start the nodes of the hospitals listed in the message, or contact their data officers. If the job has
    /// failed in the meantime, resubmit it.</remedy>
    public static readonly FaultNumber ResultHeld = new(5031, ExitCode.NotReady);

    /// <summary>A hospital refused a step for a reason derived from the job's aggregates. Only the job's researchers
    /// can read the reason.</summary>
    /// <remedy>As a researcher in the study, run <c>fedactors job show</c> to see the reason and its error number. If a
    /// data officer reviews the job's results, ask that officer.</remedy>
    public static readonly FaultNumber ReasonSealed = new(5032, ExitCode.Failed);

    /// <summary>The refusal of a peer's message.</summary>
    /// <param name="what">It may name hospitals and numbers, but never a key, a share or a vector.</param>
    public static FaultException Refuse(FaultNumber number, string what) =>
        new(new Fault(number, what, "", $"See {number.Code()} in docs/reference/errors.md."));
}
