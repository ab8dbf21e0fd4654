using FedActors.Protocol.Faults;

namespace FedActors.Core.Faults;

/// <summary>Faults of privacy settings, policies and ledgers.</summary>
public static class PrivacyFaults
{
    /// <summary>Epsilon must be above 0 and at most 1,000,000.</summary>
    /// <remedy>Choose an epsilon above 0. An epsilon of 1 is strong protection and 4 is moderate. Above 8 the
    /// protection is weak ([differential-privacy.md](../concepts/differential-privacy.md)).</remedy>
    public static readonly FaultNumber EpsilonOutOfRange = new(6001, ExitCode.BadInput);

    /// <summary>Delta must be above 0 and below 1. It is the probability that the privacy guarantee fails.</summary>
    /// <remedy>Choose a delta well below 1 divided by the number of patients.</remedy>
    public static readonly FaultNumber DeltaOutOfRange = new(6002, ExitCode.BadInput);

    /// <summary>The sampling rate must be from 1e-12 to 1. It is the share of patients that each step uses.</summary>
    /// <remedy>Give the probability that a patient takes part in a step. Write 1 if all patients take part in every
    /// step.</remedy>
    public static readonly FaultNumber SamplingRateOutOfRange = new(6003, ExitCode.BadInput);

    /// <summary>The noise multiplier must be from 0.01 to 1,000,000,000. Below this range the guarantee is meaningless.
    /// Above it, the privacy loss of one step is smaller than the rounding errors.</summary>
    /// <remedy>Give the standard deviation of the noise divided by the clipping norm.</remedy>
    public static readonly FaultNumber NoiseMultiplierOutOfRange = new(6004, ExitCode.BadInput);

    /// <summary>The number of steps must be a whole number from 1 to 1e12.</summary>
    /// <remedy>Give the total number of noisy sums: rounds times local steps.</remedy>
    public static readonly FaultNumber StepsOutOfRange = new(6005, ExitCode.BadInput);

    /// <summary>FedActors found no noise that meets this privacy budget.</summary>
    /// <remedy>Raise epsilon or delta, or use fewer steps.</remedy>
    public static readonly FaultNumber BudgetOutOfReach = new(6006, ExitCode.BadInput);

    /// <summary>This accountant cannot compute the privacy loss of this kind of release.</summary>
    /// <remedy>Use the accountant that the message names.</remedy>
    public static readonly FaultNumber EventNotAccounted = new(6007, ExitCode.BadInput);

    /// <summary>The job would spend more of the patients' privacy budget than is left under the policy's lifetime
    /// limit. The hospital did not train and sent nothing. With the reason <c>BudgetReserved</c>, it only keeps the
    /// rest for another job that asked first, and the hub asks again within seconds.</summary>
    /// <remedy>Submit a job with more noise, fewer rounds or a smaller sampling rate. A restart, another job name or
    /// another hub does not help: the hospital's ledger counts what its patients have spent. Only the data officer can
    /// raise the limit.</remedy>
    public static readonly FaultNumber BudgetExhausted = new(6010, ExitCode.Refused);

    /// <summary>The hospital's policy does not allow the job's privacy mode.</summary>
    /// <remedy>Change <c>job.privacy.mode</c>, or ask the data officer to add it to the policy's <c>modes</c>.</remedy>
    public static readonly FaultNumber ModeNotAllowed = new(6011, ExitCode.Refused);

    /// <summary>The job can commit a round with fewer hospitals than the policy requires. Or fewer hospitals than that
    /// have a patient whom the job can use, so that they could read each other's share. The fault then names the column
    /// or filter that removed the others.</summary>
    /// <remedy>Raise <c>job.participation.minimum</c>. Or leave that column out.</remedy>
    public static readonly FaultNumber HospitalsBelowPolicy = new(6016, ExitCode.Refused);

