using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors;

/// <summary>Where a study stands at one hospital.</summary>
public enum ApprovalStatus
{
    /// <summary>The hospital has not answered, or its data officer has not decided yet.</summary>
    Pending,

    /// <summary>The study's planned jobs may run.</summary>
    Approved,

    /// <summary>The hospital's policy or its data officer has refused the study.</summary>
    Refused,

    /// <summary>The hospital had approved the study, but has left it.</summary>
    Withdrawn,

    /// <summary>The study is past its last day, or its researchers have retracted it.</summary>
    Ended,
}

/// <summary>One hospital's answer to a study.</summary>
/// <param name="Hospital">The hospital's name.</param>
/// <param name="Status">Its decision so far.</param>
/// <param name="Reason">The hospital's explanation; empty if it gave none. An approval can also have one, for example
/// if the hospital lacks the analysis of a planned job.</param>
public sealed record HospitalDecision(string Hospital, ApprovalStatus Status, string Reason)
{
    /// <summary>Describes the decision in one line.</summary>
    public override string ToString() => $"{Hospital}: {Status}. {Reason}".TrimEnd();

    internal static HospitalDecision From(StudyStatus.Approval approval)
    {
        var status = approval.Answer switch
        {
            "approved" => ApprovalStatus.Approved,
            "refused" => ApprovalStatus.Refused,
            "withdrawn" => ApprovalStatus.Withdrawn,
            "ended" or "retracted" => ApprovalStatus.Ended,
            _ => ApprovalStatus.Pending,
        };
        return new HospitalDecision(approval.Hospital, status, UntrustedText.Sanitize(approval.Reason ?? ""));
    }

    /// <returns>False if it is worth waiting for more decisions.</returns>
    /// <exception cref="FaultException">The study can no longer get every approval.</exception>
    internal static bool AreAllApproved(IReadOnlyList<HospitalDecision> decisions, string study)
    {
        if (decisions.Any(decision => decision.Status == ApprovalStatus.Ended))
            throw new FaultException(new Fault(
                StudyFaults.StudyEnded, "The study has ended or was retracted.", study, "Propose a new study."));
        var refusals = decisions
            .Where(decision => decision.Status is ApprovalStatus.Refused or ApprovalStatus.Withdrawn).ToList();
        if (refusals.Count > 0)
            throw new FaultException(new Fault(StudyFaults.ApprovalRefused,
                $"Not every hospital is taking part. {string.Join(' ', refusals)}", study,
                "Ask the data officers what to change, or amend the study to leave these hospitals out."));
        return decisions.All(decision => decision.Status == ApprovalStatus.Approved);
    }
}
