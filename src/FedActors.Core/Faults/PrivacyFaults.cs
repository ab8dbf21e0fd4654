using FedActors.Protocol.Faults;

namespace FedActors.Core.Faults;

/// <summary>Errors in privacy settings, policies and ledgers.</summary>
public static class PrivacyFaults
{
    /// <summary>Epsilon must be greater than 0 and at most 1,000,000.</summary>
    /// <remedy>Choose a positive epsilon. As a guide, 1 gives strong protection, 4 is moderate and anything above 8 is
    /// weak ([differential-privacy.md](../concepts/differential-privacy.md)).</remedy>
    public static readonly FaultNumber EpsilonOutOfRange = new(6001, ExitCode.BadInput);

    /// <summary>Delta, the probability that the privacy guarantee fails, must be greater than 0 and less than
    /// 1.</summary>
    /// <remedy>Choose a delta well below 1/n, where n is the number of patients.</remedy>
    public static readonly FaultNumber DeltaOutOfRange = new(6002, ExitCode.BadInput);

    /// <summary>The sampling rate, which is the fraction of patients used in each step, must be between 1e-12 and
    /// 1.</summary>
    /// <remedy>Specify the probability that a patient is included in a step, or 1 if every step uses all
    /// patients.</remedy>
    public static readonly FaultNumber SamplingRateOutOfRange = new(6003, ExitCode.BadInput);

    /// <summary>The noise multiplier must be between 0.01 and 1,000,000,000. Below that range the guarantee is
    /// meaningless, and above it the privacy loss per step is smaller than the rounding error.</summary>
    /// <remedy>Specify the standard deviation of the noise divided by the clipping norm.</remedy>
    public static readonly FaultNumber NoiseMultiplierOutOfRange = new(6004, ExitCode.BadInput);

    /// <summary>The number of steps must be an integer between 1 and 1e12.</summary>
    /// <remedy>Specify the total number of noisy aggregates, which is the number of rounds times the number of local
    /// steps.</remedy>
    public static readonly FaultNumber StepsOutOfRange = new(6005, ExitCode.BadInput);

    /// <summary>FedActors could not find a noise level that satisfies this privacy budget.</summary>
    /// <remedy>Increase epsilon or delta, or use fewer steps.</remedy>
    public static readonly FaultNumber BudgetOutOfReach = new(6006, ExitCode.BadInput);

    /// <summary>The selected accountant cannot compute the privacy loss for this type of release.</summary>
    /// <remedy>Use the accountant suggested in the message.</remedy>
    public static readonly FaultNumber EventNotAccounted = new(6007, ExitCode.BadInput);

    /// <summary>A job has <c>privacy.weight</c>, but its epsilon cannot be derived. A weight is a share of a study's
    /// budget, so it needs a named job that is planned in a study with <c>privacy.epsilon</c>. The study's other jobs
    /// must state their epsilon and leave some of the budget.</summary>
    /// <remedy>List the job in the study's <c>jobs</c>, and give the study a large enough <c>privacy.epsilon</c>. To
    /// try the job alone, add <c>--study STUDY.conf</c> or <c>--set job.privacy.epsilon=1</c>.</remedy>
    public static readonly FaultNumber WeightWithoutBudget = new(6008, ExitCode.BadInput);

    /// <summary>The hospital's node did not release the dataset's profile. It has not answered in time, has met an
    /// unexpected error, or stopped after it had charged the ledger and before it had stored the profile.</summary>
    /// <remedy>Check that the node is running, and repeat <c>fedactors datasets profile</c>. If
    /// <c>fedactors privacy status</c> already lists the profile, a repeat is charged again.</remedy>
    public static readonly FaultNumber ProfileNotReleased = new(6018, ExitCode.NotReady);

    /// <summary>The job would spend more of the patients' privacy budget than remains under the policy's lifetime
    /// limit, so the hospital did not train or send anything. If the reason given is <c>BudgetReserved</c>, the
    /// remaining budget is only being held for a job that asked first, and the hub retries within seconds.
    /// <c>study propose</c> reports this error in advance if a planned job exceeds a hospital's remaining budget, or
    /// its limit for one job.</summary>
    /// <remedy>Submit a job with more noise, fewer rounds or a lower sampling rate. Restarting, renaming the job or
    /// using another hub will not help, because the hospital's own ledger tracks the spending. Only the data officer
    /// can raise the limit.</remedy>
    public static readonly FaultNumber BudgetExhausted = new(6010, ExitCode.Refused);

