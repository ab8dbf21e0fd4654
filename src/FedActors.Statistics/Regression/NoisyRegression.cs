using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.Families;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Regression;

/// <summary>The analysis <c>regression</c> with differential privacy. It locates the columns, fits any propensity
/// model, and then fits the main model, from whose sums most other answers follow. See NoisyFits.md.</summary>
internal sealed class NoisyRegression
{
    // The main model's share of the budget, relative to another model of its size.
    private const double MainWeight = 2;

    // Rules of thumb. CohortCoverageTests compares them with the coefficients that the fits show.
    private const double PatientsPerNoise = 26, EventsPerNoise = 8;
    private const double EvenPatients = 22, EvenPatientsOfHazards = 45;

    // For the variance of the noise. Only overlap weights have a bound.
    private const double OverlapFactor = 3, UnboundedWeightFactor = 18;

    private readonly RegressionPlan _plan;
    private readonly RegressionSettings _settings;
    private readonly INoisyFamily _likelihood;
    private readonly NoisyEffects? _effects;
    private readonly NoisySubgroups? _subgroups;

    private NoisyRegression(RegressionSettings settings, RegressionPlan plan, IProvenWithNoise family, JobContext job)
    {
        _settings = settings;
        _plan = plan;
        Family = family;
        _likelihood = family.CreateNoisy(Model);
        Columns = new NoisyDesign(job, Model.Formula);
        Slopes = Columns.ListSlopes(Model.Formula);
        Design = Model.Spec.CreateDesign(Model.Formula, Columns.ListLevels);
        if (Design.Columns.IsEmpty)
            throw Model.Formula.Refuse("The formula has no coefficient.", "Add a term.");
        var treatment = settings.Effects is { } name ? new Treatment(Model, name) : null;
        if (!settings.Subgroups.IsEmpty)
            _subgroups = new NoisySubgroups(Model, treatment!, settings.Subgroups, Columns);
        var places = Columns.Add([.. Slopes, .. _subgroups?.SharedColumns ?? []]);
        var ofPropensity = plan.Propensity is null ? [] : Columns.ListSlopes(plan.Propensity.Formula);
        var propensityPlaces = Columns.Add(ofPropensity);
        var table = Columns.Bind(CreateCohort(job));

        var budget = new FitBudget();
        if (plan.Propensity is { } propensity)
            Propensity = new NoisyPropensity(
                propensity, settings.Propensity!.Estimand, ofPropensity, propensityPlaces, table, budget);
        Main = new NoisyModel(Index: 1, table, _likelihood, places)
        {
            Free = [.. Enumerable.Range(0, Slopes.Length + 1)],
            Extensions = _subgroups?.Extensions ?? [],
            Hospitals = ChooseHospitalRule(),
            Strata = (int)NoisyOptionRules.CountStrata(Model),
            Times = IsCox ? settings.Times : [],
            Propensity = Propensity?.Plan,
            CountParts = budget.Share(_ => MainWeight * Math.Sqrt(places.Length + 1)),
        };
        if (treatment is not null && Model.Spec.Allows(ModelOptions.Means))
            _effects = new NoisyEffects(Model, treatment, Main, Slopes, Columns, budget);
        _subgroups?.Plan(Main, budget);
    }

    public FormulaModel Model => _plan.Model;

    public IProvenWithNoise Family { get; }

    public NoisyDesign Columns { get; }

    /// <summary>The coefficients of the result.</summary>
    public Design Design { get; }

    /// <summary>The columns of the main model's free parameters, without its intercept.</summary>
    public ImmutableArray<DesignColumn> Slopes { get; }

    public NoisyModel Main { get; }

    /// <summary>Null without propensity weights.</summary>
    public NoisyPropensity? Propensity { get; }

    public bool IsCox => NoisyHazards.IsCox(_likelihood);

    /// <exception cref="FaultException">The job has a fault, or a part that no proof covers.</exception>
    public static IAnalysis Create(RegressionSettings settings, RegressionFamily family, JobContext job)
    {
        if (family is not IProvenWithNoise proven)
            throw family.RefuseNoise();
        NoisyOptionRules.CheckKeys(settings);
        var plan = new RegressionPlan(settings, family, job.Columns, ModelChanges.None);
        NoisyOptionRules.CheckTerms(plan.Model);
        return new AnalysisSequence(new NoisyRegression(settings, plan, proven, job).ListStages());
    }

