using System.Text.Json;
using System.Text.Json.Nodes;

namespace FedActors.Node.Tests.Releases;

/// <summary>
/// Compares a command's JSON with what an earlier release answered. Every recorded number, flag, name, date and hash
/// must still be there. Sentences may be reworded, and objects and lists may grow.
/// </summary>
internal static class RecordedAnswer
{
    // These describe the present, or are made anew for each answer.
    private static readonly string[] LiveKeys = ["left", "roundsLeft", "since", "today", "signature"];

    public static IEnumerable<string> ListDifferences(JsonNode? recorded, JsonNode? today, string path)
    {
        if (recorded is JsonObject keys && today is JsonObject)
            return keys.Where(key => !LiveKeys.Contains(key.Key))
                .SelectMany(key => ListDifferences(key.Value, today[key.Key], $"{path} .{key.Key}"));
        if (recorded is JsonArray items && today is JsonArray todaysItems)
            return items.SelectMany(
                (item, index) => ListDifferences(item, todaysItems.ElementAtOrDefault(index), $"{path} [{index}]"));
        if (Agree(recorded, today))
            return [];
        return [$"{path}: {recorded?.ToJsonString()} is now {today?.ToJsonString() ?? "absent"}"];
    }

    private static bool Agree(JsonNode? recorded, JsonNode? today)
    {
        var kind = recorded?.GetValueKind();
        if (kind != today?.GetValueKind())
            return false;
        // Another processor may round the last digits of a derived number differently.
        if (kind == JsonValueKind.Number)
            return Math.Abs((double)recorded! - (double)today!) <= 1e-9 * Math.Abs((double)recorded!);
        if (kind == JsonValueKind.String && $"{recorded}".Contains(' ', StringComparison.Ordinal))
            return $"{today}".Length > 0;
        return JsonNode.DeepEquals(recorded, today);
    }
}
