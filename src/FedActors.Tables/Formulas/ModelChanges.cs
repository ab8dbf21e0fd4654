using System.Collections.Immutable;
using FedActors.Core.Steps;

namespace FedActors.Tables.Formulas;

/// <summary>One level of a category after small levels were joined.</summary>
/// <param name="Places">The levels before, from 0.</param>
/// <param name="Members">The original values that it stands for, in their order.</param>
/// <param name="Largest">The member with the most patients.</param>
public sealed record JoinedLevel(
    string Name, ImmutableArray<int> Places, ImmutableArray<string> Members, string Largest);

/// <summary>New levels for a category. They hold each of its levels once.</summary>
/// <param name="Key">The key of the job that has the category. Its other keys keep their levels.</param>
public sealed record JoinedCategory(string Key, string Variable, ImmutableArray<JoinedLevel> Levels);

/// <summary>Something that a key of the job must do without.</summary>
/// <param name="Variables">Of a term. Every term that has all of them is left out.</param>
public sealed record LeftOutTerm(string Key, ImmutableArray<string> Variables);

/// <summary>The patients for whom a constant, plus the weights of the values that they lack, exceeds a half. So the
/// weights 1 and -1 mean those who lack the first value and have the second.</summary>
public sealed record MissingPattern(ImmutableArray<string> Values, ImmutableArray<double> Weights, double Constant)
{
    /// <param name="isMissing">For each of the values.</param>
    public bool Has(IEnumerable<bool> isMissing) =>
        Constant + Weights.Zip(isMissing, (weight, lacks) => lacks ? weight : 0).Sum() > 0.5;

    public bool IsSame(MissingPattern other) =>
        Values.SequenceEqual(other.Values) && Weights.SequenceEqual(other.Weights) && Constant == other.Constant;
}

/// <summary>How a job has changed to keep small groups out of its sums. It holds no count.</summary>
/// <param name="Joined">In the order in which they apply.</param>
/// <param name="Notes">One warning for each change.</param>
[StatePart("model-changes")]
public sealed record ModelChanges(
    ImmutableArray<JoinedCategory> Joined, ImmutableArray<LeftOutTerm> LeftOut, ImmutableArray<string> Notes)
{
    public static ModelChanges None { get; } = new([], [], []);

    /// <summary>How often the job has begun again, each time with another count of its groups.</summary>
    public int Recounts { get; init; }

    /// <summary>The patients whom an imputation leaves out.</summary>
    public ImmutableArray<MissingPattern> Patterns { get; init; } = [];

    public ModelChanges Add(IEnumerable<MissingPattern> patterns, string note) =>
        this with { Patterns = Patterns.AddRange(patterns), Notes = Notes.Add(note) };

    public ModelChanges Add(JoinedCategory joined, string note) =>
        this with { Joined = Joined.Add(joined), Notes = Notes.Add(note) };

    public ModelChanges Add(LeftOutTerm term, string note) =>
        this with { LeftOut = LeftOut.Add(term), Notes = Notes.Add(note) };

    /// <summary>The value with its joined levels; the same object if it has none.</summary>
    public Expression Join(string key, Expression value) => value.Kind == ValueKind.Category
        ? ListJoins(key, value.Name).Aggregate(value, (soFar, joined) => soFar.Join(joined.Levels))
        : value;

    public IEnumerable<JoinedCategory> ListJoins(string key, string variable) =>
        Joined.Where(joined => joined.Key == key && joined.Variable == variable);

    /// <summary>Whether a term with these variables is left out.</summary>
    public bool LeavesOut(string key, params IReadOnlyCollection<string> variables) =>
        LeftOut.Any(term => term.Key == key && term.Variables.All(variables.Contains));
}
