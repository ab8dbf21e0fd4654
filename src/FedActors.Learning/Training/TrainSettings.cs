using System.Collections.Immutable;
using FedActors.Learning.Algorithms;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Statistics.Fits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Training;

/// <summary>The keys of <c>analysis = train</c>.</summary>
public sealed record TrainSettings : IShortFormSettings
{
    [Setting("An exact fit ends unless all hospitals together have this many patients for each coefficient. A hospital "
        + "refuses a number below the patients-per-coefficient of its policy.", Minimum = 1, Maximum = 1_000_000)]
    public int PatientsPerCoefficient { get; init; } = CoefficientRule.UsualPatients;

    public ModelSettings Model { get; init; } = new();

    [Setting("The inputs and the target as a formula. It takes the same patients as a regression: those with every "
        + "value. Each term is one column, variable or expression. Give either this, or inputs and target.",
        Example = "\"died ~ arm + age + log(crp)\"", IsExpression = true)]
    public string? Formula { get; init; }

    /// <summary>Empty: all declared columns but the target.</summary>
    public ImmutableArray<InputSettings> Inputs { get; init; } = [];

    public TargetSettings Target { get; init; } = new();

    public TrainingAlgorithm Training { get; init; } = new FedAvg();

    public EvaluationPlan Evaluation { get; init; } = new();

    public ShortForm ToShortForm()
    {
        if (Formula is null)
            return new ShortForm([.. Inputs.Select(input => input.ToPlan())], Target.ToPlan(FindUsualOutcome()));
        if (!Inputs.IsEmpty || !Target.IsEmpty)
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, "formula",
                "The job has a formula, and also inputs or a target.", "Remove the formula, or the other keys.");
        var terms = AdditiveFormula.Parse(Formula, "formula");
        return (this with { Formula = null, Inputs = terms.Inputs, Target = terms.Target }).ToShortForm();
    }

    // Null if the model has a choice. The dictionary then decides.
    private OutcomeKind? FindUsualOutcome()
    {
        if (Model.Kind == ModelKind.External && Target.IsEmpty)
            return OutcomeKind.Nothing;
        if (Target.IsEmpty)
            throw SettingFault.Refuse(InputFaults.MissingKey, "target", "The key 'target' is missing.",
                "Name the column to predict: target = outcome.");
        if (Model.Kind == ModelKind.Cox && Target.Column.Length > 0)
            throw SettingFault.Refuse(InputFaults.WrongType, "target",
                "A survival model needs a time and an event.", "Write target { time = days, event = died }.");
        return ModelTraits.Of(Model.Kind).Outcomes is [var only] ? only : null;
    }
}
