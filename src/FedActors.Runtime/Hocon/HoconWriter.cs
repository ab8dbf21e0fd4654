using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace FedActors.Runtime.Hocon;

/// <summary>Writes a tree of settings as HOCON that people can read and edit.</summary>
public static partial class HoconWriter
{
    private static readonly JsonSerializerOptions Quoting =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The text of a file, with one key on each line.</summary>
    public static string Write(JsonObject settings) =>
        string.Concat(settings.Select(setting => WriteSetting(setting) + "\n"));

    /// <summary>A section on one line.</summary>
    public static string WriteLine(string key, JsonObject section) => $"{WriteText(key)} {WriteValue(section)}";

    /// <summary>A list of texts, as a value in a tree of settings.</summary>
    public static JsonArray List(IEnumerable<string> texts) => [.. texts.Select(text => (JsonNode)text)];

    /// <summary>Each value of a tree of settings, with its whole path.</summary>
    public static IEnumerable<(string Key, string Value)> Flatten(JsonObject settings)
    {
        foreach (var (name, value) in settings)
        {
            var key = WriteText(name);
            if (value is not JsonObject { Count: > 0 } section)
            {
                yield return (key, WriteValue(value!));
                continue;
            }
            foreach (var inner in Flatten(section))
                yield return ($"{key}.{inner.Key}", inner.Value);
        }
    }

    private static string WriteSetting(KeyValuePair<string, JsonNode?> setting)
    {
        var key = WriteText(setting.Key);
        return setting.Value is JsonObject section
            ? $"{key} {{{Indent(section.Select(WriteSetting))}}}"
            : $"{key} = {WriteValue(setting.Value!)}";
    }

    /// <summary>A key or a text, in quotes unless it is one word.</summary>
    public static string WriteText(string key) => Word().IsMatch(key) ? key : Quote(key);

    /// <summary>A value, a list or a section, as it stands after a key.</summary>
    public static string WriteValue(JsonNode value) => value switch
    {
        JsonObject entry => $"{{ {string.Join(", ", entry.Select(WriteSetting))} }}",
        JsonArray list when list.Any(item => item is JsonObject) => $"[{Indent(list.Select(WriteValue!))}]",
        JsonArray list => $"[{string.Join(", ", list.Select(WriteValue!))}]",
        _ when Word().IsMatch($"{value}") || Number().IsMatch($"{value}") => $"{value}",
        _ => Quote($"{value}"),
    };

    private static string Indent(IEnumerable<string> entries) =>
        string.Concat(entries.Select(entry => $"\n{entry}".Replace("\n", "\n  ", StringComparison.Ordinal))) + "\n";

    private static string Quote(string text) => JsonSerializer.Serialize(text, Quoting);

    // Matches a word that needs no quotes, such as "dp-auto". HOCON reserves "null" and "include".
    [GeneratedRegex(@"\A(?!null|include)[A-Za-z][A-Za-z0-9_-]*\z")]
    private static partial Regex Word();

    // Matches a decimal number, such as "-0.25".
    [GeneratedRegex(@"\A-?[0-9]+(\.[0-9]+)?\z")]
    private static partial Regex Number();
}
