using FedActors.Analyses.Checks;
using FedActors.Analyses.Classes;
using FedActors.Analyses.Effects;
using FedActors.Analyses.Faults;
using FedActors.Analyses.FineGray;
using FedActors.Analyses.Fits;
using FedActors.Analyses.FormulaFits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Imputation;
using FedActors.Analyses.Mixed;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Regression;

/// <summary>The analysis <c>regression</c>: count, weigh, fit, publish. See Regression.md.</summary>
internal sealed class RegressionJob
{
    private readonly PropensityWeights? _propensity;
    private readonly Treatment? _treatment;
    private readonly Subgroups? _subgroups;
    private readonly Contrasts _contrasts;
    private readonly CovarianceRule _covariance;

    /// <exception cref="FaultException">The job's settings or formulas have a fault.</exception>
    public RegressionJob(RegressionSettings settings, JobContext job)
    {
        Job = job;
        Settings = settings;
        Plan = new RegressionPlan(settings, job.Columns);
        var imputation = settings.Mice is { } mice ? new ImputationPlan(Plan.Model, mice) : null;
        _treatment = settings.Effects is { } arms ? new Treatment(Plan.Model, arms) : null;
        _subgroups = settings.Subgroups.IsEmpty ? null : new Subgroups(Plan.Model, _treatment!, settings.Subgroups);
        Selection = new Selection { Imputed = imputation?.Imputed ?? [] };
        SelectRows();
        imputation?.AddTo(Selection);
        foreach (var model in Models.Where(IsTooWide))
            throw model.Formula.Refuse($"The formula has {Derivatives.MostForHessian} coefficients or more.",
                "Use fewer terms, or analysis = train.");

        _contrasts = new Contrasts(settings.Contrasts, Plan.WidestCoefficients.ConvertAll(one => one.Name));
        _covariance = new CovarianceRule(Plan.Model.Formula, Plan.WidestCoefficients.Count, Selection);
        Cohort = new CountCohort(job, Selection) { Check = CheckCounts, ImputesValues = imputation is not null };
        if (Plan.Propensity is { } treatment)
            _propensity = new PropensityWeights(job, treatment, settings.Propensity!.Estimand, Selection, Cohort);
        Main = new FormulaFit(job, Plan.Model, Cohort,
            (state, records) => _propensity?.Compute(state, records) ?? Plan.Weights?.Evaluate(records));
        if (imputation is not null)
            Imputation = new MultipleImputation(imputation, Main, settings.PatientsPerCoefficient);
    }

    public JobContext Job { get; }

    public RegressionSettings Settings { get; }

    public RegressionPlan Plan { get; }

    public Selection Selection { get; }

    public CountCohort Cohort { get; }

    public FormulaFit Main { get; }

    /// <summary>Null if the job uses complete cases.</summary>
    public MultipleImputation? Imputation { get; }

    private IEnumerable<FormulaModel> Models =>
        Plan.Propensity is null ? [Plan.Model] : [Plan.Model, Plan.Propensity];

    public IEnumerable<IAnalysis> ListParts()
    {
        var cells = _covariance.Limits.MostCells + _contrasts.Limits.MostCells;
        var limits = Plan.DescribeLimits(cells) with { PatientsPerCoefficient = Settings.PatientsPerCoefficient };
        return
        [
            Cohort,
            .. ListFits(),
            new Publication(limits, (state, result) => new RegressionReport(this, state).AddTo(result)),
            .. ListEffects(),
            new Publication(new Disclosure(0), AddSums),
            .. ListChecks(),
        ];
    }

    /// <summary>The published coefficients, after all fits.</summary>
    public Coefficients ReadCoefficients(State state) =>
        Imputation?.Pool(state) ?? Main.Estimate(state).ToCoefficients();

    private static bool IsTooWide(FormulaModel model) =>
        model.CreateMethod(model.WidestDesign).Parameters >= Derivatives.MostForHessian;

