using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Inputs;

/// <summary>What the model learns to predict. Column names are empty if they do not apply.</summary>
public sealed record TargetPlan
{
    public string Column { get; init; } = "";

    public string Time { get; init; } = "";

    public string Event { get; init; } = "";

    /// <summary>For a survival target: the column with the entry time; null if all rows are at risk from time
    /// 0.</summary>
    public string? Start { get; init; }

    /// <summary>Null until the target's column is known. Only perceptrons and scripts have a choice.</summary>
    public OutcomeKind? Kind { get; init; }

    /// <summary>For <see cref="OutcomeKind.Labels"/>: the column of each label.</summary>
    public ImmutableArray<string> Classes { get; init; } = [];

    /// <summary>A numeric target is standardised as (value - Centre) / Scale. Null until these are known.</summary>
    public double? Centre { get; init; }

    public double? Scale { get; init; }

    /// <summary>Whether the model predicts the logarithm of the mean, as a model of counts does.</summary>
    public bool HasLogLink { get; init; }

    /// <summary>For a binary target: the prevalence among the training records, to two digits. Null if it was not
    /// computed, or if the job uses differential privacy.</summary>
    public double? Share { get; init; }

    /// <summary>The declared unit of a number, or of the time until an event; null if there is none.</summary>
    public string? Unit { get; init; }

    /// <summary>The target's name for readers.</summary>
    [JsonIgnore]
    public string Name => Column.Length > 0 ? Column : Event;

    /// <summary>The columns that hold the target.</summary>
    [JsonIgnore]
    public ImmutableArray<string> Columns => this switch
    {
        { Kind: OutcomeKind.Labels } => Classes,
        { Column.Length: > 0 } => [Column],
        { Time: "", Event: "" } => [],
        { Start: null } => [Time, Event],
        _ => [Time, Start, Event],
    };

    /// <summary>The <see cref="Column"/>, for sums that treat it like an input.</summary>
    public DeclaredColumn AsInput() =>
        new(Column, Classes.IsEmpty ? ColumnType.Number : ColumnType.Category) { Values = Classes };

    /// <summary>Whether the kind, the classes and the scaling are all known, so that no sum needs to determine
    /// them.</summary>
    [JsonIgnore]
    public bool IsDecided => Kind switch
    {
        null => false,
        OutcomeKind.Class or OutcomeKind.Labels => !Classes.IsEmpty,
        OutcomeKind.Real => Centre is not null && Scale is not null,
        OutcomeKind.Binary or OutcomeKind.Survival or OutcomeKind.Nothing => true,
        _ => false,
    };
}
