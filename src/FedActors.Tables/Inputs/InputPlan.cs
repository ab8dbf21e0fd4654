using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace FedActors.Tables.Inputs;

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
    /// missing values.</summary>
    Mean = 0,

    /// <summary>The patient's record is left out.</summary>
    Drop = 1,
}

/// <summary>
/// One column of the patients' table, and how it becomes inputs of the model. Each node derives it from the
/// job's <see cref="InputSettings"/> and its dictionary. Statistics over all hospitals decide what the job leaves open.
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

    public Transform Transform { get; init; }

    public MissingRule Missing { get; init; }

    /// <summary>The number that becomes 0; null until a sum or the dictionary has decided it.</summary>
    public double? Centre { get; init; }

    /// <summary>The distance from <see cref="Centre"/> that becomes 1.</summary>
    public double? Scale { get; init; }

    /// <summary>The levels of a category: declared values, and the names of <see cref="Joined"/> ones. The first is the
    /// reference.</summary>
    public ImmutableArray<string> Values { get; init; } = [];

    /// <summary>Those of the <see cref="Values"/> that small levels have changed.</summary>
    public ImmutableArray<ValueGroup> Joined { get; init; } = [];

    public ColumnKind Kind { get; init; }

    /// <summary>The number that stands for a missing one, after the transform and before scaling.</summary>
    public double Fill { get; init; }

    /// <summary>For the first <see cref="Inputs"/>, if they are 0 or 1: the share of patients with a 1. The shares only
    /// make training faster. Empty if no statistics counted them.</summary>
    public ImmutableArray<double> Shares { get; init; } = [];

    /// <summary>Whether a further input is 1 if the value is missing.</summary>
    public bool MarksMissing { get; init; }

    /// <summary>Whether all its <see cref="Inputs"/> are 0 for every patient. That keeps a small group out of a model
    /// whose weights cannot do without these inputs.</summary>
    public bool IsIgnored { get; init; }

    /// <summary>The same for the input that marks missing values.</summary>
    public bool IgnoresMarker { get; init; }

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
        _ => false,
    };

    /// <summary>Whether <see cref="Fill"/> can take the place of a value.</summary>
    [JsonIgnore]
    public bool IsFilled => Kind == ColumnKind.Number && Missing == MissingRule.Mean;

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

    /// <summary>The declared values that the <see cref="Values"/> stand for, level after level.</summary>
    [JsonIgnore]
    public ImmutableArray<string> Words => Joined.IsEmpty ? Values : [.. Values.SelectMany(one => ListMembers(one))];

    /// <summary>The declared values that one of the <see cref="Values"/> stands for.</summary>
    public ImmutableArray<string> ListMembers(string level) =>
        Joined.FirstOrDefault(group => group.Name == level)?.Members ?? [level];

    /// <summary>For each of the <see cref="Words"/>: the place of its level among the <see cref="Values"/>.</summary>
    public int[] ListLevelsOfWords() => [.. Values.SelectMany((name, level) => ListMembers(name).Select(_ => level))];
}
