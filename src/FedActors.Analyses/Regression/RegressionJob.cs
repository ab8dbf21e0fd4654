using System.Collections.Immutable;
using FedActors.Analyses.Checks;
using FedActors.Analyses.Fits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Tables;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Regression;

/// <summary>The analysis <c>regression</c>: count, weigh, fit, publish. See Regression.md.</summary>
internal sealed class RegressionJob
{
    // A coefficient has an estimate, an error, two ends, a p-value, and a ratio with two ends.
    private const int CellsOfCoefficient = 8;

    private readonly PropensityWeights? _propensity;

    /// <exception cref="FaultException">The job's settings or formulas have a fault.</exception>
    public RegressionJob(RegressionSettings settings, JobContext job)
    {
        Job = job;
        Settings = settings;
        Plan = new RegressionPlan(settings, new DataDictionary(job.Dictionary));
        foreach (var model in Models)
            model.AddTo(Selection);
        Selection.Outcome = Plan.Model.Outcome;
        if (settings.Family == RegressionFamily.Binomial)
            Selection.Event = Plan.Model.Outcome;
        if (Plan.Weights is { } weights)
            NeedWeights(weights);
        foreach (var model in Models.Where(model => model.WidestDesign.Columns.Length >= Derivatives.MostForHessian))
            throw model.Formula.Refuse($"The formula has {Derivatives.MostForHessian} coefficients or more.",
                "Use fewer terms, or analysis = train.");
        Cohort = new CountCohort(job, Selection) { Check = CheckCoefficients };
        if (Plan.Propensity is { } treatment)
            _propensity = new PropensityWeights(job, treatment, settings.Propensity!.Estimand, Selection, Cohort);
        var mostSums = Plan.Model.CreateMethod(Plan.Model.WidestDesign).MostSums;
        Fitting = new FitModel(job, "fit", mostSums, CreateInput);
    }

    public JobContext Job { get; }

    public RegressionSettings Settings { get; }

    public RegressionPlan Plan { get; }

    public Selection Selection { get; } = new();

    public CountCohort Cohort { get; }

    public FitModel Fitting { get; }

    private IEnumerable<FormulaModel> Models =>
        Plan.Propensity is null ? [Plan.Model] : [Plan.Model, Plan.Propensity];

    public IEnumerable<IAnalysis> ListParts()
    {
        yield return Cohort;
        yield return new CheckHospitals(Job, Cohort);
        if (_propensity is not null)
        {
            yield return _propensity.Fitting;
            yield return _propensity;
        }
        yield return Fitting;
        yield return new Publication(
            DescribeLimits(), (state, result) => new RegressionReport(this, state).AddTo(result));
        if (!Plan.Model.Formula.HasHospitalStrata && Plan.Model.Survival is null)
            yield return new CheckIntercepts(this);
        if (Settings.ByHospital)
            yield return new ByHospital(this);
        if (Settings.LeaveOneHospitalOut)
            yield return new Sequence(new LeaveOneHospitalOut(this).ListParts());
    }

    public Design CreateDesign(State state) => Plan.Model.CreateDesign(Cohort.Read(state));

    public FitInput CreateInput(State state)
    {
        var design = CreateDesign(state);
        return new FitInput(Plan.Model.CreateMethod(design), (patients, _) =>
        {
            var records = Selection.Apply(patients);
            var weights = _propensity?.Compute(state, records) ?? Plan.Weights?.Evaluate(records);
            return new ValueTask<PatientTable>(Plan.Model.Tabulate(design, records, weights));
        });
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

    private void CheckCoefficients(CohortCounts counts)
    {
        foreach (var model in Models)
        {
            var coefficients = model.CreateDesign(counts).Columns.Length;
            if (coefficients == 0)
                throw model.Formula.Refuse(
                    "The formula has no coefficient for these patients.", "Add a term that varies.");
            var key = $"job.{model.Formula.Binder.Source.Key}";
            CoefficientRule.Check(coefficients, counts.Used, Settings.PatientsPerCoefficient, key);
        }
    }

    private Disclosure DescribeLimits()
    {
        ImmutableArray<string> work = [$"fits a regression ({EnumText.Of(Settings.Family)})",
            $"Formula: {Plan.Model.Formula.Text}"];
        if (Plan.Weights is { } weights)
            work = work.Add($"Weights ({EnumText.Of(Plan.Model.Weights)}): {weights.Name}");
        if (Plan.Propensity is { } treatment)
            work = work.Add(
                $"Propensity weights ({EnumText.Of(Settings.Propensity!.Estimand)}): {treatment.Formula.Text}");
        return new Disclosure(MostRounds: 0)
        {
            Work = work,
            MostCells = CellsOfCoefficient * Models.Max(model => model.WidestDesign.Columns.Length),
            PatientsPerCoefficient = Settings.PatientsPerCoefficient,
        };
    }
}
