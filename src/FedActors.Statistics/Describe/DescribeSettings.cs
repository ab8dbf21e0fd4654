using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Describe;

/// <summary>The keys of <c>analysis = describe</c>.</summary>
public sealed record DescribeSettings : IListsColumns
{
    [Setting("The columns and variables to describe. If omitted or \"*\": all declared columns except the target.",
        Example = "[age, sex]", MayBeSection = true)]
    [Caption("Described columns", SettingText.Column)]
    public ImmutableArray<string> Inputs { get; init; } = [];

    [Setting("The column that divides the patients into groups: a boolean, a category with up to eight values, or "
        + "hospital. Specify either this or target.", Example = "arm")]
    [Caption("Grouped by", SettingText.Column)]
    public string? By { get; init; }

    /// <summary>As in a training. A time and an event are refused.</summary>
    public TargetSettings Target { get; init; } = new();

    public ListedColumns ListColumns() => new(Inputs, ReadTarget());

    private static TargetPlan RefuseSurvival(TargetPlan target) => target.Time.Length == 0
        ? target
        : throw SettingFault.Refuse(InputFaults.NotAllowedTogether, "target", "A description has no survival curve.",
            $"Write a job with analysis = survival, formula = \"Surv({target.Time}, {target.Event}) ~ 1\". "
            + "It needs no times.");

    private TargetPlan ReadTarget()
    {
        if (!Target.Labels.IsEmpty)
            throw SettingFault.Forbid("target", "a description cannot divide its patients by several labels");
        if (By is not { } by)
            return RefuseSurvival(Target.ToPlan(defaultKind: null));
        if (!Target.IsEmpty)
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, "by", "A description takes either by or target.",
                "Remove one of them.");
        if (by.Length == 0)
            throw SettingFault.Refuse(
                InputFaults.ValueOutOfRange, "by", "The column name is empty.", "Specify a column from the query.");
        return new TargetPlan { Column = by };
    }
}
