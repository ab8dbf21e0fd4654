namespace FedActors.Protocol.Faults;

/// <summary>Why a secure sum refused a message or stopped. The numbers follow from <c>AbortCode</c>.</summary>
public static class SumFaults
{
    /// <summary>Too few hospitals were left in a secure round: fewer than the job's minimum, or fewer than the
    /// threshold for secret shares. No sum was opened, and no hospital's data was revealed.</summary>
    /// <remedy>Check the logs of the missing hospitals that the message names. The round starts again with new
    /// keys.</remedy>
    public static readonly FaultNumber SecaggTooFew = new(5001, ExitCode.Failed);

    /// <summary>A message was not signed by its stated sender. The message was ignored. The round's record contains
    /// this error only if no correctly signed message arrived in time.</summary>
    /// <remedy>Check that the roster contains the sender's current key. If it does, something between the two parties
    /// is changing messages. Find the cause before you continue.</remedy>
    public static readonly FaultNumber SecaggBadSignature = new(5003, ExitCode.Failed);

    /// <summary>Two hospitals sent the same key or commitment. One of them copied the other.</summary>
    /// <remedy>Create new keys at both hospitals. Exclude both from rounds until you know which one copied the
    /// key.</remedy>
    public static readonly FaultNumber SecaggDuplicateKey = new(5004, ExitCode.Failed);

    /// <summary>The coordinator sent back a hospital's own keys, but they differ from the keys that the hospital had
    /// sent. The hospital left the round.</summary>
    /// <remedy>Treat this as an attack or a serious fault at the hub: a party that replaces keys can read updates.
    /// Hospitals should not take part until the cause is known.</remedy>
    public static readonly FaultNumber SecaggOwnAdvertAltered = new(5005, ExitCode.Failed);

    /// <summary>Two parties disagree about which hospitals are in the round. Masks for different groups do not cancel
    /// and could reveal an update.</summary>
    /// <remedy>Nothing; the round starts again. If the error returns with the same party, check that all parties run
    /// the same version.</remedy>
    public static readonly FaultNumber SecaggViewMismatch = new(5006, ExitCode.Failed);

    /// <summary>The round offers less protection than a hospital's policy or the protocol requires. The threshold is
    /// too low, or there are too few neighbours or hospitals.</summary>
    /// <remedy>Invite more hospitals, or raise the threshold in the job. A hospital's policy can be changed only at
    /// that hospital.</remedy>
    public static readonly FaultNumber SecaggWeakParameters = new(5007, ExitCode.Failed);

    /// <summary>The round uses a different model from the one at the hospital.</summary>
    /// <remedy>Nothing; the hospital downloads the model again. If the error returns, compare the SHA-256 of the model
    /// at the hub and at the hospital.</remedy>
    public static readonly FaultNumber SecaggModelMismatch = new(5008, ExitCode.Failed);

    /// <summary>A hospital was asked to train on a model that it does not know. All hospitals must train on the same
    /// model, because a hub could find out one hospital's update by sending different models. There are four cases: -
    /// The hospital computed another model from the last sum. - The hospital was absent, and too few of the hospitals
    /// that computed the model are connected to confirm it. - The job does not start from the weights that its plan
    /// names. - The hospital does not know the start weights of a program.</summary>
    /// <remedy>For a program, name the file of its start weights as <c>node.hospital.trainers.NAME.start</c>. If the
    /// hospital was absent, start the nodes of the other hospitals. The next round asks them again. If the hub's
    /// database is new or was restored from a backup, submit a new job under another name. In all other cases, do not
    /// train with this hub until you know why its model differs.</remedy>
    public static readonly FaultNumber SecaggModelChainBroken = new(5009, ExitCode.Failed);

    /// <summary>A message belongs to a finished round or attempt. It was ignored.</summary>
    /// <remedy>Nothing, if this happens occasionally: the message was late. If one hospital causes it often, check its
    /// connection to the hub.</remedy>
    public static readonly FaultNumber SecaggStaleRound = new(5010, ExitCode.Failed);

    /// <summary>The job adds no noise, and a hospital's policy says <c>without-noise = same-hospitals</c>. Another
    /// hospital of the study dropped out of this round. So this hospital does not help to open the sum. The hub tries
    /// the round again.</summary>
    /// <remedy>Wait until the missing hospitals return, or add noise to the job (<c>privacy.mode</c>).</remedy>
    public static readonly FaultNumber SecaggLedgerConflict = new(5011, ExitCode.Failed);

    /// <summary>A hospital could not open the secret shares that another hospital had encrypted for it. The shares were
    /// damaged or were not created by the protocol.</summary>
    /// <remedy>The round continues without the hospital that could not open them, or starts again. The record names the
    /// hospital that is blamed. This is one hospital's claim, not a proof. If several hospitals blame the same one, or
    /// if the error returns, check that the blamed hospital runs an unmodified version.</remedy>
    public static readonly FaultNumber SecaggBadShare = new(5012, ExitCode.Failed);

    /// <summary>Too few hospitals signed the same list of remaining hospitals. No hospital releases its shares, and the
    /// sum stays encrypted.</summary>
    /// <remedy>Find out why the hospitals in the message did not sign. The round starts again.</remedy>
    public static readonly FaultNumber SecaggNotEnoughSignatures = new(5013, ExitCode.Failed);

