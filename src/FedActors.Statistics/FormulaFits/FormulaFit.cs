using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.FormulaFits;

/// <summary>The main fit of a regression, and its rows. Further methods build on it.</summary>
public sealed class FormulaFit
{
    private readonly Func<AnalysisState, PatientRecords, double[]?> _weigh;

    /// <param name="weigh">Gives the weight of each record; null if each counts once.</param>
    public FormulaFit(JobContext job, FormulaModel model, CohortCountStage cohort,
        Func<AnalysisState, PatientRecords, double[]?> weigh)
    {
        Context = job;
        Model = model;
        Cohort = cohort;
        _weigh = weigh;
        Fitting = new ModelFitStage(job, "fit", MaxSums, CreateInput) { Widest = model.WidestMethod };
    }

    public JobContext Context { get; }

    public FormulaModel Model { get; }

    public CohortCountStage Cohort { get; }

    public ModelFitStage Fitting { get; }

    public int MaxSums => Model.WidestMethod.MaxSums;

    public Design CreateDesign(AnalysisState state) => Model.CreateDesign(Cohort.Read(state));

    public FitInput CreateInput(AnalysisState state) => CreateInput(state, Model);

    /// <summary>Another model for the same rows.</summary>
    /// <param name="narrower">Keeps only some of these rows; null for all.</param>
    public FitInput CreateInput(AnalysisState state, FormulaModel model, Selection? narrower = null)
    {
        var design = model.CreateDesign(Cohort.Read(state));
        return new FitInput(model.CreateMethod(design), (patients, _) =>
        {
            var all = Cohort.Selection.Apply(patients);
            var records = narrower?.Keep(all) ?? all;
            return new ValueTask<PatientTable>(model.Tabulate(design, records, ComputeWeights(state, records)));
        });
    }

    /// <summary>Null if each record counts once.</summary>
    public double[]? ComputeWeights(AnalysisState state, PatientRecords records) => _weigh(state, records);

    /// <summary>After <see cref="Fitting"/>.</summary>
    public Estimates Estimate(AnalysisState state) => new(CreateInput(state).Method, Fitting.Read(state));
}
