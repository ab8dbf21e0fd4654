using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.Imputation;
using FedActors.Tables.Checks;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Regression;

/// <summary>The analysis <c>regression</c>. It counts the cohort, computes any weights, fits the model and publishes
/// the result. See Regression.md.</summary>
internal sealed class RegressionJob
{
    private readonly PropensityWeights? _propensity;
    private readonly Treatment? _treatment;
    private readonly Subgroups? _subgroups;
    private readonly CoefficientSums _coefficientSums;
    private readonly RegressionFamily _family;

    // The job as it was requested, before small groups were removed. Null if this is that job.
    private readonly RegressionJob? _original;

    /// <exception cref="FaultException">The job's settings or formulas have a fault.</exception>
    public RegressionJob(RegressionSettings settings, RegressionFamily family, JobContext job)
        : this(settings, family, job, ModelChanges.None, original: null)
    {
    }

    private RegressionJob(
        RegressionSettings settings, RegressionFamily family, JobContext job, ModelChanges changes,
            RegressionJob? original)
    {
        Context = job;
        Settings = settings;
        _family = family;
        _original = original;
        Plan = new RegressionPlan(settings, family, job.Columns, changes);
        var imputation = settings.Mice is { } mice ? ImputationPlan.Bind(Plan.Model, mice) : null;
        _treatment = settings.Effects is { } arms && !HasLostTreatment ? new Treatment(Plan.Model, arms) : null;
        if (_treatment is not null && !settings.Subgroups.IsEmpty)
            _subgroups = new Subgroups(Plan.Model, _treatment, settings.Subgroups);
        Selection = new Selection { Imputed = imputation?.Optional ?? [] };
        SelectRows();
        imputation?.AddTo(Selection);
        if (Models.FirstOrDefault(IsTooWide) is { } tooWide)
            throw RefuseTooWide(tooWide);
        _coefficientSums = new CoefficientSums((original ?? this).Plan.Model, settings.Contrasts);
        Cohort = new CohortCountStage(job, Selection) { Check = CheckCounts, ImputesValues = imputation is not null };
        if (Plan.Propensity is { } treatment)
            _propensity = new PropensityWeights(job, treatment, settings.Propensity!.Estimand, Selection, Cohort)
            {
                // Such a model compares patients within their hospital, so that is where the arms must be alike.
                MustBalanceHospitals = !Plan.ChoosesHospitals && !IsPooled,
            };
        MainFit = new FormulaFit(job, Plan.Model, Cohort,
            (state, records) => _propensity?.Compute(state, records) ?? Plan.Weights?.Evaluate(records));
        if (imputation is not null)
            Imputation = new MultipleImputation(imputation, MainFit, settings.PatientsPerCoefficient);
        if (IsPrognostic && !settings.Times.IsEmpty)
        {
            BaselineHazard.CheckTimes(settings.Times, Plan.Model.Survival!.Time, job.Columns);
            Baseline = new BaselineHazardStage(job, settings.Times, ReadCoxFit);
        }
    }

    public JobContext Context { get; }

    public RegressionSettings Settings { get; }

    public RegressionPlan Plan { get; }

    public Selection Selection { get; }

    public CohortCountStage Cohort { get; }

    public FormulaFit MainFit { get; }

    /// <summary>Null if the job uses complete cases.</summary>
    public MultipleImputation? Imputation { get; }

    /// <summary>Null unless a Cox model has times.</summary>
    public BaselineHazardStage? Baseline { get; }

    public RegressionAdvice Advice => new(Written ?? Settings, Context.Columns, ValidateAlternative);

    // The settings of the job file, if this job compares within hospitals of its own accord.
    private RegressionSettings? Written { get => field ?? _original?.Written; init; }

    /// <summary>Whether the rows have weights of any kind.</summary>
    public bool HasWeights => Plan.Weights is not null || Plan.Propensity is not null;

    private IEnumerable<FormulaModel> Models => Plan.Propensity is null ? [Plan.Model] : [Plan.Model, Plan.Propensity];

    private bool IsPooled => Plan.Model.Spec.Intercept != InterceptKind.EachHospital;

    private bool IsPrognostic => Plan.Model.Spec.Allows(ModelOptions.Prognosis);

