using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using FedActors.Core.SecureAggregation;

namespace FedActors.Core.Rounds;

/// <summary>The hospitals that a round invites, or why no round can begin now.</summary>
public abstract record Invitation
{
    /// <summary>The round can begin.</summary>
    /// <param name="Cohort">The invited hospitals, sorted.</param>
    /// <param name="NeedsAll">Whether some of them only sign a sum over all invited hospitals.</param>
    public sealed record Ready(ImmutableArray<HospitalId> Cohort, bool NeedsAll) : Invitation
    {
        /// <summary>Connected hospitals that are not invited, why, and what to do; empty if there are none.</summary>
        public string LeftOut { get; init; } = "";
    }

    /// <summary>The job waits. Nothing has failed.</summary>
    /// <param name="Reason">Whole sentences for an operator, with what to do.</param>
    public sealed record Blocked(FaultNumber Number, string Reason) : Invitation;

    /// <summary>Decides about the next round.</summary>
    /// <param name="members">The hospitals of the federation, sorted.</param>
    /// <param name="absence">Why a hospital cannot take part now, as "away"; null if it can.</param>
    /// <param name="remembered">Only for secure sums without noise: each hospital's rule and the hospitals of its last
    /// sum. A hospital without an entry may be invited with any other hospitals.</param>
    public static Invitation Of(
        JobPlan plan, int round, ImmutableArray<HospitalId> members, Func<HospitalId, string?> absence,
        ImmutableDictionary<HospitalId, WitnessProtocol.SurvivorsRemembered> remembered)
    {
        // A hospital signs only sorted sets that include itself. Any other answer is false.
        remembered = remembered.SetItems(remembered
            .Where(one => !HospitalSet.IsSorted(one.Value.Last) || !HospitalSet.Holds(one.Value.Last, one.Key))
            .Select(one => KeyValuePair.Create(one.Key, one.Value with { Last = [] })));
        var present = members.Where(hospital => absence(hospital) is null).ToHashSet();
        var bound = members.Where(hospital => SetOf(hospital).Length > 0).ToImmutableArray();
        var free = Draw(plan, round, members.RemoveRange(bound), present);
        var sets = bound.Select(SetOf).DistinctBy(set => string.Join(' ', set)).OrderByDescending(set => set.Length);
        var complete = sets.FirstOrDefault(set => set.All(present.Contains)
            && set.All(hospital => MaySign(hospital, set)) && Suffices(set), []);
        if (complete.Length > 0 && (complete.Length >= free.Count(present.Contains) || !Suffices(free)))
            return new Ready(complete, NeedsAll: true)
            {
                LeftOut = LeftOut(present.Except(complete)),
            };
        if (Suffices(free))
            return new Ready(free, NeedsAll: false)
            {
                LeftOut = LeftOut(bound.Where(present.Contains)),
            };
        var all = Draw(plan, round, members, present);
        return bound.IsEmpty || !Suffices(all)
            ? TooFew(plan, all, members, absence)
            : Other(sets.MaxBy(set => set.Count(present.Contains)));

        // Empty if any set of hospitals is allowed.
        ImmutableArray<HospitalId> SetOf(HospitalId hospital) =>
            remembered.GetValueOrDefault(hospital) is { Rule: WithoutNoise.SameHospitals } answer ? answer.Last : [];

        bool Refuses(HospitalId hospital) =>
            remembered.GetValueOrDefault(hospital) is { Rule: WithoutNoise.Refuse };

        string? Absence(HospitalId hospital) =>
            Refuses(hospital) ? "its policy refuses jobs without noise" : absence(hospital);

        bool MaySign(HospitalId hospital, ImmutableArray<HospitalId> set) =>
            !Refuses(hospital) && (SetOf(hospital) is { IsEmpty: true } || SetOf(hospital).SequenceEqual(set));

        bool Suffices(ImmutableArray<HospitalId> cohort) =>
            cohort.Count(present.Contains) >= RoundCode.SurvivorsNeeded(plan, cohort.Length)
            && plan.Cohort.Require.All(hospital => cohort.Contains(hospital) && present.Contains(hospital));

        string LeftOut(IEnumerable<HospitalId> hospitals)
        {
            var strict = bound.Where(present.Contains);
            var names = string.Join(", ", hospitals.Where(hospital => !Refuses(hospital)).Order());
            var refusing = string.Join(", ", hospitals.Where(Refuses).Order());
            return string.Join(' ', new[]
            {
                names.Length == 0 ? "" : $"{FaultNumber.SameHospitalsOnly.Code()}: The job trains without {names}. "
                    + $"{Strict(strict)}. To take in {names} from the next job on, {Clear(strict)}",
                refusing.Length == 0 ? "" : $"{FaultNumber.ModeNotAllowed.Code()}: The job trains without {refusing}. "
                    + "The policies there refuse jobs without noise.",
            }.Where(sentence => sentence.Length > 0));
        }

        Blocked Other(ImmutableArray<HospitalId> set)
        {
            var strict = bound.Where(hospital => SetOf(hospital).SequenceEqual(set)).ToArray();
            var missing = set.Where(hospital => !present.Contains(hospital) || Refuses(hospital)).ToArray();
            var awaited = missing.Where(hospital => members.Contains(hospital) && !Refuses(hospital)).ToArray();
            var why = missing.Length > 0
                ? $"Not there: {string.Join(", ", missing.Select(hospital => Named(hospital, members, Absence)))}."
                : set.All(hospital => MaySign(hospital, set))
                    ? $"These are too few: the job needs {Needed(plan, members.Length)}."
                    : "Other hospitals of this set remember another set.";
            var wait = awaited.Length > 0 ? $"Wait for {string.Join(", ", awaited)}. Or add" : "Add";
            return new Blocked(FaultNumber.SameHospitalsOnly,
                $"{FaultNumber.SameHospitalsOnly.Code()}: {Strict(strict)}: {string.Join(", ", set)}. {why} {wait} "
                    + $"noise (job.privacy.mode) in a job of another name. Or {Clear(strict)}");
        }

        static string Strict(IEnumerable<HospitalId> hospitals) =>
            $"Without noise, {string.Join(", ", hospitals)} {(hospitals.Count() == 1 ? "takes" : "take")} part only "
                + "in a sum over the same hospitals as last time";

        static string Clear(IEnumerable<HospitalId> hospitals) =>
            $"ask the data officers of {string.Join(", ", hospitals)} to clear the remembered set: "
                + "'fedactors policy clear-hospitals --config FILE'.";
    }

