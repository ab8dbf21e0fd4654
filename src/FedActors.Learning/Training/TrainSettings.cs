using System.Collections.Immutable;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Statistics.Fits;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Training;

/// <summary>The keys of <c>analysis = train</c>.</summary>
public sealed record TrainSettings : IListsColumns
{
    [Setting("An exact fit stops unless all hospitals together have this many patients for each coefficient. A "
        + "hospital refuses a number below the patients-per-coefficient of its "
        + "policy.", Minimum = 1, Maximum = 1_000_000)]
    [Caption("Minimum patients per coefficient")]
    public int PatientsPerCoefficient { get; init; } = EventsPerVariableRule.DefaultPatients;

    public ModelSettings Model { get; init; } = new();

    [Setting("The model, as in a regression. It uses the same patients: those with no missing values. Specify either "
        + "this or inputs and target.",
        Example = "\"died ~ arm * age + log(crp)\"")]
    [Caption("Model", SettingText.Formula)]
    public string? Formula { get; init; }

    [Setting("The columns and variables that the model adds. Their missing values are filled in. If omitted or \"*\": "
        + "all declared columns except the target.", Example = "[age, sex]", MayBeSection = true)]
    [Caption("Inputs", SettingText.Column)]
    public ImmutableArray<string> Inputs { get; init; } = [];

    public TargetSettings Target { get; init; } = new();

    [Setting("cox: the model predicts the risk of the event by each of these times, as a regression does. If omitted, "
        + "it predicts relative hazards.", Example = "[365, 1825]")]
    [Caption("Times")]
    public ImmutableArray<double> Times { get; init; } = [];

    public TrainingAlgorithm Training { get; init; } = new FedAvgSettings();

    public EvaluationPlan Evaluation { get; init; } = new();

    public ListedColumns ListColumns()
    {
        if (Formula is null && Model.Network?.Mask is { } mask)
            return ListWithMask(mask.Column);
        if (Formula is null)
            return new ListedColumns(Inputs, Target.ToPlan(FindTypicalOutcome()));
        if (!Inputs.IsEmpty || !Target.IsEmpty)
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, "formula",
                "The job has a formula as well as inputs or a target.", "Remove either the formula or the other keys.");
        if (Model.Kind is ModelKind.Script or ModelKind.Torch)
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, "formula",
                "A network or a script takes columns rather than a formula.", "Write inputs and target instead.");
        var listed = (this with { Formula = null, Target = ListedColumns.ReadTarget(Formula) }).ListColumns();
        return listed with { Formula = Formula };
    }

    // The table holds no outcome of a mask, only its file.
    private ListedColumns ListWithMask(string mask)
    {
        if (!mask.Equals(Target.Column, StringComparison.OrdinalIgnoreCase))
            throw NetworkInputs.Refuse($"The network outlines the masks in '{mask}', which is not the job's target.");
        return new ListedColumns(Inputs.Add(mask), new TargetPlan { Kind = OutcomeKind.Nothing });
    }

    // Null if the model has a choice. The dictionary then decides.
    private OutcomeKind? FindTypicalOutcome()
    {
        if (Model.Kind == ModelKind.Script && Target.IsEmpty)
            return OutcomeKind.Nothing;
        if (Target.IsEmpty)
            throw SettingFault.Refuse(InputFaults.MissingKey, "target", "The key 'target' is missing.",
                "Specify the column to predict: target = outcome.");
        if (Model.Kind == ModelKind.Cox && Target.Column.Length > 0)
            throw SettingFault.Refuse(InputFaults.WrongType, "target",
                "A survival model needs a time and an event.", "Write target { time = days, event = died }.");
        return ModelTraits.Of(Model.Kind).Outcomes is [var only] ? only : null;
    }
}