    private IEnumerable<IAnalysis> ListFits()
    {
        IAnalysis check = new CheckHospitals(Job, Cohort);
        if (Plan.Model.Form is RandomIntercept random)
            return [RandomIntercept.CheckHospitals(Main), check, Main.Fitting, .. random.Refine(Main)];
        if (Imputation is not null)
            return [check, .. Imputation.ListParts()];
        return _propensity is null ? [check, Main.Fitting] : [check, _propensity.Fitting, _propensity, Main.Fitting];
    }

    private IEnumerable<IAnalysis> ListEffects()
    {
        var testsLikelihood = Settings.Test == TestMethod.Lrt;
        if (testsLikelihood)
            yield return new Sequence(new LikelihoodRatios(Main).ListParts());
        if (_treatment is not null && Plan.PredictsMeans && !Settings.Firth)
            yield return new MarginalEffects(Main, _treatment);
        if (_subgroups is not null)
            yield return new Sequence(_subgroups.ListParts(Main, testsLikelihood));
    }

    private IEnumerable<IAnalysis> ListChecks()
    {
        var hasOneIntercept = Plan.Model is { Form: null, Family: not null, Formula.HasHospitalStrata: false };
        if (hasOneIntercept && Imputation is null)
            yield return new CheckIntercepts(this);
        if (Settings.ByHospital)
            yield return new ByHospital(this);
        if (Settings.LeaveOneHospitalOut)
            yield return new Sequence(new LeaveOneHospitalOut(this).ListParts());
    }

    private JobResult AddSums(State state, JobResult result)
    {
        var coefficients = ReadCoefficients(state);
        return _contrasts.AddTo(_covariance.AddTo(result, coefficients, Cohort.Read(state)), coefficients);
    }

    private void SelectRows()
    {
        foreach (var model in Models)
            model.AddTo(Selection);
        // The checks take an ordered outcome as a number. Its middle classes differ between hospitals by nature.
        Selection.Outcome = Plan.Model.Form is Ordinal ? Plan.Model.Outcome with { Levels = [] } : Plan.Model.Outcome;
        if (Settings.Family == RegressionFamily.Binomial)
            Selection.Event = Plan.Model.Outcome;
        if (Plan.Weights is { } weights)
            NeedWeights(weights);
        _treatment?.AddTo(Selection);
        _subgroups?.AddTo(Selection);
    }

    private void NeedWeights(Expression weights)
    {
        Selection.Need("weights", weights);
        Selection.Keep($"the weight '{weights.Name}' is 0", weights.Test(weight => weight != 0));
        Selection.Refuse(weights.Test(weight => weight < 0), "weights", $"The weight '{weights.Name}' is below 0 for "
            + "some patients.", "Correct the weights, or leave these patients out with job.where.");
        if (Plan.Model.Weights == WeightKind.Frequency)
            Selection.Refuse(weights.Test(weight => !double.IsInteger(weight)), "weights-are",
                $"The weight '{weights.Name}' is not a whole number for some patients, so it is no frequency.",
                "Write weights-are = sampling or precision.");
    }

    private void CheckCounts(CohortCounts counts)
    {
        if (Plan.Model.Form is ClassForm && counts.ListLevels(new Variable(Plan.Model.Outcome)).Length < 2)
            throw Plan.Model.Formula.Refuse("All patients have the same outcome.", "Select more patients.");
        foreach (var model in Models)
        {
            var coefficients = model.ListCoefficients(model.CreateDesign(counts)).Count;
            if (coefficients == 0)
                throw model.Formula.Refuse(
                    "The formula has no coefficient for these patients.", "Add a term that varies.");
            var key = $"job.{model.Formula.Binder.Source.Key}";
            CoefficientRule.Check(coefficients, counts.Used, Settings.PatientsPerCoefficient, key);
        }
        var needsSingleRows = Imputation is not null || _subgroups is not null
            || Plan.Model.Form is Subdistribution or RandomIntercept;
        if (needsSingleRows && counts.Rows > counts.Used)
            throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "where",
                "Some patients have several rows, but this method takes each row for another patient.",
                "Select one row of each patient.");
        _subgroups?.Check(counts, Settings.PatientsPerCoefficient);
    }
}
