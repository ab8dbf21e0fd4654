using FedActors.Core.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Privacy.Ledgers;

/// <summary>
/// A hospital's privacy-related reason for declining to take part. It uses only public numbers (the plan, the policy
/// and the ledger totals), because a refusal that depended on a patient would reveal something about them.
/// </summary>
public abstract record PrivacyRefusal(FaultNumber Number, string What, string Fix)
{
    /// <summary>The same reason as an error for an operator.</summary>
    /// <param name="where">A ledger, a policy key or a round.</param>
    public Fault ToFault(string where) => new(Number, What, where, Fix);

    /// <summary>The number and the sentence, as in a round's record.</summary>
    public sealed override string ToString() => $"{Number.Code()}: {What}";

    /// <summary>With this job, the patients would lose more privacy than the policy's lifetime limit allows.</summary>
    public sealed record BudgetExhausted(
        string Scope, BudgetLeft Left, PrivacyBudget Requested, PrivacyBudget Limit) : PrivacyRefusal(
            PrivacyFaults.BudgetExhausted,
            $"The patients in '{Scope}' do not have enough privacy budget for this job, which needs {Requested}. "
                + $"Their budget of {Limit} is {Left}.",
            "Submit a job with a smaller epsilon. Only the hospital's data officer can raise the limit, "
                + "in the policy file.");

    /// <summary>The job has made all its granted releases.</summary>
    public sealed record GrantExhausted(string Job, long Releases) : PrivacyRefusal(
        PrivacyFaults.GrantExhausted, $"The job '{Job}' has too few of its {Releases} releases left for this round.",
        "Submit the job under a different name, with a higher job.privacy.spare.");

    /// <summary>The job has its grants already, and its study pays for it only once.</summary>
    public sealed record JobRepeated(string Job) : PrivacyRefusal(
        StudyFaults.JobRunsOnce, $"The job '{Job}' has already spent its share of the study's budget.",
        "A job runs only once, so submit it under a different name.");

    /// <summary>The release differs from the one that was granted for this name and plan hash.</summary>
    public sealed record PlanChanged(string Job) : PrivacyRefusal(
        PrivacyFaults.PlanChanged, $"The job '{Job}' asks for a release that differs from the approved one.",
        "With shared noise, this happens if the number of hospitals changes. Submit the job under a different name, "
            + "with start-from. The new job needs a new grant.");

    /// <summary>The ledger cannot be written. The hospital releases nothing that it cannot record.</summary>
    public sealed record LedgerUnavailable(string Reason) : PrivacyRefusal(
        StudyFaults.LedgerUnavailable, $"The ledger cannot be written: {Reason}",
        "Check that the disk is available and has free space, then restart the hospital's node.");

    /// <summary>Another process is using the ledger.</summary>
    public sealed record LedgerLocked() : PrivacyRefusal(
        PrivacyFaults.LedgerLocked, "Another process is using the ledger.",
        "Stop the other process. Only one process can use a ledger.");

    /// <summary>The file was changed or cut off.</summary>
    public sealed record LedgerDamaged(long Sequence, string Reason) : PrivacyRefusal(
        PrivacyFaults.LedgerDamaged, $"The ledger is damaged at record {Sequence}: {Reason}",
        "Find the cause, then run 'fedactors privacy reconcile', which charges the cost of missing records.");

    /// <summary>The file has an older or a newer format.</summary>
    public sealed record LedgerOfAnotherVersion(int Version) : PrivacyRefusal(
        PrivacyFaults.LedgerOfAnotherVersion,
        $"Another version of FedActors wrote this ledger. It has format {Version}, and this program reads only "
            + $"format {LedgerCodec.Version}. The ledger was not changed.",
        "Keep this file: the budget in it stays spent. Use the version that wrote it, or ask the data officer to "
            + "carry the spent budget over, as docs/reference/errors.md describes.");

