using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Settings;

namespace FedActors.Analyses.Training;

/// <summary>What a column of the patients' table holds.</summary>
public enum ColumnKind
{
    /// <summary>Not known yet.</summary>
    Auto = 0,

    /// <summary>Numbers, or true and false as 1 and 0.</summary>
    Number = 1,

    /// <summary>Words.</summary>
    Category = 2,
}

/// <summary>A function that is applied to a number before it is scaled.</summary>
public enum Transform
{
    None = 0,

    /// <summary>The natural logarithm. A number that is not above 0 counts as missing.</summary>
    Log = 1,
}

/// <summary>What happens to a patient whose value is missing.</summary>
public enum MissingRule
{
    /// <summary>The mean of all hospitals stands for the value. If enough values are missing, a further input marks the
    /// gaps.</summary>
    Mean = 0,

    /// <summary>The patient's record is left out.</summary>
    Drop = 1,
}

/// <summary>
/// One column of the patients' table, and how it becomes inputs of the model. The properties with a
/// <see cref="SettingAttribute"/> are keys in <c>job.inputs</c>. Statistics over all hospitals decide what the job
/// leaves open.
/// </summary>
/// <param name="Column">The column's name in the query.</param>
public sealed record InputPlan(string Column)
{
    /// <summary>The entry in <c>job.inputs</c> that applies to all columns that have none.</summary>
    public const string AllColumns = "*";

    /// <summary>The declared unit, for reports.</summary>
    public string Unit { get; init; } = "";

    /// <summary>Whether the column is declared as yes or no.</summary>
    public bool IsBoolean { get; init; }

    /// <summary>For counts in ranges: the smallest number that counts. The inputs of a model have none.</summary>
    public double? Minimum { get; init; }

    /// <summary>For counts in ranges: the largest number that counts.</summary>
    public double? Maximum { get; init; }

    [Setting("A function that is applied to a number first: none or log. Logarithms need numbers above 0. Others "
        + "count as missing.")]
    public Transform Transform { get; init; }

    [Setting("What to do if a value is missing: mean or drop. mean: the mean of all hospitals stands for the "
        + "value, and a further input marks the gaps if at least 10 patients have one. drop: the record is left "
        + "out.")]
    public MissingRule Missing { get; init; }

    [Setting("The number that becomes 0. auto: the mean over all hospitals. Columns of 0 and 1 stay as they are.",
        Minimum = double.MinValue, Word = "auto")]
    public double? Centre { get; init; }

    [Setting("The distance from centre that becomes 1. auto: the standard deviation over all hospitals.",
        Minimum = double.MinValue, Word = "auto")]
    public double? Scale { get; init; }

    /// <summary>The declared values of a category, without rare ones. The first is the reference.</summary>
    public ImmutableArray<string> Values { get; init; } = [];

    public ColumnKind Kind { get; init; }

    /// <summary>The number that stands for a missing one, after the transform and before scaling.</summary>
    public double Fill { get; init; }

    /// <summary>For the first <see cref="Inputs"/>, if they are 0 or 1: the share of patients with a 1. The shares only
    /// make training faster. Empty if no statistics counted them.</summary>
    public ImmutableArray<double> Shares { get; init; } = [];

    /// <summary>Whether a further input is 1 if the value is missing.</summary>
    public bool MarksMissing { get; init; }

    /// <summary>The declared codes for a missing value. A prediction for new patients needs them.</summary>
    public ImmutableArray<string> MissingCodes { get; init; } = [];

    /// <summary>Whether the job does not name the column. It is then left out with a warning if it is useless.
    /// </summary>
    public bool IsOptional { get; init; }

    /// <summary>Whether a sum must still show which <see cref="Values"/> enough patients have.</summary>
    public bool NeedsCounts { get; init; }

    /// <summary>Whether the column can be prepared without statistics.</summary>
    [JsonIgnore]
    public bool IsDecided => Kind switch
    {
        ColumnKind.Number => Centre is not null && Scale is not null,
        ColumnKind.Category => !Values.IsEmpty && !NeedsCounts,
        ColumnKind.Auto => false,
        // A hub can send an unknown kind. A hospital refuses a job that is not decided.
        _ => false,
    };

    /// <summary>The name of all values that are not listed. Many tables have a value "other" of their own.</summary>
    [JsonIgnore]
    public string Others => Values.Contains("other", StringComparer.OrdinalIgnoreCase) ? "rare values" : "other";

    /// <summary>Names of the model's inputs that come from this column.</summary>
    [JsonIgnore]
    public ImmutableArray<string> Inputs =>
    [
        .. Kind == ColumnKind.Number ? [Column] : Values.Skip(1).Select(value => $"{Column}={value}"),
        .. MarksMissing ? (string[])[$"{Column} missing"] : [],
    ];
}

/// <summary>What the model learns to predict. Column names are empty if they do not apply.</summary>
public sealed record TargetPlan
{
    [Setting("The column of a label, a class or a number.", Example = "stage")]
    public string Column { get; init; } = "";

    [Setting("cox: the column of the time until the event, or until the end of observation.",
        Example = "days", Of = ModelKind.Cox)]
    public string Time { get; init; } = "";

    [Setting("cox: the column that tells whether the event happened.", Example = "died", Of = ModelKind.Cox)]
    public string Event { get; init; } = "";

    [Setting("cox: the column of the time after which a row is at risk, for late entry or for several periods of one "
        + "patient. Left out: all rows are at risk from the beginning.", Example = "entry", Of = ModelKind.Cox)]
    public string? Start { get; init; }

    /// <summary>Null until the target's column is known. Only perceptrons and programs have a choice.</summary>
    public OutcomeKind? Kind { get; init; }

    /// <summary>For <see cref="OutcomeKind.Labels"/>: the column of each label.</summary>
    [Setting("Names of the classes, in the order of their numbers.", Example = "[early, late]")]
    public ImmutableArray<string> Classes { get; init; } = [];

    [Setting("For a number: the value that becomes 0.", Example = "120", Minimum = double.MinValue)]
    public double? Centre { get; init; }

    [Setting("For a number: the distance from centre that becomes 1. Left out: statistics decide.",
        Example = "20", Minimum = 1e-300)]
    public double? Scale { get; init; }

    /// <summary>A target of yes and no: the share of positive training records, to two digits. Null if no statistics
    /// ran, or if the job has noise.</summary>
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
    public InputPlan AsInput() => new(Column)
    {
        Kind = Classes.IsEmpty ? ColumnKind.Number : ColumnKind.Category,
        Values = Classes,
    };

    /// <summary>Whether the job's statistics have nothing left to decide.</summary>
    [JsonIgnore]
    public bool IsDecided => Kind switch
    {
        null => false,
        OutcomeKind.Class or OutcomeKind.Labels => !Classes.IsEmpty,
        OutcomeKind.Real => Centre is not null && Scale is not null,
        OutcomeKind.Binary or OutcomeKind.Survival or OutcomeKind.Nothing => true,
        // A hub can send an unknown kind. A hospital refuses a job that is not decided.
        _ => false,
    };
}
