using System.Text.Json;

namespace FedActors.Core.Results;

/// <summary>
/// Compares two versions of a <c>result.json</c>. Keys, their order and all texts must be equal. Numbers may differ a
/// little, because p-values and intervals use functions whose last bits depend on the platform.
/// </summary>
internal static class ResultComparison
{
    /// <summary>The largest difference of two numbers, relative to the larger one.</summary>
    public const double Tolerance = 1e-9;

    private const string WholeFile = "the file's top level";

    /// <summary>The path of the first difference, such as <c>terms[2].estimate</c>; null if there is none.</summary>
    /// <param name="own">The path holds only keys of this version.</param>
    /// <param name="other">Any bytes.</param>
    public static string? FindDifference(ReadOnlyMemory<byte> own, ReadOnlyMemory<byte> other)
    {
        try
        {
            using var first = JsonDocument.Parse(own);
            using var second = JsonDocument.Parse(other);
            var path = Compare(first.RootElement, second.RootElement);
            return path == "" ? WholeFile : path?.TrimStart('.');
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return WholeFile;
        }
    }

    // Each method returns the path below the compared values. An empty path means that these values themselves differ.
    private static string? Compare(JsonElement own, JsonElement other)
    {
        if (own.ValueKind != other.ValueKind)
            return "";
        return own.ValueKind switch
        {
            JsonValueKind.Object => CompareObjects(own, other),
            JsonValueKind.Array => CompareLists(own, other),
            JsonValueKind.Number when !IsClose(own.GetDouble(), other) => "",
            JsonValueKind.String when own.GetString() != other.GetString() => "",
            _ => null,
        };
    }

    private static string? CompareObjects(JsonElement own, JsonElement other)
    {
        foreach (var (first, second) in own.EnumerateObject().Zip(other.EnumerateObject()))
        {
            if (first.Name != second.Name)
                return $".{first.Name}";
            if (Compare(first.Value, second.Value) is { } below)
                return $".{first.Name}{below}";
        }
        return own.GetPropertyCount() == other.GetPropertyCount() ? null : "";
    }

    private static string? CompareLists(JsonElement own, JsonElement other)
    {
        foreach (var (index, (first, second)) in own.EnumerateArray().Zip(other.EnumerateArray()).Index())
        {
            if (Compare(first, second) is { } below)
                return $"[{index}]{below}";
        }
        return own.GetArrayLength() == other.GetArrayLength() ? null : "";
    }

    private static bool IsClose(double own, JsonElement other) =>
        other.TryGetDouble(out var number) && double.IsFinite(number)
        && Math.Abs(own - number) <= Tolerance * Math.Max(Math.Abs(own), Math.Abs(number));
}