    /// <summary>A witness has a signed head of this ledger that does not match its records.</summary>
    /// <param name="Own">The head that the hospital shows, or null if it shows none.</param>
    public sealed record LedgerRollback(LedgerHead? Own, LedgerHead Witnessed) : PrivacyRefusal(
        PrivacyFaults.LedgerRollback,
        Own switch
        {
            null => $"The hospital shows no ledger, but it had already signed record {Witnessed.Sequence}.",
            { } own when own.Sequence < Witnessed.Sequence =>
                $"The ledger ends at record {own.Sequence}, but it had already signed record {Witnessed.Sequence}.",
            _ => $"The ledger's record {Witnessed.Sequence} differs from the one that it had signed.",
        } + " The ledger was restored or replaced.",
        "Find the cause, then run 'fedactors privacy reconcile', which charges the difference.");

    /// <summary>The hub has a head that does not match the ledger, and that the hospital's present key has not signed.
    /// </summary>
    public sealed record LedgerDisputed(LedgerHead Claimed) : PrivacyRefusal(
        PrivacyFaults.LedgerRollback,
        $"The hub reports a head that is not in this ledger: '{Claimed}'. The hospital's current key has not signed "
            + "it. If the hospital has a new key and a restored ledger, pass this head to "
            + "'privacy reconcile --witness'.",
        "If the ledger was never restored or replaced, the head is false. Tell the hub's operator.");

    /// <summary>The ledger file was changed by another program.</summary>
    public sealed record LedgerReplaced() : PrivacyRefusal(
        PrivacyFaults.LedgerReplaced,
        "Another program changed, replaced or removed the ledger while this node was using it.",
        "Stop that program, restore the newest undamaged copy of the ledger, and then restart the hospital's node.");

    /// <summary>The ledger file in the policy does not exist.</summary>
    public sealed record LedgerMissing() : PrivacyRefusal(
        PrivacyFaults.LedgerMissing, "The ledger file does not exist.",
        "For new patients, run 'fedactors privacy create'. If the ledger was lost, restore a backup and reconcile it.");

    /// <summary>The ledger belongs to other patients.</summary>
    public sealed record LedgerOfAnotherScope(string Asked, string Found) : PrivacyRefusal(
        PrivacyFaults.LedgerOfAnotherScope, $"The ledger belongs to '{Found}', not to '{Asked}'.",
        "If these are the same patients, put the previous scope back into the policy. Only other patients get another "
            + "ledger.");

    /// <summary>The job breaks a rule of the hospital's policy.</summary>
    /// <param name="Rule">The policy's key.</param>
    /// <param name="Asked">The job's value.</param>
    /// <param name="Allowed">The policy's condition.</param>
    public sealed record AgainstPolicy(FaultNumber Page, string Rule, string Asked, string Allowed) : PrivacyRefusal(
        Page, $"The policy's {Rule} requires {Allowed}, but the job has {Asked}.",
        "Change the job, or ask the hospital's data officer to change the policy.");

    /// <summary>The job and the hospital's data define a patient differently.</summary>
    /// <param name="Asked">The job's patient-id.</param>
    /// <param name="Own">The column that identifies a patient in the hospital's data. Null if each row is a
    /// patient.</param>
    public sealed record UnitMismatch(string Asked, string? Own) : PrivacyRefusal(
        PrivacyFaults.UnitMismatch,
        $"The job identifies patients by '{Asked}'. In this hospital's data, "
            + (Own is null ? "each row is a patient." : $"patients are identified by '{Own}'."),
        "Make the hospital's query return a column with this name, or remove job.privacy.patient-id.");

    /// <summary>The offered plan cannot give its privacy guarantee.</summary>
    /// <param name="Fault">The first error in the plan.</param>
    public sealed record PlanFaulty(Fault Fault) : PrivacyRefusal(Fault.Number, Fault.What, Fault.Fix);

    /// <summary>The job uses differential privacy, but this hospital has no policy or ledger for it.</summary>
    public sealed record PolicyMissing() : PrivacyRefusal(
        PrivacyFaults.PolicyMissing, "The job needs a privacy policy and a ledger, but this hospital has none.",
        "Set up a policy file and a ledger at the hospital.");
}
