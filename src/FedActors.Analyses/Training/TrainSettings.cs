using System.Collections.Immutable;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Fits;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Analyses.Training;

/// <summary>The keys of <c>analysis = train</c>.</summary>
public sealed record TrainSettings
{
    [Setting("An exact fit ends unless all hospitals together have this many patients for each coefficient. A hospital "
        + "refuses a number below the patients-per-coefficient of its policy.", Minimum = 1, Maximum = 1_000_000)]
    public int PatientsPerCoefficient { get; init; } = CoefficientRule.UsualPatients;

    public ModelSettings Model { get; init; } = new();

    /// <summary>Empty: all declared columns but the target.</summary>
    public ImmutableArray<InputSettings> Inputs { get; init; } = [];

    public TargetSettings Target { get; init; } = new();

    public TrainingPlan Training { get; init; } = new();

    public EvaluationPlan Evaluation { get; init; } = new();

    /// <summary>The inputs and the target before the dictionary has added anything.</summary>
    /// <exception cref="FaultException">The settings of an input or of the target do not fit together.</exception>
    public Preparation ToPreparation() =>
        new([.. Inputs.Select(input => input.ToPlan())], Target.ToPlan(FindUsualOutcome()));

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