    /// <summary>The hospital's policy does not allow the job's privacy mode.</summary>
    /// <remedy>Change <c>job.privacy.mode</c>, or ask the data officer to add that mode to <c>modes</c> in the
    /// policy.</remedy>
    public static readonly FaultNumber ModeNotAllowed = new(6011, ExitCode.Refused);

    /// <summary>The job could commit a round with fewer hospitals than the policy requires. This error also occurs when
    /// too few hospitals have any patients the job can use, which would let them infer each other's contributions. In
    /// that case, the message identifies the column or filter that excluded the other hospitals.</summary>
    /// <remedy>Increase <c>job.participation.minimum</c>, or leave out the column in question.</remedy>
    public static readonly FaultNumber HospitalsBelowPolicy = new(6016, ExitCode.Refused);

    /// <summary>Failed attempts have used up the job's reserve, so its privacy budget cannot cover the next aggregate.
    /// This is not a policy restriction. A training job that has completed at least one step ends early with FA-6037.
    /// Any other job fails before it has a model for <c>job export</c> to return, and what it has spent is
    /// not refunded.</summary>
    /// <remedy>Use <c>fedactors rounds explain</c> to find out why the attempts failed, then resubmit the job under a
    /// new name with a higher <c>job.privacy.spare</c>. The new job is charged its epsilon again, so you may need to
    /// amend the study.</remedy>
    public static readonly FaultNumber GrantExhausted = new(6021, ExitCode.Refused);

    /// <summary>Failed attempts used up the reserve of a differentially private training job, so it skipped the steps
    /// that its budget could no longer cover. The warning in the result reports how many training steps were completed
    /// and whether any corrections or evaluation aggregates were cut short. The job's epsilon guarantee still
    /// holds.</summary>
    /// <remedy>Judge the model by its evaluation as usual, and check its calibration if corrections are missing. For
    /// future jobs, increase <c>job.privacy.spare</c>, which adds slightly more noise.</remedy>
    public static readonly FaultNumber EndedEarly = new(6037, ExitCode.Done);

    /// <summary>Another process has the ledger open for writing. Only one may do so, because two processes could spend
    /// the same budget twice.</summary>
    /// <remedy>Find the other hospital process and stop one of the two.</remedy>
    public static readonly FaultNumber LedgerLocked = new(6023, ExitCode.Refused);

    /// <summary>The ledger file contains truncated, modified or out-of-order records, and the message identifies the
    /// first of them. The hospital declines jobs with differential privacy until an operator reconciles the
    /// ledger.</summary>
    /// <remedy>Keep a copy of the file and investigate the cause. Restore an intact backup if you have one, then run
    /// <c>fedactors privacy reconcile</c> ([differential-privacy.md](../concepts/differential-privacy.md), *After a
    /// restore*).</remedy>
    public static readonly FaultNumber LedgerDamaged = new(6024, ExitCode.Refused);

    /// <summary>The ledger is older than a state that this hospital has already signed and that the hub or another
    /// hospital still holds. This means the file is an old backup or copy, or has been replaced. Because the ledger no
    /// longer reflects what has been spent since, the hospital declines jobs with differential privacy.</summary>
    /// <remedy>Investigate the cause, then run <c>fedactors privacy reconcile</c> to add the missing charges. A
    /// hospital with a new key cannot verify a state signed with its old one, so the message prints that state (the
    /// ledger head). If the ledger was restored, pass this head to <c>--witness</c>. If it was never restored or
    /// replaced, the head is false and you should notify the hub operator.</remedy>
    public static readonly FaultNumber LedgerRollback = new(6025, ExitCode.Refused);

    /// <summary>There is no ledger at this path. FedActors never creates one automatically, because a lost ledger must
    /// not be replaced by an empty one.</summary>
    /// <remedy>If no job has ever used these patients, run <c>fedactors privacy create</c>. Otherwise, restore the
    /// latest backup and run <c>fedactors privacy reconcile</c>.</remedy>
    public static readonly FaultNumber LedgerMissing = new(6026, ExitCode.Refused);

    /// <summary>The ledger and the policy have different <c>scope</c> values, so they refer to different
    /// patients.</summary>
    /// <remedy>Correct the path or the scope. A budget cannot be transferred to other patients.</remedy>
    public static readonly FaultNumber LedgerOfAnotherScope = new(6027, ExitCode.Refused);

    /// <summary>The job has the same name and plan hash as an approved job, but requests a different release. With
    /// shared noise, this happens when hospitals join or leave, because that changes each hospital's share of the
    /// noise.</summary>
    /// <remedy>Resubmit the job under a new name, using <c>start-from</c>. It needs a new budget grant, and the old one
    /// is not refunded. If the hospitals have not changed, report this error.</remedy>
    public static readonly FaultNumber PlanChanged = new(6028, ExitCode.Refused);

