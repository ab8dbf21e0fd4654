using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Cli.Shell;
using FedActors.Core.Results;
using FedActors.Reports.Wording;

namespace FedActors.Benchmarks;

/// <summary>A measurement with options and a result in JSON. <see cref="BenchmarkCommands.All"/> lists them.</summary>
/// <param name="Example">The options of a typical call.</param>
/// <param name="Run">Returns a record. Its properties are printed as text or as JSON.</param>
internal sealed record Benchmark(
    string Name, string Description, string Example,
    ImmutableArray<Option> Options, Func<ParseResult, CancellationToken, Task<object>> Run)
{
    public Command ToCommand(Terminal terminal, Option<bool> json)
    {
        var command = new CommandWithExample(Name, Description, $"{BenchmarkCommands.Program} {Name} {Example}");
        foreach (var option in Options)
            command.Add(option);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var result =
                JsonSerializer.SerializeToNode(await Run(parsed, cancellationToken), ResultJson.Indented)!.AsObject();
            terminal.WriteResult(parsed.GetValue(json), result, () => Print(terminal.OutputText, result, ""));
        });
        return command;
    }

    private static void Print(TextWriter output, JsonNode? value, string name)
    {
        if (value is JsonObject parts)
            foreach (var (key, part) in parts)
                Print(output, part, name.Length == 0 ? key : $"{name}.{key}");
        else if (value is JsonArray items)
            for (var i = 0; i < items.Count; i++)
                Print(output, items[i], $"{name}[{i}]");
        else
            output.WriteLine($"{name,-24} {value?.ToString() ?? ResultText.Dash}");
    }
}
