using System.Text.Json;

namespace FedActors.Core.Results;

/// <summary>
/// Compares two versions of a <c>result.json</c>. Keys, key order and all strings must match exactly, but numbers may
/// differ slightly, because p-values and intervals use functions whose last bits depend on the platform.
/// </summary>
internal static class ResultComparison
{
    /// <summary>The largest difference of two numbers, relative to the larger one.</summary>
    public const double Tolerance = 1e-9;

    private const string WholeFile = "the file's top level";

    /// <summary>The path of the first difference, such as <c>terms[2].estimate</c>; null if there is none.</summary>
    /// <param name="expected">The path holds only keys of this version.</param>
    /// <param name="actual">Any bytes.</param>
    public static string? FindDifference(ReadOnlyMemory<byte> expected, ReadOnlyMemory<byte> actual)
    {
        try
        {
            using var first = JsonDocument.Parse(expected);
            using var second = JsonDocument.Parse(actual);
            var path = Compare(first.RootElement, second.RootElement);
            return path == "" ? WholeFile : path?.TrimStart('.');
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return WholeFile;
        }
    }

    // Each method returns the path below the compared values. An empty path means that these values themselves differ.
    private static string? Compare(JsonElement expected, JsonElement actual)
    {
        if (expected.ValueKind != actual.ValueKind)
            return "";
        return expected.ValueKind switch
        {
            JsonValueKind.Object => CompareObjects(expected, actual),
            JsonValueKind.Array => CompareLists(expected, actual),
            JsonValueKind.Number when !IsClose(expected.GetDouble(), actual) => "",
            JsonValueKind.String when expected.GetString() != actual.GetString() => "",
            _ => null,
        };
    }

    private static string? CompareObjects(JsonElement expected, JsonElement actual)
    {
        foreach (var (first, second) in expected.EnumerateObject().Zip(actual.EnumerateObject()))
        {
            if (first.Name != second.Name)
                return $".{first.Name}";
            if (Compare(first.Value, second.Value) is { } subPath)
                return $".{first.Name}{subPath}";
        }
        return expected.GetPropertyCount() == actual.GetPropertyCount() ? null : "";
    }

    private static string? CompareLists(JsonElement expected, JsonElement actual)
    {
        foreach (var (index, (first, second)) in expected.EnumerateArray().Zip(actual.EnumerateArray()).Index())
        {
            if (Compare(first, second) is { } subPath)
                return $"[{index}]{subPath}";
        }
        return expected.GetArrayLength() == actual.GetArrayLength() ? null : "";
    }

    private static bool IsClose(double expected, JsonElement actual) =>
        actual.TryGetDouble(out var number) && double.IsFinite(number)
        && Math.Abs(expected - number) <= Tolerance * Math.Max(Math.Abs(expected), Math.Abs(number));
}