    /// <summary>Decides about a round of an exact job, which needs all of its hospitals.</summary>
    /// <inheritdoc cref="Of" path="/param"/>
    public static Invitation OfAll(
        JobPlan plan, ImmutableArray<HospitalId> hospitals, Func<HospitalId, string?> absence,
        ImmutableDictionary<HospitalId, WitnessProtocol.SurvivorsRemembered> remembered)
    {
        var absent = hospitals.Where(hospital => absence(hospital) is not null)
            .Select(hospital => Named(hospital, hospitals, absence)).ToList();
        if (absent.Count == 0)
            return Of(plan.NeedingAll(hospitals), round: 1, hospitals, absence, remembered);
        return new Blocked(FaultNumber.HospitalRequired,
            $"An exact job needs all of its hospitals. Not there: {string.Join(", ", absent)}. "
                + "To leave a hospital out, suspend it before the job's first round.");
    }

    /// <summary>
    /// Chooses a share of the members: at least the minimum, and all required hospitals. Prefers hospitals that are
    /// present.
    /// </summary>
    /// <remarks>The choice depends only on the job's seed and the round. If no hospital is away, a new attempt invites
    /// the same hospitals.</remarks>
    private static ImmutableArray<HospitalId> Draw(
        JobPlan plan, int round, ImmutableArray<HospitalId> members, HashSet<HospitalId> present)
    {
        var size = FederationState.CohortSize(members.Length, plan.CohortRules);
        if (size == members.Length)
            return members;
        var drawn = new SplitMix64(unchecked((ulong)plan.Seed * 0x9E3779B97F4A7C15UL + (ulong)round))
            .Permutation(members.Length).Select(index => members[index]).ToArray();
        return
        [
            .. plan.Cohort.Require.Where(members.Contains).Concat(drawn.Where(present.Contains)).Concat(drawn)
                .Distinct().Take(size).Order(),
        ];
    }

    private static Blocked TooFew(
        JobPlan plan, ImmutableArray<HospitalId> cohort, ImmutableArray<HospitalId> members,
        Func<HospitalId, string?> absence)
    {
        var absent = members.Where(hospital => absence(hospital) is not null).ToArray();
        return new Blocked(FaultNumber.TooFewHospitals,
            $"The next round needs {Needed(plan, cohort.Length)}. "
                + $"{members.Length - absent.Length} of {members.Length} can take part now. Not there: "
                + $"{string.Join(", ", absent.Select(hospital => Named(hospital, members, absence)))}.");
    }

    private static string Needed(JobPlan plan, int cohort) =>
        $"{RoundCode.SurvivorsNeeded(plan, cohort)} hospitals"
            + (plan.Cohort.Require.IsEmpty ? "" : $", among them {string.Join(", ", plan.Cohort.Require)}");

    private static string Named(
        HospitalId hospital, ImmutableArray<HospitalId> members, Func<HospitalId, string?> absence) =>
        $"{hospital} ({(members.Contains(hospital) ? absence(hospital) : "no member any more")})";
}
