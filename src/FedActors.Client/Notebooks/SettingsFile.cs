using System.Text.Json.Nodes;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.Notebooks;

/// <summary>Formats a notebook's settings as HOCON. R cannot distinguish a scalar from a list of one element, but HOCON
/// does. So this class parses the text, wraps each scalar that the parser rejects in a list, and tries again.</summary>
internal static class SettingsFile
{
    /// <summary>The file name that faults show during these trial parses.</summary>
    public const string Draft = "draft";

    /// <param name="read">Reads a text under the name <see cref="Draft"/>, and throws its faults.</param>
    public static string Write(string section, JsonObject keys, Action<string> read)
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
            catch (FaultException e) when (e.Faults.Any(fault => FindValue(tree, fault) is not null))
            {
                foreach (var value in e.Faults.Select(fault => FindValue(tree, fault)).OfType<JsonValue>())
                    value.Parent![value.GetPropertyName()] = new JsonArray(value.DeepClone());
            }
        }
    }

    // Null unless the fault is about a single value of the wrong type.
    private static JsonValue? FindValue(JsonObject tree, Fault fault)
    {
        if (fault.Number != InputFaults.WrongType)
            return null;
        var path = fault.Where.Replace($"{Draft}: ", "", StringComparison.Ordinal).Split('.');
        return path.Aggregate((JsonNode?)tree, (node, key) => (node as JsonObject)?[key]) as JsonValue;
    }
}
