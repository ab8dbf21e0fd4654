using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Akka.Configuration.Hocon;
using FedActors.Infrastructure.Hocon;

namespace FedActors.Structure.Tests.Pinned;

/// <summary>
/// Pins the commands, settings and HTTP operations that a release has documented. These tests read the reference
/// files, which other tests keep in step with the code.
/// </summary>
public sealed partial class DocumentedNamesTests
{
    [Test]
    public void No_documented_command_or_option_is_lost()
    {
        var names = new List<string>();
        var command = "";
        foreach (var line in File.ReadLines(Path.Combine(Checkout.Root, "docs", "reference", "commands.md")))
        {
            if (line.StartsWith("## ", StringComparison.Ordinal))
            {
                command = line[3..];
                names.Add(command);
            }
            if (line.StartsWith($"`{command}", StringComparison.Ordinal))
                names.AddRange(OptionPattern().Matches(line).Select(option => $"{command} {option}"));
        }

        new PinnedList("documented-commands.txt").Extend(names);
    }

    [Test]
    public void No_documented_setting_is_lost()
    {
        string[] files = ["reference.conf", "study.conf", "policy.conf", "dictionary.conf"];

        var keys = files.SelectMany(ListKeys).Where(key => !FreeKeyPattern().IsMatch(key));

        new PinnedList("documented-settings.txt").Extend([.. keys.Select(key => ExamplePattern().Replace(key, "*"))]);
    }

    [Test]
    public void No_documented_http_operation_or_key_is_lost()
    {
        var api = JsonNode.Parse(File.ReadAllText(Path.Combine(Checkout.Root, "docs", "reference", "openapi.json")))!;
        var operations = api["paths"]!.AsObject()
            .SelectMany(path => path.Value!.AsObject().Select(verb => (Name: $"{verb.Key} {path.Key} ", verb.Value)));

        var names = operations.SelectMany(operation => ListProperties(api, operation.Name, operation.Value, []));

        new PinnedList("documented-http.txt").Extend([.. names.Select(name => name.TrimEnd())]);
    }

    // A policy file leaves most keys out, so a new default changes what a hospital allows without its data officer.
    [Test]
    public void The_policy_keeps_its_defaults() =>
        new PinnedList("policy-defaults.txt").AssertEquals([.. ListValues("", ReferenceConfig.Policy.Root)]);

    private static IEnumerable<string> ListValues(string path, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => ListValues($"{path}.{item.Key}", item.Value))
        : [$"{path[1..]} = {value}"];

    // A key without a default is shown as a comment. A comment with a full stop is prose.
    private static IEnumerable<string> ListKeys(string file)
    {
        var sections = new Stack<string>();
        var lines = File.ReadLines(Path.Combine(Checkout.Root, "hocon", file))
            .Select(line => TextPattern().Replace(line, "").TrimStart(' ', '#'))
            .Where(line => SettingLinePattern().IsMatch(line));
        foreach (var token in lines.SelectMany(line => TokenPattern().Matches(line)))
        {
            if (token.Value == "}")
            {
                sections.Pop();
                continue;
            }
            var key = $"{(sections.TryPeek(out var section) ? $"{section}." : "")}{token.Groups["key"]}";
            if (token.Value.EndsWith('{'))
                sections.Push(key);
            yield return key;
        }
    }

    // The names of schemas are those of C# types, and are not pinned.
    private static IEnumerable<string> ListProperties(JsonNode api, string path, JsonNode? node, string[] parents)
    {
        if (node is JsonArray list)
            return list.SelectMany(item => ListProperties(api, path, item, parents));
        if (node is not JsonObject schema)
            return [];
        if ((string?)schema["$ref"] is { } link && !parents.Contains(link))
        {
            var target = link.Split('/').Skip(1).Aggregate(api, (parent, key) => parent[key]!);
            return ListProperties(api, path, target, [.. parents, link]);
        }
        var properties = (schema["properties"]?.AsObject() ?? [])
            .SelectMany(property => ListProperties(api, $"{path}.{property.Key}", property.Value, parents));
        var parts = schema.Where(part => part.Key != "properties")
            .SelectMany(part => ListProperties(api, path, part.Value, parents));
        return [path, .. properties, .. parts];
    }

    // Akka's own settings, and the sections whose keys a user invents.
    [GeneratedRegex(@"^(akka|fedactors)\b|\.settings\.|\.$")]
    private static partial Regex FreeKeyPattern();

    // The name of an example, such as the column "age" of a dictionary.
    [GeneratedRegex(@"(?<=\b(dictionary|variables|populations|datasets|environments|contrasts|metrics)\.)[^.]+")]
    private static partial Regex ExamplePattern();

    [GeneratedRegex("--[a-z0-9-]+")]
    private static partial Regex OptionPattern();

    [GeneratedRegex("\"[^\"]*\"")]
    private static partial Regex TextPattern();

    [GeneratedRegex(@"^(?!.*\.( |$))([a-z0-9.-]+ *[={]|\}[} ]*$)")]
    private static partial Regex SettingLinePattern();

    [GeneratedRegex(@"(?<key>[a-z0-9.-]*) *(=? *\{|=)|\}")]
    private static partial Regex TokenPattern();
}