    private bool HasLostTreatment => _original?._treatment is { } original
        && !Plan.Model.Formula.Variables.Any(
            variable => variable.Name == original.Variable.Name && !Plan.IsConstant(variable));

    private bool HasLostAllTerms => _original is not null && !Plan.HasCoefficients;

    /// <summary>The whole job. It begins again without a small group, and within hospitals if these confound it.
    /// </summary>
    public IAnalysis CreateAnalysis()
    {
        var asked = AvoidSmallGroups();
        return PlanWithinHospitals() is { } within
            ? new HospitalReplanning(asked, within) { AddPooled = AddPredictions }
            : asked;
    }

    /// <summary>The published coefficients, after all fits.</summary>
    public Coefficients ReadCoefficients(AnalysisState state) =>
        Imputation?.Pool(state) ?? MainFit.Estimate(state).ToCoefficients();

    private static bool IsTooWide(FormulaModel model)
    {
        var likelihood = model.WidestMethod.Likelihood;
        return likelihood.Parameters + likelihood.CountExtraParameters() >= Derivatives.MaxForHessian;
    }

    private static FaultException RefuseTooWide(FormulaModel model)
    {
        var (term, columns) = model.WidestDesign.Columns.CountBy(column => column.Term?.Name ?? "")
            .MaxBy(counted => counted.Value);
        var cause = columns > 1 ? $" The term '{term}' has the most, with {columns} columns." : "";
        return model.Formula.Refuse($"The formula has {Derivatives.MaxForHessian} coefficients or more.{cause}",
            "Use fewer terms, or analysis = train.");
    }

    private SmallGroupReplanning AvoidSmallGroups() => new(changes => WithChanges(changes).ListParts());

    private RegressionJob WithChanges(ModelChanges changes) =>
        changes.Recounts == 0 ? this : new RegressionJob(Settings, _family, Context, changes, this);

    // Null if the job has no need of strata, or if its keys allow none. It then hides what the hospitals confound.
    private SmallGroupReplanning? PlanWithinHospitals()
    {
        if (Plan.ChoosesHospitals || !IsPooled && _propensity is null)
            return null;
        var within = Settings with
        {
            Formula = IsPooled ? $"{Plan.Model.Formula.Text} + strata(hospital)" : Settings.Formula,
            Propensity = Settings.Propensity is { } own ? PropensityWeights.Stratify(own, Context.Columns) : null,
            LeaveOneHospitalOut = false,
        };
        try
        {
            return new RegressionJob(within, _family, Context) { Written = Settings }.AvoidSmallGroups();
        }
        catch (FaultException)
        {
            return null;
        }
    }

    // A patient of another hospital has none of the hospitals' own intercepts, so predictions need the pooled model.
    private JobResult AddPredictions(AnalysisState state, JobResult result)
    {
        if (!IsPooled)
            return result;
        var pooled = WithChanges(state.Find<ModelChanges>() ?? ModelChanges.None);
        result = new RegressionReport(pooled, state).AddPredictor(result);
        if (result.Score is not null)
            result = result.Explain("Predictions for new patients come from the model that pools the hospitals. Its "
                + "coefficients are not effects.");
        return new AnalysisSequence(pooled.ListValidation()).Finish(state, result);
    }

    private CountedJob ListParts()
    {
        var limits = Plan.DescribeLimits(_coefficientSums.MaxCells) with
        {
            PatientsPerCoefficient = Settings.PatientsPerCoefficient,
        };
        if (HasLostAllTerms)
            return new CountedJob(Cohort, [new PublicationStage(limits, (_, result) => WarnOfEmptyModel(result))]);
        return new CountedJob(Cohort,
        [
            .. ListFits(),
            new PublicationStage(limits, (state, result) => new RegressionReport(this, state).AddTo(result)),
            .. ListValidation(),
            .. ListConfounderCheck(),
            .. ListEffects(),
            new PublicationStage(new AnalysisLimits(0), AddContrasts),
            .. ListPrognosis(),
            .. Settings.ByHospital
                ? [new PerHospitalFitStage(MainFit, Settings.PatientsPerCoefficient)]
                : Array.Empty<IAnalysis>(),
            new PublicationStage(new AnalysisLimits(0), KeepLostExposure),
        ]);
    }

