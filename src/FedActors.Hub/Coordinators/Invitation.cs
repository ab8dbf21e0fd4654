using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Coordinators;

/// <summary>The hospitals that a round invites, or the reason why no round can start yet.</summary>
internal abstract record Invitation
{
    /// <summary>The round can begin.</summary>
    /// <param name="Participants">The invited hospitals, sorted.</param>
    public sealed record Complete(ImmutableArray<HospitalId> Participants) : Invitation;

    /// <summary>The job waits. Nothing has failed.</summary>
    /// <param name="Reason">Whole sentences for an operator, with what to do.</param>
    public sealed record Blocked(FaultNumber Number, string Reason) : Invitation;

    /// <summary>Decides about the next round.</summary>
    /// <param name="members">The job's hospitals, sorted.</param>
    /// <param name="absence">Why a hospital cannot take part now, as "offline"; null if it can.</param>
    public static Invitation Invite(
        Quorum quorum, HospitalSampler sampler, ImmutableArray<HospitalId> members, Func<HospitalId, string?> absence)
    {
        var present = members.Where(hospital => absence(hospital) is null).ToHashSet();
        var participants = Draw(quorum, sampler, members, present);
        var areEnough = participants.Count(present.Contains) >= quorum.CountNeeded(participants.Length);
        if (areEnough && quorum.Participation.Require.All(present.Contains))
            return new Complete(participants);
        return new Blocked(JobFaults.TooFewHospitals,
            $"The next aggregation needs {Needed(quorum, participants.Length)}. "
                + $"Currently, {present.Count} of {members.Length} are available. "
                + $"Absent: {NameAbsent(members, absence)}.");
    }

    /// <summary>Decides about a round of an exact job, which needs all of its hospitals.</summary>
    /// <inheritdoc cref="Invite" path="/param"/>
    public static Invitation InviteAll(
        Quorum quorum, ImmutableArray<HospitalId> members, Func<HospitalId, string?> absence)
    {
        if (NameAbsent(members, absence) is { Length: > 0 } absent)
            return new Blocked(
                HubFaults.HospitalRequired, $"An exact job needs all of its hospitals. Absent: {absent}.");
        return Invite(quorum.NeedingAll(members), HospitalSampler.None, members, absence);
    }

    /// <summary>Why a job that starts only with all its hospitals must wait; null if they are all present.</summary>
    /// <inheritdoc cref="Invite" path="/param"/>
    public static Blocked? AwaitAll(ImmutableArray<HospitalId> members, Func<HospitalId, string?> absence) =>
        NameAbsent(members, absence) is { Length: > 0 } absent
            ? new Blocked(HubFaults.HospitalRequired,
                $"The job starts when all its hospitals are ready. Absent: {absent}.")
            : null;

    /// <summary>Decides about a round of a job that needs all hospitals of its study.</summary>
    /// <param name="study">The study's hospitals, sorted.</param>
    /// <inheritdoc cref="Invite" path="/param"/>
    public static Invitation InviteStudy(ImmutableArray<HospitalId> study, Func<HospitalId, string?> absence)
    {
        if (NameAbsent(study, absence) is not { Length: > 0 } absent)
            return new Complete(study);
        return new Blocked(JobFaults.SameHospitalsOnly,
            $"{JobFaults.SameHospitalsOnly.Code()}: Without differential privacy, every sum must include all hospitals "
                + $"of the study. Absent: {absent}.");
    }

    /// <summary>
    /// Chooses a share of the members: at least the minimum, and all required hospitals. Prefers hospitals that are
    /// present.
    /// </summary>
    /// <remarks>The choice depends only on the job's seed and the round. If no hospital is away, a new attempt invites
    /// the same hospitals.</remarks>
    private static ImmutableArray<HospitalId> Draw(
        Quorum quorum, HospitalSampler sampler, ImmutableArray<HospitalId> members, HashSet<HospitalId> present)
    {
        var size = quorum.Participation.CountInvited(members.Length);
        if (size == members.Length)
            return members;
        var drawn = sampler.Shuffle(members);
        return
        [
            .. quorum.Participation.Require.Where(members.Contains).Concat(drawn.Where(present.Contains)).Concat(drawn)
                .Distinct().Take(size).Order(),
        ];
    }

    private static string Needed(Quorum quorum, int participants) =>
        $"{quorum.CountNeeded(participants)} hospitals"
            + (quorum.Participation.Require.IsEmpty
                ? ""
                : $", including {string.Join(", ", quorum.Participation.Require)}");

    // Each reason stands only once.
    private static string NameAbsent(ImmutableArray<HospitalId> hospitals, Func<HospitalId, string?> absence)
    {
        var absent = hospitals.Where(hospital => absence(hospital) is not null);
        return string.Join("; ", absent.GroupBy(absence, (reason, same) => $"{string.Join(", ", same)} ({reason})"));
    }
}

/// <summary>Ranks hospitals for selection in a round, based only on the job's seed and the round number.</summary>
internal readonly record struct HospitalSampler(long Seed, int Round)
{
    /// <summary>For a round in which the order does not matter.</summary>
    public static HospitalSampler None => default;

    public HospitalId[] Shuffle(ImmutableArray<HospitalId> members)
    {
        var random = new SplitMix64(unchecked((ulong)Seed * 0x9E3779B97F4A7C15UL + (ulong)Round));
        return [.. random.Permutation(members.Length).Select(index => members[index])];
    }
}
