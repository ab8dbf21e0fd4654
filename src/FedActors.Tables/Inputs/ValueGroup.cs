using System.Collections.Immutable;

namespace FedActors.Tables.Inputs;

/// <summary>A level of an input or a target that stands for other values than its own name.</summary>
public sealed record ValueGroup(string Name)
{
    /// <summary>Declared values. A model with fixed weights keeps a level whose values have joined another one. That
    /// level has none.</summary>
    public ImmutableArray<string> Members { get; init; } = [];
}
