using System.Runtime.CompilerServices;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Training;

/// <summary>A built-in regression with its inputs decided, as the analysis <c>regression</c> would bind it.</summary>
internal sealed class TrainedFormula
{
    // Every hospital asks in every round. A job never changes.
    private static readonly ConditionalWeakTable<TrainingJob, TrainedFormula> Known = [];

    private readonly ModelPlan _plan;
    private readonly ConditionalWeakTable<PatientTable, PatientTable> _tables = [];

    private TrainedFormula(TrainingJob job)
    {
        _plan = job.Model;
        Weights = new RegressionWeights(_plan.Layout, _plan.Form.Target);
        var formula = CompiledForm.Of(_plan.Form).Formula;
        Model = new FormulaModel(formula, Weights.Family.Bind(formula, new FamilyKeys()))
        {
            Errors = StandardErrors.Automatic,
            L2 = job.Training.Penalty,
        };

        // The sums before have removed the levels without patients.
        Design = Model.WidestDesign;
        var scalings = Design.Columns.Select(column => column.Factors.FirstOrDefault()?.Variable.Scaling).ToList();
        Method = Model.CreateMethod(Design) with
        {
            Scaled = new ColumnScales(
                [.. scalings.Select(one => one?.Centre ?? 0)], [.. scalings.Select(one => one?.Scale ?? 1)]),
            MostInSearch = job.Training.Rounds,

            // Honest gradient steps can diverge, and they have revealed more than any point could.
            IsJudged = job.IsExactFit,
        };
    }

    public FormulaModel Model { get; }
    public Design Design { get; }
    public FitMethod Method { get; }
    public RegressionWeights Weights { get; }

    /// <param name="decided">With its inputs decided.</param>
    public static TrainedFormula Of(TrainingJob decided) => Known.GetValue(decided, job => new TrainedFormula(job));

    /// <summary>The rows of the fit at one hospital.</summary>
    public PatientTable Tabulate(JobPatients patients) =>
        _tables.GetValue(FindTrainer(patients).PrepareTable(_plan), Weights.Tabulate);

    /// <param name="givesAdvice">Whether each hospital writes its doubts about its table to its own log.</param>
    public FitInput CreateInput(bool givesAdvice) => new(Method, (patients, _) => new(Tabulate(patients)))
    {
        Check = patients => FindTrainer(patients).CheckTable(_plan, givesAdvice),
    };

    // The trainer keeps the prepared table from one round to the next.
    private static TabularTrainer FindTrainer(JobPatients patients) =>
        patients.Trainer as TabularTrainer ?? new TabularTrainer(patients.Train, patients.Test);
}
