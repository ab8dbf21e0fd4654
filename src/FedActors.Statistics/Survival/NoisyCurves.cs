using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Statistics.Regression;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Survival;

/// <summary>The analysis <c>survival</c> with differential privacy. It counts the patients, finds a grid, fits any
/// propensity model, and spends the rest of the budget on the life tables. See Survival.md.</summary>
internal sealed class NoisyCurves
{
    // With this many intervals per event and per variance of the noise, the noise widens a band by about a tenth.
    private const double IntervalsPerEvent = 0.3;
    private const int MinIntervals = 4, MaxCells = 2048;

    // So many of the job's times always end an interval. More do only if the job can afford them.
    private const int MinOwnTimes = 12;

    // What the life tables usually get of the budget. Weights make their parts worth less.
    private const int UsualParts = 750, UsualWeightedParts = 80;

    // The share of the weighted life tables, in the unit in which a fit claims the root of its parameters.
    private const double CurveWeight = 2.5;
    private const int AtRiskParts = 30;

    private readonly SurvivalJob _survival;
    private readonly NoisyCohort _cohort;
    private readonly NoisyColumns _columns;
    private readonly NoisyTimeSearch _search;
    private readonly NoisyComparison _comparison;
    private readonly NoisyCurveSum _curves;
    private readonly List<IAnalysis> _weighting = [];
    private readonly NoisyCurveWeights? _weights;

    // Counts without weights; null if the curves have none.
    private readonly NoisyCurveSum? _atRisk;

    /// <exception cref="FaultException">The job has a part that no proof covers.</exception>
    public NoisyCurves(SurvivalJob survival)
    {
        _survival = survival;
        var design = new NoisyDesign(survival.Context, survival.Formula);
        var slopes = survival.Propensity is null ? [] : design.ListSlopes(survival.Propensity.Formula);
        var places = design.Add(slopes);
        _cohort = CreateCohort(design.Create());
        _columns = design.Bind(_cohort);
        _search = new NoisyTimeSearch(_cohort, survival.Outcome.Time, CountIntervals);
        _comparison = new NoisyComparison(survival, _cohort, _search);
        if (survival.HasWeights)
        {
            _weights = PlanWeights(slopes, places);
            _weighting.AddRange([.. _weights.ListStages(), .. _comparison.CheckBalance(_weights)]);
            _atRisk = CreateSum("at-risk", _ => AtRiskParts, weights: null);
            _weighting.Add(_atRisk);
        }
        _curves = CreateSum("curves", FitBudget.CountLeft, _weights);
    }

    private int MaxIntervals => Math.Clamp(
        MaxCells / (_survival.Groups * _survival.Classes), MinIntervals, NoisyTimeSearch.MaxIntervals);

    // Those that the search finds, the job's times, its restricted mean, and a tie at each of their ends.
    private int MaxEnds => 2 * MaxIntervals + Math.Max(MinOwnTimes, MaxIntervals) + 3;

    private int MaxLength => _survival.Groups * _survival.Classes * (MaxEnds + 1);

    /// <summary>The intervals that each of so many tables can have before the noise matters.</summary>
    public static double CountAffordable(AnalysisState state, int parts, int tables)
    {
        var count = NoisyCurveSum.ReadFirstCount(state);
        var noise = count.ComputeNoise(parts);
        return IntervalsPerEvent * count.Events / (tables * noise * noise);
    }

    public IEnumerable<IAnalysis> ListParts() =>
    [
        _cohort, _survival.Description, new ColumnScalingStage(_columns, new NoisyGlm.Logistic()), _search,
        .. _comparison.ListStages(), .. _weighting, _curves,
        new PublicationStage(CurveReport.DescribeLimits(_survival), Publish),
    ];

    private NoisyCohort CreateCohort(Design design)
    {
        var job = _survival.Context;
        if (_survival.Propensity is { } propensity)
            NoisyPropensity.SelectRows(propensity, _survival.Selection);
        var values = RegressionRow.Declare(
            offsets: [], _survival.Outcome.Time, _survival.Formula.Strata, _survival.Propensity?.Outcome);
        var parameters = design.Columns.Length + 1;
        return new NoisyCohort(job, _survival.Selection, FitBudget.Plan(job), CountNeeded)
        {
            Columns = new(job)
            {
                Design = design,
                Outcome = _survival.Outcome.Event,
                Values = [.. values, _survival.BindGroup()],
                ModelOperations = _survival.HasWeights ? 5 * parameters * parameters : 0,
            },
        };

        RequiredSampleSize CountNeeded(double noise)
        {
            var parts = _survival.HasWeights ? UsualWeightedParts : UsualParts;
            var events = MinIntervals * noise * noise * FitBudget.Parts / parts;
            return new RequiredSampleSize("for the noise to be smaller than the sampling error",
                _survival.Groups * Math.Max(2 * events, 10 * noise), _survival.Groups * events);
        }
    }

