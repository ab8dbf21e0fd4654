using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Jobs;

/// <summary>Decides whether a failed attempt at a round ends the job, and with which fault.</summary>
public static class JobEnd
{
    /// <summary>The fix for a fault whose cause lies outside the job.</summary>
    public const string Again = "What was committed stays. When the cause is gone, submit the same job file again: the "
        + "job goes on from the last committed round.";

    private const int Named = 5;

    /// <summary>The fault that ends the job; null if another attempt may succeed.</summary>
    /// <param name="attempts">As <see cref="FederationState.AttemptsSince"/> counts them.</param>
    public static Fault? After(RoundTask round, SupervisionProtocol.RoundFailed failed, int attempts)
    {
        var rules = round.Quorum.Cohort;
        var place = $"Round {failed.Id.Round}, attempt {failed.Id.Attempt}:";

        ImmutableArray<Dropout> refused = [.. failed.Dropped.Where(drop => drop.IsRefusal)];
        if (AreNeeded(refused, round))
            return Refuse(rules, refused, failed, place);

        ImmutableArray<Dropout> ahead = [.. failed.Dropped.Where(drop => drop.Reason == DropReason.Ahead)];
        if (AreNeeded(ahead, round))
            return new Fault(HubFaults.HubBehind,
                $"{place} too few hospitals are left, since {Names(ahead)} took part in later rounds already: "
                    + "this hub's journal is older than what they remember.", "", AdviseNewName(round.Run, failed.Id));

        if (failed.Number != FileFaults.JournalFailed && attempts < rules.Attempts)
            return null;
        return new Fault(failed.Number, $"{place} {failed.Reason}", FindKey(failed.Number), Again);
    }

    private static string FindKey(FaultNumber number)
    {
        if (number == HubFaults.TooFewHospitals)
            return "job.cohort.minimum";
        return number == HubFaults.HospitalRequired ? "job.cohort.require" : "";
    }

    // Whether the round can have no sum without these hospitals.
    private static bool AreNeeded(ImmutableArray<Dropout> lost, RoundTask round)
    {
        if (lost.IsEmpty)
            return false;
        var invited = round.Cohort.Length;
        return invited - lost.Length < round.Quorum.CountNeeded(invited)
            || lost.Any(drop => round.Quorum.Cohort.Require.Contains(drop.Hospital));
    }

    private static string AdviseNewName(AnalysisRun run, RoundId failed)
    {
        if (run.Limits.IsExact || run.Model is null)
            return "Submit the job under another name.";
        if (failed.Round == 1)
            return "Submit the job under another name. This hub has no model of it.";
        return $"Submit the job under another name with start-from = {run.Job.ShortName}: it goes on from the newest "
            + "model that this hub has.";
    }

    // Reports only one hospital's reason. A refusal by policy or ledger comes first, because it needs a person.
    private static Fault Refuse(
        CohortRules rules, ImmutableArray<Dropout> refused, SupervisionProtocol.RoundFailed failed, string round)
    {
        var first = refused.FirstOrDefault(drop => drop.Reason == DropReason.PrivacyRefused) ?? refused[0];
        var fix = first.Reason switch
        {
            DropReason.PrivacyRefused =>
                "The policy and the ledger of each hospital decide, not the hub. Ask the data officers of these "
                + "hospitals. When they have changed the policy, submit the same file again. "
                + "If a limit is the cause, ask for less in a job of another name.",
            DropReason.NotApproved => Consent.WithoutThem,
            _ => $"{Again} A corrected job file needs another job.name.",
        };
        // A hospital chooses its number. It must not make the hub start the job again and again.
        var number = first.Number is { } told && !FederationState.IsInterruption(told) ? told : failed.Number;
        var lack = refused.Any(drop => rules.Require.Contains(drop.Hospital))
            ? "a hospital that the job requires is missing"
            : "too few hospitals are left";
        return new Fault(number, $"{round} {lack}, since {Names(refused)} refused. {first.Detail}", "", fix);
    }

    private static string Names(ImmutableArray<Dropout> dropped) =>
        string.Join(", ", dropped.Take(Named).Select(drop => drop.Hospital))
        + (dropped.Length > Named ? $" and {dropped.Length - Named} more" : "");
}
