using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Core.Rounds;

/// <summary>Decides whether a failed attempt at a round ends the job, and with which fault.</summary>
public static class JobEnd
{
    /// <summary>The fix for a fault whose cause lies outside the job.</summary>
    public const string Again = "What was committed stays. When the cause is gone, submit the same job file again: the "
        + "job goes on from the last committed round.";

    private const int Named = 5;

    /// <summary>The fault that ends the job; null if another attempt may succeed.</summary>
    /// <param name="hospitals">The number of hospitals in the roster.</param>
    /// <param name="attempts">As <see cref="FederationState.AttemptsSince"/> counts them.</param>
    public static Fault? After(JobPlan plan, int hospitals, SupervisionProtocol.RoundFailed failed, int attempts)
    {
        var cohort = FederationState.CohortSize(hospitals, plan.CohortRules);
        var round = $"Round {failed.Id.Round}, attempt {failed.Id.Attempt}:";
        if (Lost(drop => drop.IsRefusal) is [_, ..] refused)
            return Refuse(plan, refused, failed, round);
        if (Lost(drop => drop.Reason == DropReason.Ahead) is [_, ..] ahead)
            return new Fault(FaultNumber.HubBehind,
                $"{round} too few hospitals are left, since {Names(ahead)} took part in later rounds already: "
                    + "this hub's journal is older than what they remember.", "",
                plan.IsExactFit ? "Submit the job under another name."
                : failed.Id.Round == 1 ? "Submit the job under another name. This hub has no model of it."
                : $"Submit the job under another name with start-from = {plan.ShortName}: it goes on from the newest "
                    + "model that this hub has.");
        if (failed.Number != FaultNumber.JournalFailed && attempts < plan.Cohort.Attempts)
            return null;
        return new Fault(failed.Number, $"{round} {failed.Reason}", failed.Number switch
        {
            FaultNumber.TooFewHospitals => "job.cohort.minimum",
            FaultNumber.HospitalRequired => "job.cohort.require",
            _ => "",
        }, Again);

        // The hospitals that dropped out for this reason, if too few others are left; else none.
        ImmutableArray<Dropout> Lost(Func<Dropout, bool> hasReason)
        {
            ImmutableArray<Dropout> lost = [.. failed.Dropped.Where(hasReason)];
            return cohort - lost.Length < RoundCode.SurvivorsNeeded(plan, cohort)
                || lost.Any(drop => plan.Cohort.Require.Contains(drop.Hospital))
                ? lost
                : [];
        }
    }

    // Reports only one hospital's reason. A refusal by policy or ledger comes first, because it needs a person.
    private static Fault Refuse(
        JobPlan plan, ImmutableArray<Dropout> refused, SupervisionProtocol.RoundFailed failed, string round)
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
        var lack = refused.Any(drop => plan.Cohort.Require.Contains(drop.Hospital))
            ? "a hospital that the job requires is missing"
            : "too few hospitals are left";
        return new Fault(number, $"{round} {lack}, since {Names(refused)} refused. {first.Detail}", "", fix);
    }

    private static string Names(ImmutableArray<Dropout> dropped) =>
        string.Join(", ", dropped.Take(Named).Select(drop => drop.Hospital))
        + (dropped.Length > Named ? $" and {dropped.Length - Named} more" : "");
}
