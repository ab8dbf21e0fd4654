using System.Collections.Immutable;
using FedActors.Core.Steps;

namespace FedActors.Tables.Formulas;

/// <summary>Small levels of a category, whose patients a model leaves out.</summary>
/// <param name="Key">The key of the job that has the model, or <see cref="WholeJob"/>.</param>
/// <param name="IsConstant">Whether fewer than two levels still have patients.</param>
public sealed record LeftOutLevels(string Key, string Variable, ImmutableArray<string> Levels, bool IsConstant)
{
    public const string WholeJob = "";
}

/// <summary>Something that a key of the job must do without.</summary>
/// <param name="Variables">Of a term. Every term that has all of them is left out.</param>
public sealed record LeftOutTerm(string Key, ImmutableArray<string> Variables);

/// <summary>The warning about one change, and the variables that it concerns.</summary>
public sealed record ChangeNote(string Text, ImmutableArray<string> Variables);

/// <summary>How a job has changed to keep small groups out of its sums. It holds no count.</summary>
/// <param name="Notes">One warning for each change.</param>
[StatePart("model-changes")]
public sealed record ModelChanges(
    ImmutableArray<LeftOutLevels> Levels, ImmutableArray<LeftOutTerm> LeftOut, ImmutableArray<ChangeNote> Notes)
{
    public static ModelChanges None { get; } = new([], [], []);

    /// <summary>How often the job has begun again, each time with another count of its groups.</summary>
    public int Recounts { get; init; }

    /// <summary>The reference of the main formula's term <c>hospital</c>; null for the first hospital.</summary>
    public string? ReferenceHospital { get; init; }

    public ModelChanges Add(LeftOutLevels levels, string note) =>
        this with { Levels = Levels.Add(levels), Notes = Notes.Add(new ChangeNote(note, [levels.Variable])) };

    public ModelChanges Add(LeftOutTerm term, string note) =>
        this with { LeftOut = LeftOut.Add(term), Notes = Notes.Add(new ChangeNote(note, term.Variables)) };

    /// <summary>The names of the levels that a category has lost.</summary>
    public List<string> ListLeftOut(string key, string variable) =>
        [.. Levels.Where(levels => levels.Key == key && levels.Variable == variable)
            .SelectMany(levels => levels.Levels)];

    /// <summary>Whether the job's patients have only one level left in this category.</summary>
    public bool IsConstant(string variable) =>
        Levels.Any(
            levels => levels is { Key: LeftOutLevels.WholeJob, IsConstant: true } && levels.Variable == variable);

    /// <summary>Whether a term with these variables is left out.</summary>
    public bool LeavesOut(string key, params IReadOnlyCollection<string> variables) =>
        LeftOut.Any(term => term.Key == key && term.Variables.All(variables.Contains));
}
