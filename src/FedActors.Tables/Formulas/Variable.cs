using FedActors.Protocol.Studies;

namespace FedActors.Tables.Formulas;

/// <summary>One part of a term: a number, a category or a spline.</summary>
/// <param name="Value">For a spline: its input.</param>
public sealed record Variable(Expression Value, NaturalSpline? Spline = null)
{
    /// <summary>As R names it.</summary>
    public string Name => Value.Name;

    /// <summary>Its first place in the formula, from 0.</summary>
    public int At { get; init; }

    public bool HasLevels => !Value.Levels.IsEmpty;
}

/// <summary>A variable, or the product of several.</summary>
/// <param name="Variables">In the order of their first appearance in the formula.</param>
public sealed record FormulaTerm(Variable[] Variables)
{
    public string Name => string.Join(':', Variables.Select(variable => variable.Name));

    /// <summary>Whether one of its variables is the column <c>hospital</c> itself.</summary>
    public bool HasHospital => Variables.Any(variable => StudyPlan.IsHospital(variable.Name));
}
