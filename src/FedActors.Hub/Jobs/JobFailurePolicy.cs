using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Hub.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hub.Jobs;

/// <summary>Decides whether a failed attempt at a round ends the job, and with which fault.</summary>
internal static class JobFailurePolicy
{
    /// <summary>The fix for a fault whose cause lies outside the job.</summary>
    public const string Again = "What was committed stays. When the cause is gone, submit the same job file again: the "
        + "job goes on from the last committed round.";

    private const int Named = 5;

    // A hospital that restarts, or waits for its officer, is no reason to give up. One that only says so must not keep
    // a job busy forever.
    private const int MaxTransientFailures = 10;

    /// <summary>The fault that ends the job; null if another attempt may succeed.</summary>
    /// <param name="participants">Of the failed attempt.</param>
    /// <param name="failures">All attempts at this round since the job was submitted, with the failed one.</param>
    public static Fault? After(
        SignedJob job, ImmutableArray<HospitalId> participants, SupervisionProtocol.RoundFailed failed,
        ImmutableArray<FederationEvent.AttemptFailed> failures)
    {
        var quorum = job.ChooseQuorum(participants);
        var rules = quorum.Participation;
        var place = $"Round {failed.Id.Round}, attempt {failed.Id.Attempt}:";

        var refused = failed.Dropped.RemoveAll(drop => !drop.IsRefusal || IsPending(drop));
        if (AreNeeded(refused, quorum, participants.Length))
            return Refuse(rules, refused, failed, place);

        // These hospitals have tried twice already.
        var broken = failed.Dropped.RemoveAll(drop => drop is not { Reason: DropReason.Failed, Number: not null });
        if (AreNeeded(broken, quorum, participants.Length))
            return Refuse(rules, broken, failed, place);

        ImmutableArray<Dropout> ahead = [.. failed.Dropped.Where(drop => drop.Reason == DropReason.Ahead)];
        if (AreNeeded(ahead, quorum, participants.Length))
            return new Fault(HubFaults.HubBehind,
                $"{place} too few hospitals are left, since {Names(ahead)} took part in later rounds already: "
                    + "this hub's journal is older than what they remember.", "", "Submit the job under another name.");

        var counted = failures.Where(failure => failure.Number != HubFaults.JobAborted).ToList();
        var transientFailures = counted.Count(one => IsTransientFailure(one, quorum, participants.Length));
        if (counted.Count - transientFailures < rules.Attempts && transientFailures < MaxTransientFailures)
            return null;
        var isSealed = failed.Dropped.Any(drop => drop.Number == SumFaults.ReasonSealed);
        var number = isSealed ? SumFaults.ReasonSealed : failed.Number;
        return new Fault(number, $"{place} {failed.Reason}", FindKey(failed.Number), Again);
    }

    private static bool IsPending(Dropout dropout) => dropout.Reason == DropReason.ApprovalPending;

    private static bool IsTransientFailure(FederationEvent.AttemptFailed failure, Quorum quorum, int invited) =>
        failure.Number.IsAnyOf(SumFaults.SecaggSecretsLost, HubFaults.DirectAttemptLost)
            || AreNeeded([.. failure.Dropped.Where(IsPending)], quorum, invited);

    private static string FindKey(FaultNumber number)
    {
        if (number == JobFaults.TooFewHospitals)
            return "job.participation.minimum";
        return number == HubFaults.HospitalRequired ? "job.participation.require" : "";
    }

    // Whether the round can have no sum without these hospitals.
    private static bool AreNeeded(ImmutableArray<Dropout> lost, Quorum quorum, int invited)
    {
        if (lost.IsEmpty)
            return false;
        return invited - lost.Length < quorum.CountNeeded(invited)
            || lost.Any(drop => quorum.Participation.Require.Contains(drop.Hospital));
    }

    // Reports only one hospital's reason. A refusal by policy or ledger comes first, because it needs a person.
    private static Fault Refuse(
        ParticipationRules rules, ImmutableArray<Dropout> refused, SupervisionProtocol.RoundFailed failed, string round)
    {
        var first = refused.FirstOrDefault(drop => drop.Reason == DropReason.PrivacyRefused) ?? refused[0];
        var fix = first.Reason switch
        {
            DropReason.PrivacyRefused =>
                "The policy and the ledger of each hospital decide, not the hub. Ask the data officers of these "
                + "hospitals. When they have changed the policy, submit the same file again. "
                + "If a limit is the cause, ask for less in a job of another name.",
            DropReason.NotApproved => JobApprovals.WithoutThem,
            DropReason.WeightAboveCap => "Submit the job under another name, with secure-aggregation { ring-bits = 64, "
                + "weight-cap = N }. N is at least the nominal-patients of the largest hospital.",
            DropReason.Failed => $"If the script or the network must change, amend the study. {Again}",
            DropReason.CannotCatchUp => "See FA-5029 in docs/reference/errors.md.",
            _ => $"{Again} A corrected job file needs another job.name.",
        };
        // A hospital chooses its number. It must not make the hub start the job again and again.
        var number = first.Number is { } told && !told.IsAnyOf(FileFaults.JournalFailed, HubFaults.JobAborted)
            ? told
            : failed.Number;
        var lack = refused.Any(drop => rules.Require.Contains(drop.Hospital))
            ? "a hospital that the job requires is missing"
            : "too few hospitals are left";
        var verb = first.Reason == DropReason.Failed ? "failed" : "refused";
        return new Fault(number, $"{round} {lack}, since {Names(refused)} {verb}. {first.Detail}", "", fix);
    }

    private static string Names(ImmutableArray<Dropout> dropped) =>
        TruncatedList.Of(dropped.Select(drop => $"{drop.Hospital}"), Named);
}
