using System.CommandLine;
using System.Globalization;

namespace FedActors.Cli.Tests;

/// <summary>Generates <c>docs/reference/commands.md</c> from the tree of commands.</summary>
internal static class CommandReference
{
    // An option of at least this many commands is explained only once.
    private const int CommonFrom = 5;

    private const string Introduction = """
        # Commands

        This page is generated from the program: `dotnet cake --target=Reference`. Do not edit it.

        Every command takes `--help`, which shows an example, and `--json`. Progress and logs go to standard error.
        Exit codes: 0 done, 1 failed, 2 refused by policy or privacy budget, 3 not ready, 4 bad input or configuration,
        5 cannot connect, 6 verification failed. [errors.md](errors.md) explains each error.

        Many commands have these options:
        """;

    public static string Generate(RootCommand root)
    {
        var commands = ListCommands(root, "fedactors").ToList();
        var common = commands.SelectMany(entry => entry.Command.Options).Select(Explain)
            .CountBy(line => line).Where(count => count.Value >= CommonFrom).Select(count => count.Key).ToList();
        List<string> lines = [Introduction.ReplaceLineEndings("\n"), .. common];
        foreach (var (name, command) in commands)
        {
            var options = command.Options.Where(option => !option.Hidden).ToList();
            string[] usage = [name, .. command.Arguments.Select(ShowUsage), .. options.Select(ShowUsage)];
            lines.AddRange(["", $"## {name}", $"`{string.Join(' ', usage)}`", "", command.Description!]);
            lines.AddRange(command.Arguments.Select(Explain));
            lines.AddRange(options.Select(Explain).Except(common));
        }
        return string.Join('\n', lines) + '\n';
    }

    private static IEnumerable<(string Name, Command Command)> ListCommands(Command command, string name)
    {
        if (command.Subcommands.Count == 0)
            return [(name, command)];
        return command.Subcommands.SelectMany(child => ListCommands(child, $"{name} {child.Name}"));
    }

    private static string ShowUsage(Argument argument)
    {
        var usage = argument.Arity.MaximumNumberOfValues > 1 ? $"{argument.Name}..." : argument.Name;
        return argument.Arity.MinimumNumberOfValues == 0 || argument.HasDefaultValue ? $"[{usage}]" : usage;
    }

    private static string ShowUsage(Option option)
    {
        var usage = $"{option.Name} {option.HelpName}".TrimEnd();
        return option.Required ? usage : $"[{usage}]";
    }

    private static string Explain(Argument argument) =>
        FormatLine(argument, argument.HasDefaultValue ? argument.GetDefaultValue() : null);

    private static string Explain(Option option) =>
        FormatLine(option, option.HasDefaultValue ? option.GetDefaultValue() : null);

    private static string FormatLine(Symbol symbol, object? defaults)
    {
        var line = $"- `{symbol.Name}`: {symbol.Description}";
        // A default that depends on the machine, such as the user's name, must be described in words.
        if (defaults is null or bool or "" || line.Contains("Default: ", StringComparison.Ordinal))
            return line;
        return string.Create(CultureInfo.InvariantCulture, $"{line} Default: `{defaults}`.");
    }
}