    private IEnumerable<IAnalysis> ListFits()
    {
        var spec = Plan.Model.Spec;
        IEnumerable<IAnalysis> weighting = _propensity is null ? [] : [_propensity.Fitting, _propensity];
        var fits = Imputation?.ListParts() ?? [MainFit.Fitting];
        var needsCheck = Settings.Errors is null && !Plan.Model.HasAutomaticErrors && Imputation is null;
        return
        [
            .. spec.ListStagesBeforeFit(MainFit),
            new DataCheckStage(Context, Cohort),
            .. weighting,
            .. fits,
            .. spec.ListStagesAfterFit(MainFit),
            .. needsCheck ? [new ModelErrorsCheck(this)] : Array.Empty<IAnalysis>(),
        ];
    }

    private IEnumerable<IAnalysis> ListEffects()
    {
        var testsLikelihood = Settings.Test == TestMethod.Lrt;
        if (testsLikelihood)
            yield return new AnalysisSequence(new LikelihoodRatios(MainFit).ListParts());
        if (_treatment is not null && Plan.Model.Spec.Allows(ModelOptions.Means))
            yield return new MarginalEffects(MainFit, _treatment, HasWeights);
        if (HasLostTreatment)
            yield return new PublicationStage(new AnalysisLimits(0), WarnOfLostTreatment);
        if (_subgroups is not null)
            yield return new AnalysisSequence(_subgroups.ListParts(MainFit, testsLikelihood));
    }

    private IEnumerable<IAnalysis> ListPrognosis()
    {
        if (!IsPrognostic)
            yield break;
        // Pairs of patients exist only within a hospital.
        if (!IsPooled)
            yield return new ConcordanceStage(Context, Cohort, ReadCoxFit);
        if (Baseline is not null)
            yield return Baseline;
        if (Imputation is not null)
            yield return new PublicationStage(new AnalysisLimits(0), (_, result) => result.Explain(
                "The C-index and any baseline hazard apply the pooled coefficients to the first imputation."));
    }

    private IEnumerable<IAnalysis> ListValidation() =>
        Settings.LeaveOneHospitalOut ? new LeaveOneHospitalOut(this).ListParts() : [];

    private IEnumerable<IAnalysis> ListConfounderCheck()
    {
        if (!Settings.HospitalsAlike)
            yield return new InterceptCheckStage(Context, ReadFit, Advice.CompareWithinHospitals)
            {
                Widest = Plan.Model.WidestMethod,
                OnlyWarns = Plan.ChoosesHospitals,
            };
    }

    private bool IsExposure(FormulaTerm term)
    {
        if ((_treatment?.Variable.Value ?? Plan.Propensity?.Outcome) is not { } treatment)
            return term.Name == Plan.Model.Formula.Exposure;
        return term.Variables is [var only] && only.Value.Columns.Intersect(treatment.Columns).Any();
    }

    private JobResult AddContrasts(AnalysisState state, JobResult result)
    {
        var (input, fit, coefficients) = ReadFit(state);
        var estimates = new Estimates(input.Method, fit);
        if (_treatment is not null)
            result = DerivedEffects.FollowTreatment(
                result, _treatment.FindColumns(MainFit.CreateDesign(state)), estimates);
        result = DerivedEffects.FollowTests(result, coefficients, estimates);
        return _coefficientSums.AddTo(result, DerivedEffects.FollowTerms(result, ReadCoefficients(state)));
    }

    // The fit that the diagnostics examine. With multiple imputation, the first completed data set is enough to detect
    // confounding.
    private CheckedFit ReadFit(AnalysisState state)
    {
        var coefficients = Plan.Model.ListCoefficients(MainFit.CreateDesign(state));
        var (input, fit) = Imputation?.ReadFirst(state) ?? (MainFit.CreateInput(state), MainFit.Fitting.Read(state));
        return new CheckedFit(input, fit, coefficients) { IsExposure = IsExposure };
    }

