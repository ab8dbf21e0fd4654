using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Steps;

/// <summary>
/// The parts of a result that are derived from the job and its committed rounds, whatever the analysis.
/// </summary>
/// <param name="quorum">For an exact job, with all its hospitals.</param>
public sealed class RoundSummary(AnalysisRun run, Quorum quorum, IReadOnlyList<RoundRecord> committed)
{
    // The end of a stage has no patients, so it does not matter which hospitals took part in it.
    private readonly List<RoundRecord> _rounds = [.. committed.Where(round => round.Step != EndOfStageStep.StepName)];

    private JobContext Context => run.Context;

    /// <summary>The most hospitals that a round has invited. Only rounds of training count, if the job has any.
    /// </summary>
    /// <param name="rounds">At least one.</param>
    public static int CountInvited(IReadOnlyList<RoundRecord> rounds)
    {
        var hasIterations = rounds.Any(round => round.Iteration > 0);
        var counted = rounds.Where(round => round.Iteration > 0 || !hasIterations);
        return counted.Max(round => round.Included.Length + round.Dropped.Length);
    }

    /// <summary>In how many of these rounds each hospital took part.</summary>
    public static Dictionary<string, int> CountRounds(IEnumerable<RoundRecord> rounds) =>
        rounds.SelectMany(round => round.Included).CountBy(hospital => $"{hospital}").ToDictionary();

    /// <summary>The result before an analysis adds its findings.</summary>
    public JobResult Begin() => new(Context.ShortName, Context.Settings.Analysis, ListHospitals(_rounds))
    {
        Revision = run.Limits.Revision,
        MinimumCount = Context.MinimumCount,
    };

    /// <summary>Adds the hospitals of each step, the protection of the sums, and warnings of absent hospitals.
    /// </summary>
    public JobResult Complete(JobResult result)
    {
        if (_rounds.Count == 0)
            return result;

        var invited = CountInvited(_rounds);
        var steps = _rounds.GroupBy(round => round.Step).ToList();
        result = result with
        {
            Steps = [.. steps.Select(step => new StepHospitals(step.Key, step.Count(), ListHospitals(step)))],
            Privacy = DescribePrivacy(invited),
            SecureAggregation = DescribeSecurity(invited),
        };
        return WarnOfAbsences(result);
    }

    /// <summary>Names the members that no round has invited, because they were suspended or away.</summary>
    public JobResult WarnOfUninvited(JobResult result, ImmutableArray<HospitalId> members)
    {
        var dropped = _rounds.SelectMany(round => round.Dropped).Select(drop => drop.Hospital);
        var uninvited = members.Except(dropped).Select(member => $"{member}").Except(result.Hospitals).ToHashSet();

        // A job that draws a share of the hospitals does not expect all of them.
        if (uninvited.Count == 0 || quorum.Participation.Fraction < 1)
            return result;
        return result.Warn(JobFaults.HospitalsAbsent, "The result includes no patients from these hospitals: "
            + $"{NameSome(uninvited)}. When the job chose its hospitals, they were suspended, offline or revoked, or "
            + "had not approved it.");
    }

    private static string NameSome(HashSet<string> hospitals) =>
        TruncatedList.Of(hospitals.Order(StringComparer.Ordinal));

    private static ImmutableArray<string> ListHospitals(IEnumerable<RoundRecord> rounds) =>
        [.. rounds.SelectMany(round => round.Included).Distinct().Order().Select(hospital => $"{hospital}")];

    // One warning covers all steps, because a single outage usually affects several.
    private JobResult WarnOfAbsences(JobResult result)
    {
        var absences = _rounds.SelectMany(round =>
            ListAbsent(round, result.Hospitals).Select(hospital => (Hospital: hospital, Round: round))).ToList();
        if (absences.Count == 0)
            return result;

        var steps = absences.GroupBy(absence => absence.Round.Step, absence => absence.Hospital);
        var missed = steps.GroupBy(step => NameSome([.. step]), step => step.Key)
            .Select(group => $"{group.Key} (during {TruncatedList.Quote(group)})");
        var incomplete = absences.DistinctBy(absence => absence.Round.Id).Count();
        return result.Warn(JobFaults.HospitalsAbsent,
            Invariant($"Hospitals were absent from {incomplete} of {_rounds.Count} aggregations: ")
            + $"{string.Join("; ", missed)}. 'fedactors rounds explain {absences[0].Round.Id.Round}' gives the reason. "
            + "To include their patients, run the job again under a different name.");
    }

    // A training round that samples hospitals misses only those that it has invited.
    private IEnumerable<string> ListAbsent(RoundRecord round, ImmutableArray<string> hospitals)
    {
        var dropped = round.Dropped.Select(drop => $"{drop.Hospital}");
        var invitesAll = round.Iteration == 0 || quorum.Participation.Fraction == 1;
        if (!invitesAll || round.Included.Length == hospitals.Length)
            return dropped;
        return dropped.Union(hospitals.Except(round.Included.Select(hospital => $"{hospital}")));
    }

    // A step of training may choose a narrower ring, and then says so in its review.
    private SecureAggregationSummary DescribeSecurity(int invited)
    {
        var limits = quorum.ChooseThresholds(invited);
        return new SecureAggregationSummary(
            Enabled: true, limits.Quorum, RingBits: 64, limits.ToleratedDropouts, limits.Corrupt);
    }

    private ResultPrivacy DescribePrivacy(int invited)
    {
        var described = new ResultPrivacy(EnumText.Of(Context.Privacy.Mode));
        if (run.Limits.MainNoise is not { } noise)
            return described;

        var cost = run.ComputePrivacyCost();
        var caveat = Context.Terms.EarlierJob is { } earlier
            ? $"Epsilon does not cover the model of '{earlier}', from which this job started."
            : "";
        return described with
        {
            Epsilon = cost.Epsilon,
            Delta = cost.Delta,
            NoiseMultiplier = noise.Multiplier,
            SamplingRate = noise.Privacy.SamplingRate,
            Releases = noise.Budget.Releases,
            Shares = noise.ChooseGrid(invited).Shares,
            EvaluationShare = Context.Privacy.EvaluationShare,
            Caveat = caveat.Trim(),
        };
    }
}
