using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Studies;

public enum ColumnType { Number = 1, Category = 2, Boolean = 3, File = 4 }

/// <summary>One column in a data dictionary. The consortium agrees on it once, and it is public.</summary>
public record DeclaredColumn(string Name, ColumnType Type)
{
    /// <summary>For a number: jobs may cut the column at multiples of this. Null: they cannot cut it.</summary>
    public double? Step { get; init; }

    /// <summary>For a category: its values. The first is the reference.</summary>
    public ImmutableArray<string> Values { get; init; } = [];

    /// <summary>For a category: whether a draft has sorted its values, so that their order means nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsOrderGuessed { get; init; }

    /// <summary>For a category: what each value means, for people. Empty if the values say it.</summary>
    public ImmutableArray<string> Labels { get; init; } = [];

    public string Unit { get; init; } = "";

    /// <summary>The image encoder that a job of version 4.0 signed for the column. It has no effect.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? Encoder { get; init; }

    /// <summary>What the column means, for people.</summary>
    public string Label { get; init; } = "";

    /// <summary>For a number: the smallest possible value. Null: there is no limit.</summary>
    public double? Minimum { get; init; }

    /// <summary>For a number: the largest possible value. Null: there is no limit.</summary>
    public double? Maximum { get; init; }

    /// <summary>The codes that stand for a missing value. An empty cell is always missing.</summary>
    public ImmutableArray<string> Missing { get; init; } = [];

    /// <summary>Whether the name stands for many columns, as <c>f*</c> does.</summary>
    public bool IsPattern => Name.Contains('*', StringComparison.Ordinal);

    /// <summary>The keys in which two declarations differ. A label changes no result, so it may differ. Nor does
    /// <see cref="IsOrderGuessed"/>.</summary>
    public IEnumerable<string> ListDifferences(DeclaredColumn other) =>
        ListKeys().Except(other.ListKeys()).Select(key => key.Key);

    public sealed override string ToString() => $"{Name}: "
        + string.Join(", ", ListKeys().Where(key => key.Value.Length > 0).Select(key => $"{key.Key} {key.Value}"));

    /// <summary>Writes every key, with the labels.</summary>
    internal void WriteTo(CanonicalWriter writer)
    {
        writer.Text(Name).Text(Label).Int32(IsOrderGuessed ? 1 : 0).Int32(Labels.Length);
        foreach (var text in Labels.Concat(ListKeys().Values))
            writer.Text(text);
    }

    private OrderedDictionary<string, string> ListKeys() => new()
    {
        ["type"] = EnumText.Of(Type),
        ["unit"] = Unit,
        ["minimum"] = Invariant($"{Minimum:R}"),
        ["maximum"] = Invariant($"{Maximum:R}"),
        ["step"] = Invariant($"{Step:R}"),
        ["values"] = string.Join('\n', Values),
        ["missing"] = string.Join('\n', Missing.Order(StringComparer.Ordinal)),
    };
}