    /// <summary>Failed attempts have used up the job's reserve, so its privacy budget cannot pay for the next sum. No
    /// policy is the cause. A training that has completed a step ends early with FA-6037. Any other job fails, and its
    /// epsilon stays spent. It has no model yet that <c>job export</c> could give you.</summary>
    /// <remedy>Find out why the attempts failed with <c>fedactors rounds explain</c>. Then submit the job under another
    /// name, with a higher <c>job.privacy.spare</c>. The new job costs its epsilon again, so the study may need an
    /// amendment.</remedy>
    public static readonly FaultNumber GrantExhausted = new(6021, ExitCode.Refused);

    /// <summary>A warning in a result. Failed attempts used up the reserve of a training with differential privacy, so
    /// it left out the steps that its budget could no longer pay for. The warning counts the completed training steps,
    /// and any corrections or evaluation sums that were cut short. The job's epsilon still holds.</summary>
    /// <remedy>Judge the model by its evaluation, as usual. If corrections are missing, check its calibration. Give
    /// later jobs a higher <c>job.privacy.spare</c>, which adds a little noise.</remedy>
    public static readonly FaultNumber EndedEarly = new(6037, ExitCode.Done);

    /// <summary>Another process has the ledger open for writing. Two processes could spend the same budget
    /// twice.</summary>
    /// <remedy>Find the other hospital process and stop one of the two.</remedy>
    public static readonly FaultNumber LedgerLocked = new(6023, ExitCode.Refused);

    /// <summary>The ledger file is damaged. Records are cut off, changed or in the wrong order. The message names the
    /// first damaged record. The hospital declines jobs with differential privacy until an operator reconciles the
    /// ledger.</summary>
    /// <remedy>Keep a copy of the file and find the cause. If you have an undamaged backup, restore it. Then run
    /// <c>fedactors privacy reconcile</c> ([differential-privacy.md](../concepts/differential-privacy.md), *After a
    /// restore*).</remedy>
    public static readonly FaultNumber LedgerDamaged = new(6024, ExitCode.Refused);

    /// <summary>The ledger is older than a state that this hospital has already signed. The hub or another hospital
    /// still has the signed state. The file is an old backup or a copy, or was replaced. The hospital declines jobs
    /// with differential privacy, because the ledger no longer shows what was spent since then.</summary>
    /// <remedy>Find the cause. Then run <c>fedactors privacy reconcile</c>, which adds the missing costs. If the
    /// hospital has a new key, it cannot check a state that its former key has signed. The message then gives this
    /// head. Pass it to <c>--witness</c> if the ledger was restored. If the ledger was never restored or replaced, the
    /// head is false: tell the hub's operator.</remedy>
    public static readonly FaultNumber LedgerRollback = new(6025, ExitCode.Refused);

    /// <summary>There is no ledger at this path. FedActors never creates a ledger automatically, because a lost ledger
    /// must not be replaced by an empty one.</summary>
    /// <remedy>If no job has ever used these patients, run <c>fedactors privacy create</c>. Otherwise restore the
    /// newest backup and run <c>fedactors privacy reconcile</c>.</remedy>
    public static readonly FaultNumber LedgerMissing = new(6026, ExitCode.Refused);

    /// <summary>The ledger belongs to other patients than the policy. Their <c>scope</c> differs.</summary>
    /// <remedy>Correct the path or the scope. A budget cannot be moved to other patients.</remedy>
    public static readonly FaultNumber LedgerOfAnotherScope = new(6027, ExitCode.Refused);

    /// <summary>The job has the name and the plan hash of an approved job, but asks for a different release. With
    /// shared noise, this happens if hospitals join or leave, because each hospital's share of the noise
    /// changes.</summary>
    /// <remedy>Submit the job under another name, with <c>start-from</c>. It needs a new grant, and the old one stays
    /// spent. If the hospitals have not changed, report the error.</remedy>
    public static readonly FaultNumber PlanChanged = new(6028, ExitCode.Refused);

    /// <summary>The clipping norm must be from 1e-9 to 1e9. It limits what one patient can add to a step.</summary>
    /// <remedy>Give a norm in model units. For standardised features, start with 1.</remedy>
    public static readonly FaultNumber ClipOutOfRange = new(6031, ExitCode.BadInput);