    // As in the exact analysis, the model gets an intercept for each hospital if their groups differ.
    private NoisyCurveWeights PlanWeights(ImmutableArray<DesignColumn> slopes, ImmutableArray<int> places)
    {
        var asked = Create(_survival.Propensity!);
        var within = _survival.StratifyPropensity() is { } stratified ? Create(stratified) : asked;
        foreach (var model in new[] { asked, within }.Distinct())
            _weighting.AddRange(OptionalStage.Wrap(model.ListStages(), state => Choose(state) == model));
        return new NoisyCurveWeights(_cohort, _survival.Groups, Choose, PlanCells, MaxLength);

        NoisyPropensity Choose(AnalysisState state) => _comparison.ReadMix(state).MayDiffer ? within : asked;

        NoisyPropensity Create(FormulaModel model)
        {
            var budget = new FitBudget();
            var propensity = new NoisyPropensity(model, _survival.Estimand, slopes, places, _columns, budget);
            budget.Reserve(NoisyCurveWeights.Parts + NoisyHospitalMix.Parts + AtRiskParts);
            budget.Share(_ => CurveWeight);
            return propensity;
        }
    }

    private NoisyCurveSum CreateSum(string name, Func<AnalysisState, int> countParts, NoisyCurveWeights? weights) =>
        new(_cohort, name, TimeSearch.Sums, MaxLength)
        {
            IsCostly = true,
            CountParts = countParts,
            CountCells = state => PlanCells(state).Length,
            CreateQuery = (state, hospital) => PlanCells(state).CreateQuery(hospital, weights?.Create(state, hospital)),
        };

    private int CountIntervals(AnalysisState state)
    {
        var affordable =
            CountAffordable(state, _survival.HasWeights ? UsualWeightedParts : UsualParts, _survival.Groups);
        var events = NoisyCurveSum.ReadFirstCount(state).Events / _survival.Groups;

        // The noise grows with the intervals, and the variance of the interpolation falls with their square.
        var balanced = PortableMath.Exp(PortableMath.Log(affordable * events / 2) / 3);
        return (int)Math.Clamp(Math.Min(affordable, balanced), MinIntervals, MaxIntervals);
    }

    // The job's times end intervals too, so that their points need no interpolation.
    private NoisyCells PlanCells(AnalysisState state)
    {
        var intervals = CountIntervals(state);
        double[] times = [.. (_survival.Grid?.Times ?? []).Select(SurvivalOutcome.KeepTenDigits)];
        double[] own = [.. NoisyTimeGrid.Thin(times, Math.Max(MinOwnTimes, intervals))];
        var found = _search.Read(state, Math.Max(MinIntervals, intervals - own.Length / 2), isFineAtEnd: true);

        // Follow-up often ends at the last time of interest, and the search can miss that tie in a small study.
        double[] horizons = [.. own.TakeLast(1), .. new[] { _survival.Rmean }.OfType<double>()];
        var ends = NoisyTimeGrid.Thin(found.Ends, 2 * MaxIntervals)
            .Concat([.. own, .. horizons, .. horizons.Select(found.FindStartOfTie)]);
        var grid = found with { Ends = [.. ends.Distinct().Order()] };
        return new NoisyCells(grid, _survival.Groups, _survival.Classes);
    }

    private JobResult Publish(AnalysisState state, JobResult result)
    {
        var layout = PlanCells(state);
        var errors = new ErrorSources();
        var counts = layout.Read((_atRisk ?? _curves).Read(state)!, errors)[0];
        if (_weights is null || _survival.Causes > 1)
            result = AddPatients(result, counts);
        if (_weights?.FindRefusal(state) is { } refusal)
            return result.Warn(NoiseFaults.HiddenByNoise, $"{refusal} The result therefore has no curves. Use fewer "
                + $"terms, include more patients, or raise privacy.epsilon.{_comparison.AdviseOnHospitals(state)}");

        var tables = _weights?.Read(state, layout, _curves.Read(state)!, errors) ?? counts;
        var report = new NoisyCurveReport(_survival, tables, counts);
        result = report.AddCurves(result);
        (result, var isConfounded) = _comparison.AddTo(result, state, tables);
        return report.AddMeans(result, isConfounded);
    }

    private JobResult AddPatients(JobResult result, NoisyLifeTable[] counts)
    {
        var patients = counts[0].Errors.Read(NoisyNumber.Sum(counts.Select(table => table.Patients)));
        var events = counts.Sum(table => Enumerable.Range(1, table.Causes).Sum(table.CountEvents));
        return _cohort.AddPatients(result, patients.Value, events, Math.Sqrt(patients.NoiseVariance));
    }
}
