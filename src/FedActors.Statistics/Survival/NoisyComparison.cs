//  The comparison of curves with differential privacy
//      Life tables for each hospital multiply the noise. So the job first counts each hospital's groups, and buys those
//      tables only if the groups differ between hospitals, or if it can easily afford them. They give the stratified
//      test, and show how far pooling moves a hazard ratio. With weights, a second count checks the hospitals' balance.
//  Privacy:  every decision reads only noisy sums.

using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Checks;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Survival;

/// <summary>Tests the groups, and keeps differences between hospitals from passing for an effect.</summary>
internal sealed class NoisyComparison
{
    private const int MaxCells = 8192, MinIntervals = 2, StratifiedParts = 380;

    // With this many affordable intervals, strata cost the test and the curves little.
    private const int AmpleIntervals = 30;

    // Weights balance the hospitals if a smaller share of each group would have to move.
    private const double MaxDistance = 0.1;

    // Pooling counts as a shift only beyond this many standard errors of the shift.
    private const double MinShiftErrors = 2;

    private readonly SurvivalJob _survival;
    private readonly NoisyCohort _cohort;
    private readonly NoisyTimeSearch _search;
    private readonly int _strata;
    private readonly NoisyCurveSum _mix;
    private readonly NoisyCurveSum _stratified;
    private NoisyCurveSum? _balance;

    /// <exception cref="FaultException">The formula has too many strata.</exception>
    public NoisyComparison(SurvivalJob survival, NoisyCohort cohort, NoisyTimeSearch search)
    {
        _survival = survival;
        _cohort = cohort;
        _search = search;
        var strata = (double)new Grouping(survival.Formula.Key, [.. survival.Formula.Strata]).Cells;
        if (strata * CellsOfInterval * (MinIntervals + 1) > MaxCells)
            throw NoiseFaults.RefuseUnproven(survival.Formula.Key, "so many strata and groups", "Use fewer of them.");
        _strata = (int)strata;
        _mix = NoisyHospitalMix.CreateSum(cohort, "hospitals", survival.Groups, (_, _) => null);
        _stratified = new NoisyCurveSum(cohort, "log-rank", "counts by hospital, group, outcome and time", MaxCells)
        {
            IsCostly = true,
            CountParts = state => _strata * CountHospitals(state) > 1 ? StratifiedParts : 0,
            CountCells = state => PlanCells(state).Length,
            CreateQuery = (state, hospital) => PlanCells(state).CreateQuery(hospital),
        };
    }

    private int CellsOfInterval => _survival.Groups * _survival.Classes;

    private bool ChecksHospitals => _survival.Groups > 1 && !_survival.HospitalsAlike && !_survival.ComparesHospitals;

    public IEnumerable<IAnalysis> ListStages()
    {
        if (ChecksHospitals)
            yield return _mix;
        if (_survival.Groups > 1 && _survival.IsTestStratified)
            yield return _stratified;
    }

    /// <summary>Plans the sum that shows whether these weights balance the hospitals, if the job needs it.</summary>
    public IAnalysis[] CheckBalance(NoisyCurveWeights weights)
    {
        if (!ChecksHospitals)
            return [];
        _balance = NoisyHospitalMix.CreateSum(_cohort, "weighted-hospitals", _survival.Groups, weights.Create);
        return [_balance];
    }

    public NoisyHospitalMix ReadMix(AnalysisState state) => NoisyHospitalMix.Read(_mix.Read(state), _survival.Groups);

    /// <summary>A further sentence for a job whose propensity model has failed; empty if there is none.</summary>
    public string AdviseOnHospitals(AnalysisState state) => ReadMix(state).MayDiffer
        ? $" The hospitals differ in their groups, so the model compares patients within each. "
            + HospitalComparison.Alike
        : "";

    /// <summary>The result with its tests, and whether differences between the pooled curves would mislead.</summary>
    public (JobResult Result, bool IsConfounded) AddTo(JobResult result, AnalysisState state, NoisyLifeTable[] pooled)
    {
        var errors = pooled[0].Errors;
        int[] groups = [.. Enumerable.Range(0, pooled.Length).Where(group => errors.StandsOut(pooled[group].Patients))];
        if (groups.Length < 2)
            return (result, false);
        var balance = NoisyHospitalMix.Read(_balance?.Read(state), _survival.Groups);
        if (balance is { ClearlyDiffers: true, Distance: > MaxDistance })
            return (WarnOfNoOverlap(result, "The weights do not balance the hospitals"), true);

        var all = _stratified.Read(state) is { } totals ? PlanCells(state).Read(totals, errors) : [pooled];
        var strata = Array.ConvertAll(all, tables => Array.ConvertAll(groups, group => tables[group]));
        var mix = ReadMix(state);
        var pairs = all.Length > _strata && mix.MayDiffer ? Compare(strata, groups, pooled) : [];
        var isConfounded = pairs.Exists(pair => pair.IsShifted || pair.IsLost && mix.ClearlyDiffers);
        if (isConfounded)
            result = result.Add(HazardRatioRow.Table.Write(pairs.Select(pair => pair.Row)));
        if (isConfounded && pairs.TrueForAll(pair => double.IsNaN(pair.Row.HazardRatio)))
            return (WarnOfNoOverlap(result, "The hospitals have too few patients of different groups"), true);
        result = AddTests(result, strata, groups, pooled).Explain(DescribeTest(state, all.Length > _strata));
        return (isConfounded ? HospitalComparison.WarnOfConfounding(result, _survival) : result, isConfounded);
    }

