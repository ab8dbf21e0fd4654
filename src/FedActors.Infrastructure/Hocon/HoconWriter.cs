using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace FedActors.Infrastructure.Hocon;

/// <summary>Writes a tree of settings as HOCON that people can read and edit.</summary>
public static partial class HoconWriter
{
    private static readonly JsonSerializerOptions Quoting =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The text of a file, with one key on each line.</summary>
    public static string Write(JsonObject settings) =>
        string.Concat(settings.Select(setting => FormatSetting(setting) + "\n"));

    /// <summary>A section on one line.</summary>
    public static string FormatLine(string key, JsonObject section) => $"{FormatText(key)} {FormatValue(section)}";

    /// <summary>A list of texts, as a value in a tree of settings.</summary>
    public static JsonArray CreateList(IEnumerable<string> texts) => [.. texts.Select(text => (JsonNode)text)];

    /// <summary>Each value of a tree of settings, with its whole path.</summary>
    public static IEnumerable<(string Key, string Value)> Flatten(JsonObject settings)
    {
        foreach (var (name, value) in settings)
        {
            var key = FormatText(name);
            if (value is not JsonObject { Count: > 0 } section)
            {
                yield return (key, FormatValue(value!));
                continue;
            }
            foreach (var inner in Flatten(section))
                yield return ($"{key}.{inner.Key}", inner.Value);
        }
    }

    private static string FormatSetting(KeyValuePair<string, JsonNode?> setting)
    {
        var key = FormatText(setting.Key);
        return setting.Value is JsonObject section
            ? $"{key} {{{Indent(section.Select(FormatSetting))}}}"
            : $"{key} = {FormatValue(setting.Value!)}";
    }

    /// <summary>A key or a text, in quotes unless it is one word.</summary>
    public static string FormatText(string key) => UnquotedWordRegex().IsMatch(key) ? key : Quote(key);

    /// <summary>A value, a list or a section, as it stands after a key.</summary>
    public static string FormatValue(JsonNode value) => value switch
    {
        JsonObject entry => $"{{ {string.Join(", ", entry.Select(FormatSetting))} }}",
        JsonArray list when list.Any(item => item is JsonObject) => $"[{Indent(list.Select(FormatValue!))}]",
        JsonArray list => $"[{string.Join(", ", list.Select(FormatValue!))}]",
        _ when UnquotedWordRegex().IsMatch($"{value}") || NumberRegex().IsMatch($"{value}") => $"{value}",
        _ => Quote($"{value}"),
    };

    private static string Indent(IEnumerable<string> entries) =>
        string.Concat(entries.Select(entry => $"\n{entry}".Replace("\n", "\n  ", StringComparison.Ordinal))) + "\n";

    private static string Quote(string text) => JsonSerializer.Serialize(text, Quoting);

    // Matches a word that needs no quotes, such as "dp-auto". HOCON reserves "null" and "include".
    [GeneratedRegex(@"\A(?!null|include)[A-Za-z][A-Za-z0-9_-]*\z")]
    private static partial Regex UnquotedWordRegex();

    // Matches a decimal number, such as "-0.25".
    [GeneratedRegex(@"\A-?[0-9]+(\.[0-9]+)?\z")]
    private static partial Regex NumberRegex();
}
