using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Groups;

/// <summary>The finding of <see cref="CountGroups"/>. It holds no small count.</summary>
/// <param name="Form">The job's inputs and target, without small groups.</param>
/// <param name="Excluded">The patients that the filter excludes.</param>
/// <param name="Cohort">The patients that a model learns from, or that a table describes.</param>
/// <param name="Rows">The rows of the cohort.</param>
[StatePart("allowed-groups")]
public sealed record AllowedGroups(ShortForm Form, long Excluded, long Cohort, long Rows)
{
    /// <summary>Whether an input with <c>missing = drop</c> was left out. Patients can then return, so the job must
    /// count its groups again.</summary>
    public bool NeedsRecount { get; init; }

    /// <summary>The form of the job's last count, or of its next one; null for the form that the job asked for.
    /// </summary>
    public ShortForm? Recounted { get; init; }

    /// <summary>Whether the target has only yes and no, or classes, and none of them is small.</summary>
    public bool OutcomeMakesGroups { get; init; }

    /// <summary>Whether the hospitals must not test a model.</summary>
    public bool HasSmallTest { get; init; }

    /// <summary>Whether the hospitals must not evaluate a model on their validation patients.</summary>
    public bool HasSmallValidation { get; init; }

    /// <summary>The first column that has a group with too few patients for robust errors; null if none has.</summary>
    public string? RareColumn { get; init; }

    public ImmutableArray<JoinedValues> Joined { get; init; } = [];

    /// <summary>What was joined or left out, and why.</summary>
    public ImmutableArray<ChangeNote> Notes { get; init; } = [];
}