    // 1 if the test pools the hospitals.
    private int CountHospitals(AnalysisState state)
    {
        var hospitals = NoisyHospitalMix.CountHospitals(state);
        if (!ChecksHospitals || hospitals < 2 || hospitals * _strata * CellsOfInterval * (MinIntervals + 1) > MaxCells)
            return 1;
        var isAffordable = CountAffordable(state, hospitals * _strata) >= AmpleIntervals;
        return isAffordable || _survival.Formula.HasHospitalStrata || ReadMix(state).MayDiffer ? hospitals : 1;
    }

    private double CountAffordable(AnalysisState state, int strata) =>
        NoisyCurves.CountAffordable(state, StratifiedParts, strata * _survival.Groups);

    private NoisyCells PlanCells(AnalysisState state)
    {
        var hospitals = CountHospitals(state);
        var maxEnds = MaxCells / (hospitals * _strata * CellsOfInterval) - 1;
        var intervals = Math.Clamp(
            CountAffordable(state, hospitals * _strata), MinIntervals, Math.Min(maxEnds, NoisyTimeSearch.MaxIntervals));
        var found = _search.Read(state, (int)intervals, isFineAtEnd: false);
        var grid = found with { Ends = [.. NoisyTimeGrid.Thin(found.Ends, maxEnds)] };
        return new NoisyCells(grid, _survival.Groups, _survival.Classes) { Strata = _strata, Hospitals = hospitals };
    }

    // The shift comes from one sum, read with and without the hospitals, so most of its noise cancels.
    private List<Pair> Compare(NoisyLifeTable[][] strata, int[] groups, NoisyLifeTable[] curves)
    {
        var errors = curves[0].Errors;
        var joined = strata.Aggregate((sum, next) => [.. sum.Zip(next, (a, b) => a.Join(b))]);
        var pairs = new List<Pair>();
        for (var cause = 1; cause <= _survival.Causes; cause++)
        {
            var withHospitals = new NoisyLogRank(strata, cause);
            var withoutHospitals = new NoisyLogRank([joined], cause);
            for (var other = 1; other < groups.Length; other++)
            {
                var within = withHospitals.EstimateLogRatio(other);
                var pooled = withoutHospitals.EstimateLogRatio(other);
                var estimate = errors.Read(within ?? double.NaN);
                var row = new HazardRatioRow(
                    _survival.GetGroupName(groups[other]), _survival.GetGroupName(groups[0]),
                    _survival.GetCauseName(cause), Math.Exp(estimate.Value), Math.Exp(estimate.Interval.Low),
                    Math.Exp(estimate.Interval.High));
                var isShifted = within is not null && pooled is not null && IsShifted(pooled, within, errors);
                pairs.Add(new Pair(row, isShifted, IsLost: within is null && pooled is not null));
            }
        }
        return pairs;
    }

    private static bool IsShifted(NoisyNumber pooled, NoisyNumber within, ErrorSources errors)
    {
        var difference = errors.Read(within - pooled);
        var pooledError = Math.Sqrt(errors.Read(pooled).SamplingVariance);
        var shift = new Shift(pooled.Value, pooledError, within.Value, errors.Read(within).StandardError);
        return Math.Abs(difference.Value) > MinShiftErrors * difference.StandardError
            && shift.ChangesConclusion(isExposure: true);
    }

    private JobResult WarnOfNoOverlap(JobResult result, string reason) => result.Warn(CheckFaults.ExposureOfHospitals,
        $"{reason}, as far as the noise shows. So the curves compare hospitals, and the result has no test and no "
        + $"estimate of their difference. {HospitalComparison.Alike}", [.. _survival.ListTerms()]);

    private JobResult AddTests(JobResult result, NoisyLifeTable[][] strata, int[] groups, NoisyLifeTable[] pooled)
    {
        var rows = new List<LogRankRow>();
        for (var cause = 1; cause <= _survival.Causes; cause++)
        {
            var logRank = new NoisyLogRank(strata, cause);
            result = result.Add(logRank.Test(LogRank.NameTest(_survival, cause), _survival.HasWeights));
            foreach (var (group, score) in groups.Zip(logRank.Scores))
            {
                var observed = Math.Max(0, Math.Round(pooled[group].CountEvents(cause)));
                rows.Add(new LogRankRow(_survival.GetGroupName(group), _survival.GetCauseName(cause),
                    PublishedCount.Unrounded(Math.Round(pooled[group].Patients.Value)),
                    PublishedCount.Unrounded(observed), Math.Max(0, observed - score.Value)));
            }
        }
        return _survival.HasWeights ? result : result.Add(LogRankRow.Table.Write(rows));
    }

    private string DescribeTest(AnalysisState state, bool hasHospitals)
    {
        var names = _survival.Formula.Strata.Select(variable => variable.Name).ToList();
        if (hasHospitals)
            names.Insert(0, "hospital");
        var kind = _survival.HasWeights ? "weighted log-rank test with a robust variance" : "log-rank test";
        var strata = names.Count == 0 ? "without strata" : $"stratified by {string.Join(" and ", names)}";
        var text = $"Groups were compared by the {kind}, {strata}. It uses noisy counts in intervals of time, and "
            + "accounts for the noise.";
        if (_survival.Causes > 1)
            text += " For each cause, it compares the cause-specific hazards. It is not Gray's test.";
        if (hasHospitals || !ChecksHospitals || _balance?.Read(state) is not null)
            return text;
        return ReadMix(state) is { DegreesOfFreedom: > 0, MayDiffer: false }
            ? $"{text} Noisy counts showed no sign that the groups differ between hospitals."
            : $"{text} The hospitals are too many or too small for the noisy counts to show whether they confound it.";
    }

    /// <param name="IsLost">Whether only the pooled patients give an estimate.</param>
    private sealed record Pair(HazardRatioRow Row, bool IsShifted, bool IsLost);
}
