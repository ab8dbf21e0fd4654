using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>Decides whether the remaining hospitals are enough to form a sum and, if not, explains why.</summary>
internal static class QuorumCheck
{
    private const int MaxReasonsShown = 5;

    /// <summary>Whether a sum of these participants may hold only these hospitals.</summary>
    public static bool IsMet(IReadOnlyCollection<HospitalId> present, Quorum quorum, int participants)
    {
        if (present.Count < quorum.CountNeeded(participants))
            return false;
        return quorum.Participation.Require.IsEmpty || present.ToHashSet().IsSupersetOf(quorum.Participation.Require);
    }

    /// <summary>The end of an attempt that has only these hospitals left.</summary>
    public static SupervisionProtocol.RoundFailed Explain(
        RoundId id, IReadOnlyCollection<HospitalId> present, Quorum quorum, int participants,
            ImmutableArray<Dropout> dropped)
    {
        var (number, reason) = FindLack(present, quorum, participants);
        var restarted = dropped.Where(drop => drop.Reason == DropReason.NeedsKeys).Select(drop => drop.Hospital)
            .ToList();
        if (restarted.Count > 0 && IsMet([.. present, .. restarted], quorum, participants))
            (number, reason) = (SumFaults.SecaggSecretsLost, "The aggregation must start again.");
        return new SupervisionProtocol.RoundFailed(id, number, AddReasons(reason, dropped), dropped);
    }

    /// <summary>Groups the hospitals by reason, because one fault of a job may affect all of them. If there are many
    /// reasons, the text names the first few. Restarts come first, because they explain the rest.</summary>
    public static string AddReasons(string reason, ImmutableArray<Dropout> dropped)
    {
        HospitalId[] restarted = [.. dropped.Where(drop => drop.WasRestarted).Select(drop => drop.Hospital)];
        var text = AddMissing(reason, dropped.RemoveAll(drop => drop.WasRestarted));
        if (restarted.Length == 0)
            return text;
        var verb = restarted.Length == 1 ? "was" : "were";
        return $"{NameSome(restarted)} {verb} restarted. {text}";
    }

    private static string AddMissing(string reason, ImmutableArray<Dropout> dropped)
    {
        if (dropped.IsEmpty)
            return reason;
        var reasons = dropped.GroupBy(drop => drop.Describe(), drop => drop.Hospital).ToArray();
        var told = reasons.Take(MaxReasonsShown).Select(group => $"{NameSome([.. group])} ({group.Key})");
        var untold = reasons.Skip(MaxReasonsShown).Sum(group => group.Count());
        var rest = untold > 0 ? $"; and {untold} more for other reasons" : "";
        return $"{reason} Missing: {string.Join("; ", told)}{rest}";
    }

    private static (FaultNumber Number, string Reason) FindLack(
        IReadOnlyCollection<HospitalId> present, Quorum quorum, int participants)
    {
        var needed = quorum.CountNeeded(participants);
        if (present.Count < needed)
            return (JobFaults.TooFewHospitals,
                $"Only {present.Count} of the {needed} required hospitals took part.");
        if (quorum.Participation.Require.Except(present).ToArray() is [_, ..] missing)
            return (HubFaults.HospitalRequired,
                $"The aggregation needs {string.Join(", ", missing)}, which did not take part.");
        return (HubFaults.DirectAttemptLost, "A hospital dropped out, so the next attempt uses dropout recovery.");
    }

    private static string NameSome(HospitalId[] hospitals) =>
        TruncatedList.Of(hospitals.Select(hospital => $"{hospital}"));
}
