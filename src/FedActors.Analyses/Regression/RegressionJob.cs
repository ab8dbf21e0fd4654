using System.Collections.Immutable;
using FedActors.Analyses.Checks;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Regression;

/// <summary>The analysis <c>regression</c>: count, weigh, fit, publish. See Regression.md.</summary>
internal sealed class RegressionJob
{
    public const string Name = "regression";

    // A coefficient has an estimate, an error, two ends, a p-value, and a ratio with two ends.
    private const int CellsOfCoefficient = 8;

    private readonly PropensityWeights? _propensity;

    /// <exception cref="FaultException">The job's settings or formulas have a fault.</exception>
    public RegressionJob(JobPlan job)
    {
        Job = job;
        Settings = RegressionSettings.Read(job);
        foreach (var model in Models)
            model.AddTo(Selection);
        Selection.Outcome = Settings.Model.Outcome;
        if (Settings.FamilyName == "binomial")
            Selection.Event = Settings.Model.Outcome;
        if (Settings.Weights is { } weights)
            NeedWeights(weights);
        foreach (var model in Models.Where(model => model.WidestDesign.Columns.Length >= Derivatives.MostForHessian))
            throw model.Formula.Refuse($"The formula has {Derivatives.MostForHessian} coefficients or more.",
                "Use fewer terms, or analysis = train.");
        Cohort = new CountCohort(job, Selection) { Check = CheckCoefficients };
        if (Settings.Propensity is { } treatment)
            _propensity = new PropensityWeights(job, treatment, Settings.Estimand, Selection, Cohort);
        var mostSums = Settings.Model.CreateMethod(Settings.Model.WidestDesign).MostSums;
        Fitting = new FitModel(job, "fit", mostSums, CreateInput);
    }

    public JobPlan Job { get; }

    public RegressionSettings Settings { get; }

    public Selection Selection { get; } = new();

    public CountCohort Cohort { get; }

    public FitModel Fitting { get; }

    private IEnumerable<FormulaModel> Models =>
        Settings.Propensity is null ? [Settings.Model] : [Settings.Model, Settings.Propensity];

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
        if (!Settings.Model.Formula.HasHospitalStrata && Settings.Model.Survival is null)
            yield return new CheckIntercepts(this);
        if (Settings.IsByHospital)
            yield return new ByHospital(this);
    }

    public Design CreateDesign(State state) => Settings.Model.CreateDesign(Cohort.Read(state));

    public FitInput CreateInput(State state)
    {
        var design = CreateDesign(state);
        return new FitInput(Settings.Model.CreateMethod(design), (patients, _) =>
        {
            var records = Selection.Apply(patients);
            var weights = _propensity?.Compute(state, records) ?? Settings.Weights?.Evaluate(records);
            return new ValueTask<PatientTable>(Settings.Model.Tabulate(design, records, weights));
        });
    }

    private void NeedWeights(Expression weights)
    {
        Selection.Need("weights", weights);
        Selection.Keep($"the weight '{weights.Name}' is 0", weights.Test(weight => weight != 0));
        Selection.Refuse(weights.Test(weight => weight < 0), "weights", $"The weight '{weights.Name}' is below 0 for "
            + "some patients.", "Correct the weights, or leave these patients out with job.where.");
        if (Settings.Model.Weights == WeightKind.Frequency)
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
            CoefficientRule.Check(coefficients, counts.Used, Job.PatientsPerCoefficient, key);
        }
    }

    private Disclosure DescribeLimits()
    {
        ImmutableArray<string> work = [$"fits a regression ({Settings.FamilyName})",
            $"Formula: {Settings.Model.Formula.Text}"];
        if (Settings.Weights is { } weights)
            work = work.Add($"Weights ({EnumText.Of(Settings.Model.Weights)}): {weights.Name}");
        if (Settings.Propensity is { } treatment)
            work = work.Add($"Propensity weights ({Settings.Estimand}): {treatment.Formula.Text}");
        return new Disclosure(MostRounds: 0)
        {
            Work = work,
            MostCells = CellsOfCoefficient * Models.Max(model => model.WidestDesign.Columns.Length),
            PatientsPerCoefficient = Job.PatientsPerCoefficient,
        };
    }
}
