namespace FedActors.Protocol.Messages;

/// <summary>Describes phases and drop reasons for operators.</summary>
public static class RoundDescriptions
{
    /// <summary>The advice if the deadline of a phase has ended a secure sum.</summary>
    public const string RaisePhaseDeadline =
        "If the hospitals are only slow, raise job.secure-aggregation.phase-deadline.";

    private const string RetryAdvice = "After a change, 'job pause' and 'job resume' make a running job ask it again.";

    /// <summary>Describes a phase. The text follows "the round is".</summary>
    public static string Describe(RoundPhase phase) => phase switch
    {
        RoundPhase.NotOpened => "not open yet",
        RoundPhase.Keys => "agreeing on new keys",
        RoundPhase.Training => "training at the hospitals",
        RoundPhase.MaskedInput => "collecting masked updates",
        RoundPhase.Consistency => "collecting signatures on the list of hospitals in the sum",
        RoundPhase.Unmask => "collecting the shares that remove the masks",
        RoundPhase.Commit => "saving the sum",
        RoundPhase.Signing => "collecting signatures on the result",
        RoundPhase.Closed => "closed",
        RoundPhase.Aborted => "ended without a sum",
        _ => throw new ArgumentOutOfRangeException(nameof(phase), phase, "No such phase."),
    };

    /// <summary>What happened to a hospital that dropped out, and what to do about it.</summary>
    public static (string What, string Fix) Describe(DropReason reason) => reason switch
    {
        DropReason.Silent => ("It did not answer in time, or the hub could not reach it.",
            "See 'hospitals list'. If the hospital is suspended, run 'hospitals resume'. If it is offline, check its "
                + "process and its connection. If it is connected, its training takes longer than "
                + "job.participation.deadline, or it makes no progress for longer than "
                + "job.secure-aggregation.phase-deadline."),
        DropReason.Refused => ("Its own rules or its data do not fit this job.",
            "The detail begins with an error number. Look it up in docs/reference/errors.md to see what to change. "
                + RetryAdvice),
        DropReason.CannotCatchUp => ("It lacks an earlier sum or its key, so it can no longer take part in this job.",
            "See FA-5029 in docs/reference/errors.md."),
        DropReason.Malformed => ("It sent a message that the protocol does not allow.",
            "Check that it runs the same version as the hub. If it does, report the bug. If the detail begins with an "
                + "error number, look it up in docs/reference/errors.md."),
        DropReason.WeightAboveCap => ("Its nominal-patients is above the limit of the plan for one hospital.",
            "Raise job.secure-aggregation.weight-cap and submit the job under another name."),
        DropReason.Withdrew => ("It left the attempt. Its own log says why.",
            "The detail begins with an error number. Look it up in docs/reference/errors.md."),
        DropReason.PrivacyRefused => ("Its privacy policy or its ledger does not allow the job.",
            "Ask its data officer. 'fedactors policy test' and 'privacy status --ledger' there show the reason. "
                + RetryAdvice),
        DropReason.NotApproved => ("It has not approved this job, or it has left the study.",
            "'study show' gives each hospital's answer. Ask its data officer."),
        DropReason.ApprovalPending => ("The job is waiting for its data officer.",
            "'study show' gives each hospital's answer. The hospital will take part again when its officer has acted."),
        DropReason.StateNotKept => ("It could not write its records, so it sent no update.",
            "Check the free space and the permissions of its data folder."),
        DropReason.Failed => ("Its script, network or node failed.",
            "See the detail, and ask for its log. The next aggregation will invite the hospital again."),
        DropReason.NeedsKeys => ("It was restarted or, more rarely, the study's members or data have changed.",
            "No action is needed, because it rejoins the job automatically. If nobody restarted it, read its log."),
        DropReason.Rejected => ("It rejected a sum that failed its check.",
            "Tell the federation's office. See FA-5016 in docs/reference/errors.md."),
        DropReason.Done or DropReason.OtherDraw => ("It expected a different aggregation from most other hospitals.",
            "Check that it runs the same version as the others."),
        DropReason.Held => ("It does not sign or release the result yet.", "See FA-5031 in docs/reference/errors.md."),
        DropReason.BudgetReserved => ("It has reserved the rest of its privacy budget for another job that "
            + "asked first.",
            "Nothing was charged. The next attempt shows whether the other job has used that budget."),
        DropReason.ReserveSpent => ("Failed attempts have used up the job's reserve at this hospital.",
            "If the job fails, submit it under another name, with a higher job.privacy.spare."),
        DropReason.StepUnpaid => ("It cannot pay for this step, because failed attempts have used up the reserve.",
            "No action is needed. If too few hospitals can pay for a step, the training ends early. See FA-6037 in "
                + "docs/reference/errors.md."),
        DropReason.Ahead => ("It already took part in a later aggregation.",
            "The hub's database was restored from an older copy. See docs/deploy/backup.md."),
        _ => throw new ArgumentOutOfRangeException(nameof(reason), reason, "No such reason."),
    };
}
