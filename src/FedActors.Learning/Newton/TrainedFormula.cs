using System.Runtime.CompilerServices;
using FedActors.Core.Dictionaries;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Newton;

/// <summary>A built-in regression with its inputs decided, as the analysis <c>regression</c> would bind it.</summary>
internal sealed class TrainedFormula
{
    // Every hospital asks in every round. A job never changes.
    private static readonly ConditionalWeakTable<TrainingPlan, TrainedFormula> Cache = [];

    private readonly ModelPlan _plan;
    private readonly ConditionalWeakTable<PatientTable, PatientTable> _tables = [];

    private TrainedFormula(TrainingPlan plan)
    {
        _plan = plan.Model;
        Weights = new RegressionWeights(_plan.Layout, _plan.Design.Target);
        var formula = AddResponse(_plan.Design);
        Model = new FormulaModel(formula, Weights.Family.Bind(formula, new FamilyKeys()))
        {
            HasAutomaticErrors = true,
            L2 = plan.Algorithm.Penalty,
        };

        Design = Model.Spec.CreateDesign(formula, _plan.Design.Matrix.ListLevels);
        var scalings = _plan.Design.Features;
        if (Design.HasIntercept)
            scalings = scalings.Insert(0, new Feature(DesignColumn.Intercept));
        Method = Model.CreateMethod(Design) with
        {
            Scaled = new ColumnScales(
                [.. scalings.Select(feature => feature.Centre)], [.. scalings.Select(feature => feature.Scale)]),
            MaxIterations = plan.Algorithm.Rounds,

            // Honest gradient steps can diverge, and they have revealed more than any point could.
            ChecksForManipulation = plan.Algorithm.IsExact,
        };
    }

    public FormulaModel Model { get; }
    public Design Design { get; }
    public FitMethod Method { get; }
    public RegressionWeights Weights { get; }

    /// <param name="decided">With its inputs decided.</param>
    public static TrainedFormula GetOrCreate(TrainingPlan decided) =>
        Cache.GetValue(decided, plan => new TrainedFormula(plan));

    /// <summary>The rows of the fit at one hospital.</summary>
    public PatientTable Tabulate(JobPatients patients) =>
        _tables.GetValue(FindTrainer(patients).PrepareTable(_plan), Weights.Tabulate);

    /// <param name="givesAdvice">Whether each hospital writes its doubts about its table to its own log.</param>
    public FitInput CreateInput(bool givesAdvice) => new(Method, (patients, _) => new(Tabulate(patients)))
    {
        Check = patients => FindTrainer(patients).CheckTable(_plan, givesAdvice),
    };

    // A family binds the outcome. The hospitals have its columns, also if they are variables.
    private static Formula AddResponse(ModelDesign design)
    {
        var target = design.Target;
        var formula = design.Matrix.Formula;
        var columns = target.Columns.Select(name => target.Kind switch
        {
            OutcomeKind.Class => target.AsInput(),
            OutcomeKind.Binary or OutcomeKind.Survival when name == target.Name => new(name, ColumnType.Boolean),
            _ => new DeclaredColumn(name, ColumnType.Number),
        });
        string?[] parts = [target.Start, target.Time, target.Event];
        var response = target.Kind == OutcomeKind.Survival
            ? Syntax.Call(Syntax.Name("Surv").Token, [.. parts.OfType<string>().Select(Syntax.Name)])
            : Syntax.Name(target.Name);
        var entries = columns.UnionBy(formula.Binder.Dictionary.Entries, column => column.Name);
        return formula with
        {
            Response = response,
            Binder = new Binder(formula.Binder.Source, new DataDictionary(entries)),
        };
    }

    // The trainer keeps the prepared table from one round to the next.
    private static TabularTrainer FindTrainer(JobPatients patients) =>
        patients.Trainer as TabularTrainer ?? new TabularTrainer(patients.Train, patients.Test);
}
