using System.Collections.Immutable;

namespace FedActors.Tables.Formulas;

/// <summary>One level of a training's input after small levels were joined.</summary>
/// <param name="Places">The levels before, from 0.</param>
/// <param name="Members">The original values that it stands for, in their order.</param>
public sealed record JoinedLevel(string Name, ImmutableArray<int> Places, ImmutableArray<string> Members);