    /// <summary>The job sets both epsilon and the noise multiplier, or neither. Set exactly one; FedActors calculates
    /// the other.</summary>
    /// <remedy>Keep either <c>job.privacy.epsilon</c> or <c>job.privacy.noise-multiplier</c>.</remedy>
    public static readonly FaultNumber NoiseOrEpsilon = new(6032, ExitCode.BadInput);

    /// <summary>The privacy mode does not fit the other settings. Shared noise needs secure sums and one local step per
    /// round. The assumed number of remaining hospitals cannot exceed the number of invited ones, and at least one of
    /// them must be honest. A hospital declines such a job with the same number.</summary>
    /// <remedy>Change the setting that the message names, or set <c>job.privacy.mode = patient-local</c>, which has
    /// none of these requirements.</remedy>
    public static readonly FaultNumber ModeNeedsOtherSettings = new(6033, ExitCode.BadInput);

    /// <summary>The job uses differential privacy, but the hospital has no policy or its policy file is missing. A
    /// hospital without a policy declines such jobs.</summary>
    /// <remedy>Give the hospital a policy file. <c>hocon/policy.conf</c> shows every key.</remedy>
    public static readonly FaultNumber PolicyMissing = new(6034, ExitCode.Refused);

    /// <summary>The job protects patients by a column (<c>job.privacy.patient-id</c>), but the hospital's query has no
    /// such column, so that each row counts as a patient. The hospital declines the job.</summary>
    /// <remedy>Let the query return a column <c>patient</c>, or remove <c>job.privacy.patient-id</c>.</remedy>
    public static readonly FaultNumber UnitMismatch = new(6036, ExitCode.Refused);

    /// <summary>Each hospital's share of the noise is too small. Noise is drawn in whole units of the sum's number
    /// grid, and a share must be at least 8 units. Below this limit, the sum of the shares does not protect as well as
    /// one draw.</summary>
    /// <remedy>Add more noise (a smaller epsilon), use a finer grid (<c>job.secure-aggregation.ring-bits = 64</c> or a
    /// smaller <c>weight-cap</c>), or lower <c>job.privacy.minimum-survivors</c>.</remedy>
    public static readonly FaultNumber NoiseShareTooSmall = new(6050, ExitCode.BadInput);

    /// <summary>Another program, for example a backup tool, changed, replaced or removed the privacy ledger while the
    /// hospital was using it. Recorded costs may be lost. The hospital declines every job with differential privacy
    /// until its node is started again.</summary>
    /// <remedy>Stop that program. Restore the newest undamaged copy of the ledger, and start the node. If a newer copy
    /// is lost, run <c>fedactors privacy reconcile</c>
    /// ([backup.md](../deploy/backup.md#reconcile-the-ledger)).</remedy>
    public static readonly FaultNumber LedgerReplaced = new(6060, ExitCode.Refused);

    /// <summary>An older or a newer version of FedActors wrote the ledger, in another format. The file stays unchanged.
    /// The hospital declines jobs with differential privacy.</summary>
    /// <remedy>Never delete the ledger: an empty one would let jobs spend the patients' budget a second time. Use the
    /// version that wrote it. Or stop the node, and let the data officer carry the spent budget over: 1. Run
    /// <c>fedactors privacy status --ledger OLD</c> with the version that wrote the ledger. Note the spent epsilon and
    /// delta. If you cannot, take the policy's lifetime limits. 2. Copy <c>OLD.holdout-key</c> to
    /// <c>NEW.holdout-key</c>. Run <c>fedactors privacy create --ledger NEW --policy FILE</c> with this version. 3.
    /// Charge the spent budget: <c>fedactors privacy reconcile --ledger NEW --operator NAME --reason TEXT --epsilon E
    /// --delta D</c>. 4. Only then name the new ledger in the node file. Keep the old one for audits. A simulation
    /// keeps its ledgers beside its folder, in <c>OUT.ledgers</c>. With another <c>--out</c>, it counts from
    /// zero.</remedy>
    public static readonly FaultNumber LedgerOfAnotherVersion = new(6061, ExitCode.Refused);
}
