using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Hub.RoundSupervisors;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hub.Coordinators;

/// <summary>Decides whether a failed attempt at a round ends the job, and with which error.</summary>
internal static class JobFailurePolicy
{
    /// <summary>The fix for a fault whose cause lies outside the job.</summary>
    public const string ResubmitAdvice =
        "Committed aggregations are kept. Once the cause is fixed, submit the same job file again to continue from the "
        + "last one.";

    private const int MaxNamesShown = 5;

    // A restart or a pending approval does not count as a regular failed attempt. This separate limit stops a hospital
    // from blocking a job forever by claiming such a state.
    private const int MaxTransientFailures = 10;

    /// <summary>The fault that ends the job; null if another attempt may succeed.</summary>
    /// <param name="participants">Of the failed attempt.</param>
    /// <param name="failures">All attempts at this round since the job was submitted, with the failed one.</param>
    public static Fault? FindFatalFault(
        Quorum quorum, ImmutableArray<HospitalId> participants, SupervisionProtocol.RoundFailed failed,
        ImmutableArray<FederationEvent.AttemptFailed> failures)
    {
        var rules = quorum.Participation;
        var prefix = $"Aggregation {failed.Id.Round}, attempt {failed.Id.Attempt}:";

        var refused = failed.Dropped.RemoveAll(drop => !drop.IsRefusal || IsPending(drop));
        if (BreaksQuorum(refused, quorum, participants.Length))
            return FindOfficersRefusal(refused) ?? CreateRefusalFault(rules, refused, failed, prefix);

        // These hospitals have tried twice already.
        var crashed = failed.Dropped.RemoveAll(drop => drop is not { Reason: DropReason.Failed, Number: not null });
        if (BreaksQuorum(crashed, quorum, participants.Length))
            return CreateRefusalFault(rules, crashed, failed, prefix);

        ImmutableArray<Dropout> ahead = [.. failed.Dropped.Where(drop => drop.Reason == DropReason.Ahead)];
        if (BreaksQuorum(ahead, quorum, participants.Length))
            return new Fault(HubFaults.HubBehind,
                $"{prefix} too few hospitals are left, since {FormatNames(ahead)} took part in later aggregations: "
                    + "this hub's journal is older than what they remember.", "", "Submit the job under another name.");

        var countedFailures = failures.Where(failure => failure.Number != HubFaults.JobAborted).ToList();
        var transientFailures =
            countedFailures.Count(attemptFailed => IsTransientFailure(attemptFailed, quorum, participants.Length));
        if (countedFailures.Count - transientFailures < rules.Attempts && transientFailures < MaxTransientFailures)
            return null;
        if (FindOfficersRefusal(refused) is { } refusal && failed.Number == SumFaults.ResultHeld)
            return refusal;
        var isSealed = failed.Dropped.Any(drop => drop.Number == SumFaults.ReasonSealed);
        var number = isSealed ? SumFaults.ReasonSealed : failed.Number;
        return new Fault(number, $"{prefix} {failed.Reason}", GetSettingKey(failed.Number), ResubmitAdvice);
    }

    /// <summary>Whether the next attempt ends the job's stage early. If other hospitals were missing beside those that
    /// cannot pay, they get one more chance, because they may be enough for the step.</summary>
    /// <param name="failures">The failed attempts at the open round, in order.</param>
    public static bool EndsStage(IReadOnlyList<FederationEvent.AttemptFailed> failures)
    {
        if (failures is not [.., var last] || !IsUnpaid(last))
            return false;
        return last.Dropped.All(drop => drop.Reason == DropReason.StepUnpaid) || failures.Count(IsUnpaid) > 1;
    }

    // A direct attempt does not show whether the other hospitals are enough, so a guarded one follows first.
    private static bool IsUnpaid(FederationEvent.AttemptFailed failure) =>
        failure.Number != HubFaults.DirectAttemptLost
            && failure.Dropped.Any(drop => drop.Reason == DropReason.StepUnpaid);

    private static bool IsPending(Dropout dropout) => dropout.Reason == DropReason.ApprovalPending;

