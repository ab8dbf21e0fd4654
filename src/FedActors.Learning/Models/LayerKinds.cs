using System.Collections.Immutable;

namespace FedActors.Learning.Models;

/// <summary>Names the layers of a network by the operations of its graph. So its author cannot choose these words.
/// </summary>
public static class LayerKinds
{
    private const string Gather = "embedding or resampling";

    private static readonly OrderedDictionary<string, string[]> Kinds = new()
    {
        ["convolution"] = ["convolution"],
        ["linear"] = ["mm"],
        ["attention or matrix product"] = ["bmm"],
        [Gather] = ["gather"],
        ["normalisation"] = ["native_layer_norm"],
        ["pooling"] = ["max_pool2d", "avg_pool2d"],
        ["activation"] = ["relu", "leaky_relu", "gelu", "tanh", "sigmoid"],
    };

    /// <summary>Lists layer types for a reader.</summary>
    /// <remarks>Max pooling can also compile to <c>gather</c>, so its label says more than the name in a signed job.
    /// </remarks>
    public static string Describe(IEnumerable<string> kinds) =>
        string.Join(", ", kinds.Select(kind => kind == Gather ? "pooling/resampling/embedding" : kind));

    internal static bool IsKnown(string kind) => Kinds.ContainsKey(kind);

    internal static ImmutableArray<string> List(IEnumerable<string> operations) =>
        [.. Kinds.Where(kind => kind.Value.Intersect(operations).Any()).Select(kind => kind.Key)];
}