    /// <summary>The clipping norm, which bounds each patient's contribution to a step, must be between 1e-9 and
    /// 1e9.</summary>
    /// <remedy>Specify the norm in model units. For standardised features, start with 1.</remedy>
    public static readonly FaultNumber ClipOutOfRange = new(6031, ExitCode.BadInput);

    /// <summary>The job sets both epsilon and the noise multiplier, or neither. FedActors needs exactly one of them and
    /// calculates the other.</summary>
    /// <remedy>Set either <c>job.privacy.epsilon</c> or <c>job.privacy.noise-multiplier</c>.</remedy>
    public static readonly FaultNumber NoiseOrEpsilon = new(6032, ExitCode.BadInput);

    /// <summary>The privacy mode is incompatible with the job's other settings. Shared noise requires secure
    /// aggregation and one local step per round. In addition, the assumed number of surviving hospitals cannot exceed
    /// the number invited, and at least one survivor must be honest. Hospitals decline such jobs with the same error
    /// number.</summary>
    /// <remedy>Change the setting identified in the message, or use <c>job.privacy.mode = patient-local</c>, which has
    /// none of these requirements.</remedy>
    public static readonly FaultNumber ModeNeedsOtherSettings = new(6033, ExitCode.BadInput);

    /// <summary>The hospital declined a job with differential privacy because it has no policy or its policy file is
    /// missing.</summary>
    /// <remedy>Create a policy file for the hospital. All available keys are shown in
    /// <c>hocon/policy.conf</c>.</remedy>
    public static readonly FaultNumber PolicyMissing = new(6034, ExitCode.Refused);

    /// <summary>The hospital declined the job because its query does not return the column that identifies patients
    /// (<c>job.privacy.patient-id</c>). Without that column, every row counts as a separate patient.</summary>
    /// <remedy>Add a <c>patient</c> column to the query, or remove <c>job.privacy.patient-id</c>.</remedy>
    public static readonly FaultNumber UnitMismatch = new(6036, ExitCode.Refused);

    /// <summary>Each hospital's share of the noise is too small. Noise is drawn in whole units of the aggregate's
    /// numeric grid, and each share must be at least 8 units. Below that, the combined shares give less protection than
    /// a single draw.</summary>
    /// <remedy>Add more noise (a smaller epsilon), use a finer grid (<c>job.secure-aggregation.ring-bits = 64</c> or a
    /// smaller <c>weight-cap</c>), or lower <c>job.privacy.minimum-survivors</c>.</remedy>
    public static readonly FaultNumber NoiseShareTooSmall = new(6050, ExitCode.BadInput);

    /// <summary>Another program, such as a backup tool, modified, replaced or removed the privacy ledger while the
    /// hospital was using it, so recorded charges may have been lost. The hospital declines all jobs with differential
    /// privacy until its node is restarted.</summary>
    /// <remedy>Stop that program, restore the latest intact copy of the ledger and start the node. If a more recent
    /// copy was lost, run <c>fedactors privacy reconcile</c>
    /// ([backup.md](../deploy/backup.md#reconcile-the-ledger)).</remedy>
    public static readonly FaultNumber LedgerReplaced = new(6060, ExitCode.Refused);

    /// <summary>The ledger was written in a different format by an older or newer version of FedActors. The file is
    /// left untouched, and the hospital declines jobs with differential privacy.</summary>
    /// <remedy>Never delete the ledger, because an empty one would let jobs spend the patients' budget a second time.
    /// Either use the version that wrote it, or stop the node and have the data officer carry over the spent budget as
    /// follows. (1) With the version that wrote the ledger, run <c>fedactors privacy status --ledger OLD</c> and note
    /// the epsilon and delta spent. If that is not possible, use the policy's lifetime limits. (2) Copy
    /// <c>OLD.holdout-key</c> to <c>NEW.holdout-key</c>, and run <c>fedactors privacy create --ledger NEW --policy
    /// FILE</c> with this version. (3) Charge the spent budget with <c>fedactors privacy reconcile --ledger NEW
    /// --operator NAME --reason TEXT --epsilon E --delta D</c>. (4) Only then point the node file at the new ledger,
    /// and keep the old one for audits. A simulation stores its ledgers next to its results folder, in
    /// <c>OUT.ledgers</c>, and starts from zero if you choose a different <c>--out</c>.</remedy>
    public static readonly FaultNumber LedgerOfAnotherVersion = new(6061, ExitCode.Refused);
}
