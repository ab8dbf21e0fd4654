using System.Text.Json.Nodes;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Notebooks;

/// <summary>Formats a notebook's settings as HOCON. R cannot distinguish a scalar from a list of one element, but HOCON
/// does. So this class parses the text, wraps each scalar that the parser rejects in a list, and tries again.</summary>
internal static class SettingsFile
{
    /// <summary>The file name that faults show during these trial parses.</summary>
    public const string DraftName = "draft";

    /// <param name="read">Reads a text under the name <see cref="DraftName"/>, and throws its faults.</param>
    public static string Format(string section, JsonObject keys, Action<string> read)
    {
        var tree = new JsonObject { [section] = keys };
        while (true)
        {
            var text = HoconWriter.Write(tree);
            try
            {
                read(text);
                return text;
            }
            catch (FaultException e) when (e.Faults.Any(fault => FindMistypedScalar(tree, fault) is not null))
            {
                foreach (var value in e.Faults.Select(fault => FindMistypedScalar(tree, fault)).OfType<JsonValue>())
                    value.Parent![value.GetPropertyName()] = new JsonArray(value.DeepClone());
            }
        }
    }

    // Null unless the fault is about a single value of the wrong type.
    private static JsonValue? FindMistypedScalar(JsonObject tree, Fault fault)
    {
        if (fault.Number != InputFaults.WrongType)
            return null;
        var path = fault.Where.Replace($"{DraftName}: ", "", StringComparison.Ordinal).Split('.');
        return path.Aggregate((JsonNode?)tree, (node, key) => (node as JsonObject)?[key]) as JsonValue;
    }
}
