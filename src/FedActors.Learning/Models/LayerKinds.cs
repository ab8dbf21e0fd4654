using System.Collections.Immutable;

namespace FedActors.Learning.Models;

/// <summary>Names the layers of a network by the operations of its graph. So its author cannot choose these words.
/// </summary>
internal static class LayerKinds
{
    // Each kind, with parts of the names of its ATen operations.
    private static readonly OrderedDictionary<string, string[]> Kinds = new()
    {
        ["convolution"] = ["convolution"],
        ["linear"] = ["mm", "linear"],
        ["attention"] = ["_softmax"],
        ["embedding"] = ["embedding"],
        ["normalisation"] = ["norm", "rsqrt"],
        ["pooling"] = ["pool"],
        ["resampling"] = ["upsample", "grid_sampler"],
        ["activation"] = ["relu", "elu", "tanh", "sigmoid"],
    };

    public static bool IsKnown(string kind) => Kinds.ContainsKey(kind);

    public static ImmutableArray<string> List(IEnumerable<string> operations)
    {
        var names = string.Join(' ', operations.Distinct().Where(name => !name.Contains("log_softmax")));
        return [.. Kinds.Where(kind => kind.Value.Any(names.Contains)).Select(kind => kind.Key)];
    }
}