    private CoxFit? ReadCoxFit(AnalysisState state)
    {
        var (input, fit, _) = ReadFit(state);
        if ((Imputation?.ChooseFit(state) ?? fit) is not { Final: not null, Search.Status: FitStatus.Converged })
            return null;
        // An aliased column adds nothing.
        var values = Array.ConvertAll(ReadCoefficients(state).Values, value => double.IsNaN(value) ? 0 : value);
        return new CoxFit(
            input, fit, values, DeterministicSum.Dot(values, fit.Moments!.Centres) + fit.Moments.MeanOffset);
    }

    // Throws if settings that the advice would suggest do not make a valid job.
    private void ValidateAlternative(RegressionSettings alternative)
    {
        var family = alternative.Family == Settings.Family ? _family : FamilyCatalog.BuiltIn.Find(alternative.Family);
        _ = new RegressionJob(alternative, family, Context).ListParts();
    }

    // The table still has a row for the question that was asked.
    private JobResult KeepLostExposure(AnalysisState state, JobResult result)
    {
        var asked = (_original ?? this).Plan;
        if (Plan.Model.FindExposure(Plan.Model.ListCoefficients(MainFit.CreateDesign(state))) is not null
            || asked.Model.FindExposure(asked.WidestCoefficients) is not { } exposure)
            return result;
        result = result.AddTerm(JobResult.Term.Hide(exposure.Name)).AddLabel(exposure.Name, exposure.Label);
        if (result.Covariance is not { } known)
            return result;
        double[] hidden = [.. result.Terms.Select(_ => double.NaN)];
        return result with { Covariance = [.. known.Select(row => row.Append(double.NaN).ToArray()), hidden] };
    }

    private JobResult WarnOfEmptyModel(JobResult result) => (result with { Formula = Plan.Model.Formula.Text })
        .Warn(AnalysisFaults.EstimateMissing, "No terms are left, so nothing was fitted.");

    private JobResult WarnOfLostTreatment(AnalysisState state, JobResult result) => result.ExpectEffects().Warn(
        AnalysisFaults.EstimateMissing, $"The result has no effects, because '{Settings.Effects}' has a small group.",
        $"{Settings.Effects}");

    private void SelectRows()
    {
        foreach (var model in Models)
            model.AddTo(Selection);
        Plan.Model.Spec.DeclareOutcome(Selection);
        if (Plan.Weights is { } weights)
            RequireWeights(weights);
        _treatment?.AddTo(Selection);
        _subgroups?.AddTo(Selection, Settings.PatientsPerCoefficient);
        ReferenceHospital.AddTo(Selection, Plan.Model);
        // A random intercept would reveal the mean of a small hospital.
        if (Plan.Model.Formula.HasRandomIntercept)
            Selection.LeaveOutSmallHospitals(Context.MinimumCount);
    }

    private void RequireWeights(Expression weights)
    {
        Selection.Require("weights", weights);
        Selection.Keep($"the weight '{weights.Name}' is 0", weights.ToCondition(weight => weight != 0));
        Selection.AddValueRule(
            weights.ToCondition(weight => weight < 0), "weights", $"The weight '{weights.Name}' is below 0 for "
            + "some patients.", "Correct the weights, or leave these patients out with job.where.");
        if (Plan.Model.Weights == WeightKind.Frequency)
            Selection.AddValueRule(weights.ToCondition(weight => !double.IsInteger(weight)), "weights-are",
                $"The weight '{weights.Name}' is not a whole number for some patients, so it is not a frequency.",
                "Write weights-are = sampling or precision.");
    }

    private void CheckCounts(CohortCounts counts)
    {
        if (HasLostAllTerms)
            return;
        Plan.Model.Spec.Check(counts);
        foreach (var model in Models)
        {
            var coefficients = model.ListCoefficients(model.CreateDesign(counts)).Count;
            if (coefficients == 0)
                throw model.Formula.Refuse(
                    "The formula has no coefficient for these patients.", "Add a term that varies.");
            var key = $"job.{model.Formula.Key}";
            EventsPerVariableRule.Check(coefficients, counts.Used, Settings.PatientsPerCoefficient, key);
        }
        var needsSingleRows = Imputation is not null || Plan.Model.Spec.NeedsSingleRows;
        if (needsSingleRows && counts.HasSeveralRows)
            throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "where",
                "Some patients have several rows, but this method treats each row as a separate patient.",
                "Select one row per patient.");
        _subgroups?.Check(counts);
    }
}
