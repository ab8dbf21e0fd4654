using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Core.Rounds;

/// <summary>The parts of a result that follow from the plan and the committed rounds, whatever the analysis.</summary>
public static class RoundSummary
{
    private const int MostNamed = 10;

    /// <summary>The result before an analysis adds its findings.</summary>
    public static JobResult Begin(JobPlan job, IReadOnlyList<RoundRecord> rounds) =>
        new(job.ShortName, job.Analysis, ListHospitals(rounds)) { MinimumCount = job.MinimumCount, Plan = job };

    /// <summary>Adds the hospitals of each step, the privacy, the training curve and their warnings.</summary>
    public static JobResult Complete(JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        result = WarnOfReversedRanks(result);
        if (rounds.Count == 0)
            return result;
        var plan = result.Plan!;
        var iterations = RoundRecord.ListIterations(rounds);
        var cohort = (iterations.IsEmpty ? rounds : iterations).Max(one => one.Included.Length + one.Dropped.Length);
        var steps = rounds.GroupBy(round => round.Step).ToList();
        result = result with
        {
            Steps = [.. steps.Select(step => new StepHospitals(step.Key, step.Count(), ListHospitals(step)))],
            Privacy = DescribePrivacy(plan, cohort),
            SecureAggregation = DescribeSecurity(plan, cohort),
        };
        foreach (var step in steps)
            result = WarnOfAbsences(result, [.. step]);
        return iterations.IsEmpty ? result : AddTraining(result, iterations, cohort);
    }

    /// <summary>Names the members that no round has invited, because they were suspended or away.</summary>
    public static JobResult WarnOfUninvited(
        JobResult result, IReadOnlyList<RoundRecord> rounds, ImmutableArray<HospitalId> members)
    {
        var dropped = rounds.SelectMany(round => round.Dropped).Select(drop => drop.Hospital);
        var uninvited = members.Except(dropped).Select(member => $"{member}").Except(result.Hospitals).ToHashSet();
        // A job that draws a share of the hospitals does not expect all of them.
        if (uninvited.Count == 0 || result.Plan!.Cohort.Fraction < 1)
            return result;
        return result.Warn(FaultNumber.HospitalsAbsent, "The result has no patient of these hospitals: "
            + $"{NameSome(uninvited)}. When the job chose its hospitals, they were suspended, away or revoked, or had "
            + "not approved it.");
    }

    private static JobResult WarnOfReversedRanks(JobResult result)
    {
        var interval = result.Metrics?.AurocInterval ?? result.Metrics?.MacroAurocInterval;
        var name = interval is null ? "C-index" : "AUROC";
        if ((interval ?? result.Metrics?.CIndexInterval) is not { High: < 0.5 })
            return result;
        return result.Warn(FaultNumber.ModelDoubtful, $"The whole interval of the {name} lies below 0.5, so the "
            + "predictions rank the patients worse than chance. Check which value of the outcome is the event, the "
            + "sign of the prediction, and the coding of the inputs.");
    }

    private static string NameSome(HashSet<string> hospitals)
    {
        var names = string.Join(", ", hospitals.Order(StringComparer.Ordinal).Take(MostNamed));
        return hospitals.Count > MostNamed ? $"{names} and {hospitals.Count - MostNamed:#,0} more" : names;
    }

    private static ImmutableArray<string> ListHospitals(IEnumerable<RoundRecord> rounds) =>
        [.. rounds.SelectMany(round => round.Included).Distinct().Order().Select(hospital => $"{hospital}")];

    private static Dictionary<string, int> CountRounds(IEnumerable<RoundRecord> rounds) =>
        rounds.SelectMany(round => round.Included).CountBy(hospital => $"{hospital}").ToDictionary();

