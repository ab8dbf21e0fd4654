using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Studies;

/// <summary>
/// A named expression that defines a variable or a population. Within a study, a name's definition never changes.
/// </summary>
/// <param name="Is">In the language of formulas. For a population: a condition.</param>
public sealed record NamedExpression(string Name, string Is)
{
    /// <summary>What it means, for people.</summary>
    public string Label { get; init; } = "";

    /// <summary>For a variable that is a number.</summary>
    public string Unit { get; init; } = "";

    /// <summary>As <see cref="DeclaredColumn.Step"/>. Null: the expression decides.</summary>
    public double? Step { get; init; }

    public int Length => Name.Length + Is.Length + Label.Length + Unit.Length;

    /// <summary>Upper and lower case do not matter, as in the name of a column.</summary>
    public bool HasName(string name) => Name.Equals(name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether one of the others has this name, and another meaning.</summary>
    public bool Contradicts(IEnumerable<NamedExpression> others) =>
        others.Any(other => HasName(other.Name) && other != this);

    public CanonicalWriter WriteTo(CanonicalWriter writer) =>
        writer.Text(Name).Text(Is).Text(Label).Text(Unit).Double(Step ?? 0);
}