    private static bool IsTransientFailure(FederationEvent.AttemptFailed failure, Quorum quorum, int invited) =>
        failure.Number.IsAnyOf(SumFaults.SecaggSecretsLost, HubFaults.DirectAttemptLost)
            || IsUnpaid(failure)
            || BreaksQuorum([.. failure.Dropped.Where(IsPending)], quorum, invited);

    private static string GetSettingKey(FaultNumber number)
    {
        if (number == JobFaults.TooFewHospitals)
            return "job.participation.minimum";
        return number == HubFaults.HospitalRequired ? "job.participation.require" : "";
    }

    // Whether the round can have no sum without these hospitals.
    private static bool BreaksQuorum(ImmutableArray<Dropout> lost, Quorum quorum, int invited)
    {
        if (lost.IsEmpty)
            return false;
        return invited - lost.Length < quorum.CountNeeded(invited)
            || lost.Any(drop => quorum.Participation.Require.Contains(drop.Hospital));
    }

    // It quotes every officer, and names no round. So the researchers may read it while the job is under review.
    private static Fault? FindOfficersRefusal(ImmutableArray<Dropout> refused)
    {
        var code = $"{StudyFaults.ApprovalRefused.Code()}: ";
        var reasons = refused.Where(drop => drop.Number == StudyFaults.ApprovalRefused)
            .GroupBy(drop => drop.Detail.Replace(code, "", StringComparison.Ordinal))
            .Select(drops => $"{FormatNames([.. drops])}: {Sentence.Complete(drops.Key)}").ToList();
        return reasons.Count == 0
            ? null
            : new Fault(StudyFaults.ApprovalRefused, string.Join(' ', reasons), "", JobApprovals.WithoutThem);
    }

    // Reports only one hospital's reason. A refusal by policy or ledger comes first, because it needs a person.
    private static Fault CreateRefusalFault(
        ParticipationRules rules, ImmutableArray<Dropout> refused, SupervisionProtocol.RoundFailed failed,
        string prefix)
    {
        var first = refused.FirstOrDefault(drop => drop.Reason == DropReason.PrivacyRefused) ?? refused[0];
        var fix = first.Reason switch
        {
            DropReason.ReserveSpent =>
                "The job cannot continue, and its releases stay spent. Submit it under another name, with a higher "
                + "job.privacy.spare. If the study has too little budget left for that, amend the study first.",
            DropReason.PrivacyRefused =>
                "Each hospital's policy and ledger decide this, not the hub. Ask these hospitals' data officers and, "
                + "once they have changed the policy, submit the same file again. If a limit is the cause, ask for "
                + "less in a job with a new name.",
            DropReason.NotApproved => JobApprovals.WithoutThem,
            DropReason.WeightAboveCap => "Submit the job under another name, with secure-aggregation { ring-bits = 64, "
                + "weight-cap = N }. N is at least the nominal-patients of the largest hospital.",
            DropReason.Failed => $"If the script or the network must change, amend the study. {ResubmitAdvice}",
            DropReason.CannotCatchUp => "See FA-5029 in docs/reference/errors.md.",
            _ => $"{ResubmitAdvice} A corrected job file needs another job.name.",
        };
        // The hospital chooses the fault number. Ignore numbers that would make the hub restart the job endlessly.
        var number = first.Number is { } reportedNumber
            && !reportedNumber.IsAnyOf(FileFaults.JournalFailed, HubFaults.JobAborted)
            ? reportedNumber
            : failed.Number;
        var consequence = refused.Any(drop => rules.Require.Contains(drop.Hospital))
            ? "a required hospital is missing"
            : "too few hospitals are left";
        var verb = first.Reason == DropReason.Failed ? "failed" : "refused";
        return new Fault(
            number, $"{prefix} {consequence} because {FormatNames(refused)} {verb}. {first.Detail}", "", fix);
    }

    private static string FormatNames(ImmutableArray<Dropout> dropped) =>
        TruncatedList.Of(dropped.Select(drop => $"{drop.Hospital}"), MaxNamesShown);
}
