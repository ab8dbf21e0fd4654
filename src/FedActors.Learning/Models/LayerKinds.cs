using System.Collections.Immutable;

namespace FedActors.Learning.Models;

/// <summary>Names the layers of a network by the operations of its graph. So its author cannot choose these words.
/// </summary>
internal static class LayerKinds
{
    private static readonly OrderedDictionary<string, string[]> Kinds = new()
    {
        ["convolution"] = ["convolution"],
        ["linear"] = ["mm"],
        ["attention or matrix product"] = ["bmm"],
        ["embedding or resampling"] = ["gather"],
        ["normalisation"] = ["native_layer_norm"],
        ["pooling"] = ["max_pool2d", "avg_pool2d"],
        ["activation"] = ["relu", "leaky_relu", "gelu", "tanh", "sigmoid"],
    };

    public static bool IsKnown(string kind) => Kinds.ContainsKey(kind);

    public static ImmutableArray<string> List(IEnumerable<string> operations) =>
        [.. Kinds.Where(kind => kind.Value.Intersect(operations).Any()).Select(kind => kind.Key)];
}
