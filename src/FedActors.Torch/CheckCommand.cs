using System.CommandLine;
using System.Text.Json;
using FedActors.CommandLine;

namespace FedActors.Torch;

/// <summary><c>check</c>: which files are not readable images. A simulation asks before round 1.</summary>
internal static class CheckCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new CommandWithExample(
            "check",
            "Reads a JSON list of files from standard input. Prints the size and depth of each file, or its fault.",
            """echo '["scan.dcm"]' | fedactors-torch check""");
        command.SetAction(_ =>
        {
            var files = JsonSerializer.Deserialize<string[]>(Console.OpenStandardInput())!;
            var facts = files.AsParallel().AsOrdered().Select(ImageTable.FactsOf).ToArray();
            terminal.OutputText.WriteLine(JsonSerializer.Serialize(facts));
        });
        return command;
    }
}