    /// <summary>A party sent two different versions of a message that it may send only once: its keys, its vector or
    /// its inbox.</summary>
    /// <remedy>If the party is a hospital, check whether two copies of its node are running. If it is the coordinator,
    /// treat this as an attack.</remedy>
    public static readonly FaultNumber SecaggEquivocation = new(5014, ExitCode.Failed);

    /// <summary>The available shares are not enough to recover a secret that is needed to open the sum.</summary>
    /// <remedy>The round starts again with new keys. If the error returns, look in the record for a hospital whose
    /// shares are wrong each time.</remedy>
    public static readonly FaultNumber SecaggShareUnrecoverable = new(5015, ExitCode.Failed);

    /// <summary>The sum failed its own check. An update was changed, lost or counted twice. The sum was not
    /// released.</summary>
    /// <remedy>The round starts again. If the error returns, exclude one hospital at a time to find the one that sends
    /// wrong vectors.</remedy>
    public static readonly FaultNumber SecaggBadSum = new(5016, ExitCode.Failed);

    /// <summary>The sum could overflow with this number of hospitals, these weights and this range. The result would be
    /// wrong.</summary>
    /// <remedy>Set <c>job.secure-aggregation.ring-bits</c> to 64, or lower the range or the weight cap.</remedy>
    public static readonly FaultNumber SecaggOverflow = new(5017, ExitCode.Failed);

    /// <summary>A message arrived after its phase had ended. Its hospital is excluded from this round.</summary>
    /// <remedy>If one hospital is always late, find out why it is slow, or raise <c>job.cohort.deadline</c>.</remedy>
    public static readonly FaultNumber SecaggDeadlinePassed = new(5020, ExitCode.Failed);

    /// <summary>A message has the wrong length or order, or names a hospital twice. Its sender is excluded from this
    /// attempt.</summary>
    /// <remedy>Check that the party in the message runs the same version.</remedy>
    public static readonly FaultNumber SecaggMalformed = new(5021, ExitCode.Failed);

    /// <summary>A message came from a hospital that is not in the roster or not in this round.</summary>
    /// <remedy>Nothing, if the hospital was late in an earlier phase. Otherwise check the roster.</remedy>
    public static readonly FaultNumber SecaggNotInvited = new(5022, ExitCode.Failed);

    /// <summary>A public key is not a point on the P-256 curve. A genuine key always is.</summary>
    /// <remedy>Check that the hospital in the message runs an unmodified version on a platform that supports
    /// P-256.</remedy>
    public static readonly FaultNumber SecaggBadKey = new(5023, ExitCode.Failed);

    /// <summary>The session did not expect this message in its current phase. The message was ignored.</summary>
    /// <remedy>Nothing, if this happens occasionally: the message was repeated after a restart. If it happens often,
    /// check that all parties run the same version.</remedy>
    public static readonly FaultNumber SecaggWrongPhase = new(5024, ExitCode.Failed);

    /// <summary>A hospital restarted during a round. Its secrets for the round were in memory only and are lost. It can
    /// only repeat messages that it had stored.</summary>
    /// <remedy>Nothing. The hospital takes part again in the next round or attempt.</remedy>
    public static readonly FaultNumber SecaggSecretsLost = new(5025, ExitCode.Failed);

    /// <summary>An uploaded vector is wrong. Its bytes differ from what the hospital signed or announced, its length
    /// does not match the model, or its parts arrived in the wrong order.</summary>
    /// <remedy>Nothing; the hospital is excluded from this attempt and takes part in the next one. If the error
    /// returns, check the network and the disks.</remedy>
    public static readonly FaultNumber SecaggBadUpload = new(5026, ExitCode.Failed);

    /// <summary>The hub asked a hospital for a secure sum that differs from the offer that the hospital had accepted.
    /// The plan, the hospitals or the model are different, or the round lies after the plan's last one. A hospital that
    /// restarts during a round can also report this. If only the members files differ, the hospital reports
    /// [FA-7040](#fa-7040-membersdiffer) instead.</summary>
    /// <remedy>Nothing, if this happens once: the next attempt makes a new offer. If the error returns, run the same
    /// version at the hub and the hospital, and give the hub the newest members file. If it still returns, report it:
    /// the hub may be dishonest.</remedy>
    public static readonly FaultNumber SecaggPlanMismatch = new(5027, ExitCode.Failed);

    /// <summary>In a job with noise, a hospital's privacy ledger is missing or is older than a state that the hospital
    /// has already signed. The ledger was restored from a backup, replaced or lost. The other hospitals do not mask
    /// updates with this hospital and tell the hub which state they saw. In the next attempt the hub sends that state
    /// to the hospital. The hospital's ledger then refuses ([FA-6025](#fa-6025-ledgerrollback)), and the attempt
    /// continues without this hospital.</summary>
    /// <remedy>At that hospital, find the cause and run <c>fedactors privacy reconcile</c>
    /// ([privacy.md](privacy.md#after-a-restore)). The other hospitals do not need to do anything.</remedy>
    public static readonly FaultNumber SecaggLedgerBehind = new(5028, ExitCode.Failed);
}
