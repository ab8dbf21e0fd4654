using System.Collections.Immutable;

namespace FedActors.Core.Jobs;

public enum ColumnType { Number = 1, Category = 2, Boolean = 3, File = 4 }

/// <summary>One entry of a dictionary. A consortium agrees on it once, and it is public.</summary>
public sealed record DeclaredColumn(string Name, ColumnType Type)
{
    /// <summary>For a number: jobs may cut the column at multiples of this. Null: they cannot cut it.</summary>
    public double? Step { get; init; }

    /// <summary>For a category: its values. The first is the reference.</summary>
    public ImmutableArray<string> Values { get; init; } = [];
}
