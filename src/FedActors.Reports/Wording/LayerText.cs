namespace FedActors.Reports.Wording;

/// <summary>Lists a network's layer types for a reader.</summary>
internal static class LayerText
{
    // The stored name is part of a signed job, so it stays as it is. Max pooling can use the same operation.
    public static string Join(IEnumerable<string> kinds) => string.Join(
        ", ", kinds.Select(kind => kind == "embedding or resampling" ? "pooling/resampling/embedding" : kind));
}
