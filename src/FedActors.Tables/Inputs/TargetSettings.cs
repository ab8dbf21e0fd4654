using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Tables.Faults;

namespace FedActors.Tables.Inputs;

/// <summary>What a job says about its target: <c>job.target</c>. A job without a target leaves everything out.
/// </summary>
public sealed record TargetSettings
{
    /// <summary>Marks the keys of a time until an event.</summary>
    public const string OfSurvival = "cox";

    [Setting("The outcome column: a label, a class or a number.", Example = "stage")]
    [Caption("Outcome", SettingText.Column)]
    public string Column { get; init; } = "";

    [Setting("cox: the column with the time to the event or to the end of follow-up.",
        Example = "days", OnlyFor = OfSurvival)]
    [Caption("Follow-up time", SettingText.Column)]
    public string Time { get; init; } = "";

    [Setting("cox: the column that indicates whether the event occurred.", Example = "died", OnlyFor = OfSurvival)]
    [Caption("Event", SettingText.Column)]
    public string Event { get; init; } = "";

    [Setting("cox: the column with the time after which a row is at risk, for late entry or for several periods per "
        + "patient. If omitted, all rows are at risk from the start.", Example = "entry", OnlyFor = OfSurvival)]
    [Caption("Follow-up start", SettingText.Column)]
    public string? Start { get; init; }

    [Setting("The class names, in the order of their numbers.", Example = "[early, late]")]
    [Caption("Outcome classes")]
    public ImmutableArray<string> Classes { get; init; } = [];

    [Setting("For a number: the value that becomes 0.", Example = "120", Minimum = double.MinValue)]
    [Caption("Outcome centre")]
    public double? Centre { get; init; }

    [Setting("For a number: the distance from centre that becomes 1. If omitted, it is derived from statistics.",
        Example = "20", Minimum = 1e-300)]
    [Caption("Outcome scale")]
    public double? Scale { get; init; }

    /// <summary>The columns of <c>target = [tumour, oedema]</c>. Only a program can learn several labels.</summary>
    [Caption("Outcomes", SettingText.Column)]
    public ImmutableArray<string> Labels { get; init; } = [];

    /// <summary>Whether the job names no target.</summary>
    public bool IsEmpty => Labels.IsEmpty && !IsSurvival && !IsOneColumn;

    private bool IsSurvival => Time.Length > 0 || Event.Length > 0 || Start is not null;

    private bool IsOneColumn => Column.Length > 0 || !Classes.IsEmpty || Centre is not null || Scale is not null;

    /// <summary>The target before the dictionary or a sum has added anything.</summary>
    /// <param name="defaultKind">The kind if the settings imply none. Null: the dictionary decides.</param>
    /// <exception cref="FaultException">The keys do not fit together.</exception>
    public TargetPlan ToPlan(OutcomeKind? defaultKind)
    {
        if (IsEmpty)
            return new TargetPlan { Kind = defaultKind };
        if (!Labels.IsEmpty)
            return PlanLabels();
        return IsSurvival ? PlanSurvival() : PlanColumn(defaultKind);
    }

    private static FaultException RefuseMixture() => SettingFault.Refuse(InputFaults.NotAllowedTogether, "target",
        "The target mixes keys for different kinds of target.", "Specify a column, or a time and an event, or labels.");

    private static void RequireName(string column, string key)
    {
        if (column.Length == 0)
            throw SettingFault.Refuse(
                InputFaults.MissingKey, $"target.{key}", $"The key '{key}' is missing.", "Specify a column from the "
                    + "query.");
    }

    private TargetPlan PlanLabels()
    {
        if (IsSurvival || IsOneColumn)
            throw RefuseMixture();
        if (Labels is [var column])
            return new TargetPlan { Column = column };
        return new TargetPlan { Kind = OutcomeKind.Labels, Classes = Labels };
    }

    private TargetPlan PlanSurvival()
    {
        if (IsOneColumn)
            throw RefuseMixture();
        RequireName(Time, "time");
        RequireName(Event, "event");
        return new TargetPlan { Kind = OutcomeKind.Survival, Time = Time, Event = Event, Start = Start };
    }

    private TargetPlan PlanColumn(OutcomeKind? defaultKind)
    {
        RequireName(Column, "column");
        if (Classes.Distinct().Count() < Classes.Length)
            throw SettingFault.Refuse(
                InputFaults.DuplicateName, "target.classes", "A class appears twice.", "List each class once.");

        var target = new TargetPlan { Column = Column, Classes = Classes, Centre = Centre, Scale = Scale };
        if (!Classes.IsEmpty)
            return target with { Kind = OutcomeKind.Class };
        if (Scale is not null)
            return target with { Kind = OutcomeKind.Real, Centre = Centre ?? 0 };
        return target with { Kind = defaultKind };
    }
}