    private List<IAnalysis> ListStages()
    {
        List<IAnalysis> stages = [Main.Cohort, new ColumnScalingStage(Main.Table, _likelihood)];
        if (_likelihood is NoisyHazards)
            stages.Add(CreateTimeHistogram());
        stages.AddRange(Propensity?.ListStages() ?? []);

        var names = Model.ListCoefficients(Design).ConvertAll(coefficient => coefficient.Name);
        var contrasts = new Contrasts(_settings.Contrasts, names);
        var cells = names.Count * (names.Count + WithoutTermRow.Cells) + contrasts.Limits.MaxCells
            + (_effects?.MaxCells ?? 0) + (_subgroups?.MaxCells ?? 0) + (IsCox ? 1 : 0);
        var limits = _plan.DescribeLimits(cells);
        var publication = new PublicationStage(limits, (state, result) =>
        {
            var report = new NoisyRegressionReport(this, state);
            result = report.AddTo(result, contrasts);
            result = _effects?.AddTo(result, state, report.Shown) ?? result;
            return _subgroups?.AddTo(result, state, report.Shown) ?? result;
        });
        if (_subgroups is null && _effects?.CreateCounts(Design) is { } counts)
            return [.. stages, .. counts.ListStages([.. _effects.ListStages(), publication], contrasts, limits)];
        stages.AddRange(Main.ListStages());
        stages.AddRange(_effects?.ListStages() ?? []);
        stages.AddRange(_subgroups?.ListStages() ?? []);
        return [.. stages, publication];
    }

    private NoisyCohort CreateCohort(JobContext job)
    {
        var selection = new Selection();
        Family.SelectOutcome(Model, selection);
        selection.RequireFormula(Model.Formula);
        if (_plan.Propensity is { } propensity)
            NoisyPropensity.SelectRows(propensity, selection);
        _subgroups?.AddTo(selection);

        var size = 1 + Slopes.Length + (_subgroups?.SharedColumns.Count ?? 0);
        var design = Columns.Create();
        var values = RegressionRow.Declare(
            Model.Formula.Offsets, Model.Survival?.Time, Model.Formula.Strata, _plan.Propensity?.Outcome);
        var intervals = IsCox ? BaselineGrid.MaxIntervals : (_likelihood as NoisyHazards)?.Ends.Length ?? 1;
        return new NoisyCohort(job, selection, FitBudget.Plan(job), CountNeeded)
        {
            Columns = new(job)
            {
                Design = design,
                Outcome = Model.Outcome,
                Values = [.. values, .. _subgroups?.Values ?? []],
                ModelOperations = (intervals + 4) * (Slopes.Length + 1) * (design.Columns.Length + 1),
            },
        };

        RequiredSampleSize CountNeeded(double noise)
        {
            var ofWeights = Propensity?.Plan.FavoursUntreated == true ? OverlapFactor : UnboundedWeightFactor;
            var variance = noise * noise * (_plan.Propensity is null ? 1 : ofWeights);
            var patients = PatientsPerNoise * Math.Sqrt(variance * size) * size;
            var events = selection.Event is null ? 0 : EventsPerNoise * Math.Sqrt(variance) * size;
            return new RequiredSampleSize("to show its coefficients", patients, events)
            {
                EvenPatients = (_likelihood is NoisyHazards ? EvenPatientsOfHazards : EvenPatients) * variance * size,
            };
        }
    }

    // As in the exact analysis, a Cox model has strata unless the job says otherwise.
    private HospitalRule ChooseHospitalRule()
    {
        if (Model.Formula.HasHospitalStrata)
            return HospitalRule.Within;
        if (_plan.ChoosesHospitals || Slopes.IsEmpty)
            return HospitalRule.Pooled;
        return IsCox ? HospitalRule.Within : HospitalRule.WithinIfConfounded;
    }

    private TimeHistogramStage CreateTimeHistogram()
    {
        var time = Model.Survival!.Time;
        if (!IsCox)
            return new TimeHistogramStage(Main.Cohort, time, _settings.Times, chooseBins: null);
        BaselineHazard.CheckTimes(_settings.Times, time, Main.Cohort.Context.Columns);
        return new TimeHistogramStage(Main.Cohort, time, _settings.Times, state =>
        {
            var count = state.Find<ColumnLocationScales>()!.Count;
            var intervals = BaselineGrid.CountAffordable(count.Events, count.ComputeNoise(FitBudget.Parts));
            return 2 * (int)Math.Clamp(intervals, BaselineGrid.MinIntervals, BaselineGrid.MaxIntervals);
        });
    }
}