    private static JobResult WarnOfAbsences(JobResult result, List<RoundRecord> step)
    {
        var included = CountRounds(step);
        var absent = step.SelectMany(round => round.Dropped).Select(drop => $"{drop.Hospital}").ToHashSet();
        var invitesAll = step[0].Iteration == 0 || result.Plan!.Cohort.Fraction == 1;
        if (invitesAll)
            absent.UnionWith(result.Hospitals.Where(hospital => included.GetValueOrDefault(hospital) < step.Count));
        if (absent.Count == 0)
            return result;
        var names = NameSome(absent);
        var rounds = step.Count == 1 ? "" : "rounds of ";
        return result.Warn(FaultNumber.HospitalsAbsent, $"These hospitals missed {rounds}the step '{step[0].Step}': "
            + $"{names}. Those sums lack their patients. To include them, submit the job under another name.");
    }

    private static JobResult AddTraining(JobResult result, ImmutableArray<RoundRecord> rounds, int cohort)
    {
        var plan = result.Plan!;
        var algorithm = EnumText.Of(plan.Training.Algorithm);
        result = result with { Training = new TrainingSummary(algorithm, rounds.Length, plan.Training.L2, plan.Seed) };

        result = result.Add(TraceTraining(plan, rounds));
        var included = CountRounds(rounds);
        var rows = result.Hospitals.Select(name => new ResultRow([name], [included.GetValueOrDefault(name)]));
        result = result.Add(new ResultTable("participation", ["hospital", "rounds"], [.. rows]));

        foreach (var fault in TrainingCheck.ListWarnings(plan, rounds))
            result = result.Warn(fault.Number, $"{fault.What} {fault.Fix}");
        if (plan.Privacy.Mode == PrivacyMode.Off)
            return result;
        foreach (var warning in JobPrivacy.Warnings(plan, cohort))
            result = result.Warn(FaultNumber.NoiseCaveat, warning);
        return result;
    }

    // A round measures the model that it starts from. All points have the same metric: the first declared one that has
    // a value, under its own name, or else the first metric of the target.
    private static ResultCurve TraceTraining(JobPlan plan, ImmutableArray<RoundRecord> rounds)
    {
        var declared = plan.Evaluation.Metrics
            .FirstOrDefault(metric => rounds.Any(round => round.ByHospitals?.FindOwn(metric) is not null));
        var shown = declared ?? ModelRules.MetricsOf(plan.Model.Outcome).FirstOrDefault(Metric.Auto);
        var points = rounds.Where(round => double.IsFinite(round.Loss) || round.ByHospitals is not null)
            .Select(double[] (round) => [round.Iteration - 1, round.Loss, round.ByHospitals?.Of(shown) ?? double.NaN]);
        return new ResultCurve("training", ["round", "loss", declared?.Name ?? "metric"], [.. points]);
    }

    private static SecureAggregationSummary DescribeSecurity(JobPlan plan, int cohort)
    {
        var bits = RoundCode.ChooseRingBits(plan, cohort);
        if (!plan.SecureAggregation.Enabled || cohort < RoundCode.LeastCohort(plan, cohort))
            return new SecureAggregationSummary(false, 0, bits, 0, 0);
        var limits = RoundCode.ChooseThresholds(plan, cohort);
        return new SecureAggregationSummary(true, limits.Quorum, bits, limits.ToleratedDropouts, limits.Corrupt);
    }

    private static ResultPrivacy DescribePrivacy(JobPlan plan, int cohort)
    {
        var privacy = plan.Privacy;
        var described = new ResultPrivacy(EnumText.Of(privacy.Mode));
        if (privacy.Mode == PrivacyMode.Off)
            return described;
        var terms = JobPrivacy.Terms(plan, cohort);
        var cost = JobPrivacy.AddUpCost(plan, terms);
        return described with
        {
            Epsilon = cost.Epsilon,
            Delta = cost.Delta,
            NoiseMultiplier = JobPrivacy.NoiseMultiplier(plan),
            SamplingRate = privacy.SamplingRate,
            Releases = terms.Releases,
            Shares = JobPrivacy.GridOf(plan, cohort).Shares,
            EvaluationShare = privacy.EvaluationShare,
            Caveat = DescribeCaveat(plan.StartFrom),
        };
    }

    private static string DescribeCaveat(string? earlierJob) =>
        earlierJob is null ? "" : $"Epsilon does not cover the model of '{earlierJob}', from which this job started.";
}
