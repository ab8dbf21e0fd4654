//  Whether the hospitals confound the differences between curves
//      Each group is compared with the first by a hazard ratio, once in the pooled risk sets and once in those of each
//      hospital. Pearson's chi-square says whether the groups differ between hospitals. See Hospitals.md.
//  Source:   Mantel, Haenszel, J. Natl. Cancer Inst. 1959;22:719; Clayton, Hills, "Statistical Models in
//            Epidemiology", 1993, ch. 15.

using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.Inference;
using FedActors.Tables.Checks;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Survival;

/// <summary>One sum without any time. If pooling would change the conclusion, the hazard ratios within hospitals
/// become the main estimate.</summary>
internal sealed class HospitalComparison(SurvivalJob survival, TimeSearch search) : IAnalysis
{
    // For each cause and group: the numerator and the denominator of the ratio, and the variance of their difference.
    private const int Width = 3;

    public const string Alike = "If patients of different hospitals are comparable, write hospitals-alike = true.";

    public AnalysisLimits Limits { get; } = new(MaxRounds: 1) { Sums = [LogRank.Sums] };

    public MaxVectorLengths MaxVectorLengths => MaxVectorLengths.ForReals(Length);

    // The vector begins with each group's patients times their share of the hospital's.
    private int Length => survival.Groups * (1 + Width * survival.Causes);

    /// <summary>Whether differences between the pooled curves would mislead.</summary>
    public bool IsConfounded(AnalysisState state)
    {
        if (state.Find<Totals>() is not { } totals || !DoGroupsDiffer(state, totals.Numbers))
            return false;
        return Compare(state).Any(pair => pair.HasNoOverlap
            || pair.Shift is { ExceedsChance: true } shift && shift.ChangesConclusion(isExposure: true));
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0 || ListGroups(state) is not [_, _, ..] groups)
            return null;
        var question = TableQuestion.AskForReals(Length, patients => Sum(patients, groups));
        return new SumStep("hospitals", survival.Context, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        state.With(new Totals(MultiWordEncoding.Read(sum.Totals.AsSpan())!));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (!IsConfounded(state))
            return result;
        var pairs = Compare(state).ToList();
        var reference = survival.GetGroupName(ListGroups(state)[0]);
        result = result.Add(HazardRatioRow.Table.Write(pairs.Select(pair => CreateRow(pair, reference))));
        if (pairs.TrueForAll(pair => pair.Shift is null))
            return result.ReplaceWarning(CheckFaults.ExposureOfHospitals, "No hospital has patients of both "
                + $"{reference} and another group, so the curves compare hospitals, and the result has no estimate of "
                + $"their difference. {Alike}", [.. survival.ListTerms()]);
        return WarnOfConfounding(result, survival);
    }

    /// <summary>Makes the hazard ratios within hospitals the main estimate.</summary>
    public static JobResult WarnOfConfounding(JobResult result, SurvivalJob survival) =>
        result.MarkWithinHospitals()
            .Explain("The hospitals differ in their groups, and pooling them would have distorted the comparison. The "
                + "main estimates are therefore Mantel-Haenszel hazard ratios within hospitals. The job decided this "
                + "from the data.")
            .Warn(RegressionFaults.HospitalConfounds, "The hospitals differ in their groups and in their outcomes, so "
                + "the distance between the pooled curves is no effect. Report the hazard ratios within hospitals. "
                + $"For adjusted curves of two groups, add a propensity formula with strata(hospital). {Alike}",
                survival.ListTerms());

    private List<int> ListGroups(AnalysisState state) =>
        [.. survival.CountGroups(state).Index().Where(group => group.Item >= Math.Max(1, survival.Context.MinimumCount))
            .Select(group => group.Index)];

    private double[] Sum(JobPatients patients, List<int> groups)
    {
        var steps = survival.ListSteps(survival.Selection.Apply(patients)).FindAll(item => groups.Contains(item.Group));
        var sums = SumPairs(RiskSet.List(steps, survival.Groups), groups);
        foreach (var (group, count) in steps.CountBy(item => item.Group))
            sums[group] = (double)count * count / steps.Count;
        return sums;
    }

    private double[] SumPairs(IEnumerable<RiskSet> sets, List<int> groups)
    {
        var sums = new double[Length];
        var first = groups[0];
        foreach (var set in sets.Where(set => set.AtRisk[first] > 0))
        {
            for (var cause = 1; cause <= survival.Causes; cause++)
            {
                var events = set.SumEvents(cause);
                foreach (var group in groups.Skip(1))
                {
                    var share = set.AtRisk[group] / (set.AtRisk[group] + set.AtRisk[first]);
                    var own = sums.AsSpan(Locate(cause, group));
                    own[0] += events[group] * (1 - share);
                    own[1] += events[first] * share;
                    own[2] += (events[group] + events[first]) * share * (1 - share);
                }
            }
        }
        return sums;
    }

    private int Locate(int cause, int group) => survival.Groups + Width * ((cause - 1) * survival.Groups + group);

    private bool DoGroupsDiffer(AnalysisState state, double[] totals)
    {
        var sizes = survival.CountGroups(state);
        var groups = ListGroups(state);
        var chiSquare = groups.Sum(group => sizes[group]) * (groups.Sum(group => totals[group] / sizes[group]) - 1);
        var hospitals = survival.Cohort.Read(state).HospitalsWithPatients;
        return Chance.IsRuledOut(chiSquare, (groups.Count - 1) * (hospitals - 1));
    }

    private IEnumerable<Pair> Compare(AnalysisState state)
    {
        var groups = ListGroups(state);
        var within = state.Find<Totals>()!.Numbers;
        var pooled = SumPairs(RiskSet.List(search.Read(state)), groups);
        return from cause in survival.ListCauses(state)
               from other in groups.Skip(1)
               let index = Locate(cause, other)
               select new Pair(cause, other, pooled[index..(index + Width)], within[index..(index + Width)]);
    }

    private HazardRatioRow CreateRow(Pair pair, string reference)
    {
        var estimate = pair.Shift?.Within ?? double.NaN;
        var margin = Interval.Z975 * (pair.Shift?.WithinError ?? double.NaN);
        return new HazardRatioRow(survival.GetGroupName(pair.Group), reference, survival.GetCauseName(pair.Cause),
            Math.Exp(estimate), Math.Exp(estimate - margin), Math.Exp(estimate + margin));
    }

    private sealed record Pair(int Cause, int Group, double[] Pooled, double[] Within)
    {
        public bool HasNoOverlap => Within[2] == 0 && Pooled[2] > 0;

        // Null if a group has no event.
        public Shift? Shift => Within[0] * Within[1] > 0
            ? new Shift(Estimate(Pooled), ComputeError(Pooled), Estimate(Within), ComputeError(Within))
            : null;

        private static double Estimate(double[] sums) => Math.Log(sums[0] / sums[1]);

        private static double ComputeError(double[] sums) => Math.Sqrt(sums[2] / (sums[0] * sums[1]));
    }

    [StatePart("hazards-within-hospitals")]
    private sealed record Totals(double[] Numbers);
}
