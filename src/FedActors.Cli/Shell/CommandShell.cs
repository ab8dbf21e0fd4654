using System.Collections.Immutable;
using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using System.Diagnostics.CodeAnalysis;
using FedActors.Cli.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Cli.Shell;

/// <summary>
/// Parses a program's command line, runs the command, and turns every failure into a numbered message and an exit code.
/// </summary>
public sealed class CommandShell
{
    // EPIPE on Linux and macOS.
    private const int BrokenPipe = 32;

    private readonly Terminal _terminal;
    private readonly RootCommand _root;
    private readonly string _program;
    private readonly string _kept;

    /// <param name="root">The program's commands and the option <see cref="CreateJsonOption"/>.</param>
    /// <param name="program">The program's name in messages.</param>
    /// <param name="kept">What an interrupted command keeps, as a sentence.</param>
    public CommandShell(Terminal terminal, RootCommand root, string program, string kept)
    {
        _terminal = terminal;
        _root = root;
        _program = program;
        _kept = kept;
        var help = _root.Options.OfType<HelpOption>().Single();
        help.Action = new HelpWithExample((HelpAction)help.Action!, this);
    }

    /// <summary>The lines of the program's own <c>--help</c>. Empty: the usual list of commands.</summary>
    public IReadOnlyList<string> Overview { get; init; } = [];

    /// <summary>The option of every command.</summary>
    public static Option<bool> CreateJsonOption() => new("--json")
    {
        Description = "Write only one JSON document to standard output.",
        Recursive = true,
    };

    /// <returns>The process's exit code, one of <see cref="ExitCode"/>.</returns>
    public async Task<int> RunAsync(IReadOnlyList<string> args, CancellationToken cancellationToken = default)
    {
        var parsed = _root.Parse(args);
        var json = args.Contains("--json");
        try
        {
            var unknown = ListUnknownTokens(parsed);
            if (parsed.Action is not HelpWithExample && (parsed.Errors.Count > 0 || unknown.Length > 0))
                throw new FaultException(ListUsageFaults(parsed, unknown));
            if (FindMissingValue(parsed) is { } name)
                throw new FaultException(new Fault(InputFaults.Usage, $"'{name}' has no value.",
                    "command line", "Provide a value. In a script, check whether a variable is empty."));
            return await parsed.InvokeAsync(
                new InvocationConfiguration
                {
                    Output = _terminal.OutputText,
                    Error = _terminal.ProgressText,
                    EnableDefaultExceptionHandler = false,
                    ProcessTerminationTimeout = null,       // the caller handles signals
                },
                cancellationToken);
        }
        catch (FaultException refused)
        {
            return ReportFailure(refused, json);
        }
        catch (OperationCanceledException)
        {
            var interrupted = new Fault(CommandFaults.Interrupted,
                "The command was interrupted.", "",
                $"{_kept} Run the same command again to continue.");
            return ReportFailure(new FaultException(interrupted), json);
        }
        catch (IOException gone) when (gone.HResult == BrokenPipe)
        {
            return (int)ExitCode.Done;      // the reader closed the pipe, as 'head -1' does
        }
        catch (Exception failure) when (_terminal.Variable("FEDACTORS_TRACE") != "1")
        {
            return ReportFailure(new FaultException(CreateUnexpectedFault(failure)), json);
        }
    }

    // A script passed an empty variable. Without quotes, an option then takes the next word as its value.
    private static string? FindMissingValue(ParseResult parsed)
    {
        var results = parsed.CommandResult.Children.ToList();
        var option = results.OfType<OptionResult>().FirstOrDefault(result =>
            result.Tokens.Any(token => token.Value == "--json" || token.Value == "" && IsPath(result.Option)));
        var argument = results.OfType<ArgumentResult>()
            .FirstOrDefault(result => result.Tokens.Any(token => token.Value == ""));
        return option?.Option.Name ?? argument?.Argument.Name;
    }

    private static bool IsPath(Option option) =>
        option.HelpName is "DIR" or "FILE" || option.HelpName?.Contains('.', StringComparison.Ordinal) == true;

    // The text of an exception may quote patient data. Only texts about files are safe to repeat.
    private static Fault CreateUnexpectedFault(Exception failure) => new(
        InternalFaults.Unexpected,
        failure is IOException or UnauthorizedAccessException
            ? $"An unexpected error occurred: {failure.Message}"
            : $"An unexpected error occurred ({failure.GetType().Name}).",
        "",
        "Set FEDACTORS_TRACE=1 and run the command again to see the full error, then please report it.");

    private int ReportFailure(FaultException refused, bool json)
    {
        var faults = refused.Faults.Select(fault => new { fault.Code, fault.What, fault.Where, fault.Fix });
        _terminal.WriteResult(json, new { Error = new { faults, ExitCode = (int)refused.ExitCode } }, () =>
        {
            foreach (var fault in refused.Faults)
            {
                _terminal.ProgressText.WriteLine($"{fault.Code}  {fault.What}");
                if (fault.Where.Length > 0)
                    _terminal.ProgressText.WriteLine($"         where: {fault.Where}");
                _terminal.ProgressText.WriteLine($"         fix:   {fault.Fix}");
            }
        });
        return (int)refused.ExitCode;
    }

    /// <summary>
    /// Unknown options and commands. A misspelled option counts as unknown even where it could be a file name.
    /// </summary>
    private static ImmutableArray<string> ListUnknownTokens(ParseResult parsed)
    {
        var taken = parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(argument => argument.Tokens)
            .Select(token => token.Value);
        var options = taken.Concat(parsed.UnmatchedTokens).Where(word => word.StartsWith('-')).Distinct()
            .ToImmutableArray();
        // A misspelled option or command makes the words after it unknown too. One fault for all of them is enough.
        return options.Length > 0 ? options : [.. parsed.UnmatchedTokens.Take(1)];
    }

    private ImmutableArray<Fault> ListUsageFaults(ParseResult parsed, ImmutableArray<string> unknown)
    {
        var command = parsed.CommandResult.Command;
        var see = $"See '{PathOf(command)} --help'.";
        return
        [
            .. unknown.Select(word =>
            {
                var nearest = SpellingSuggestion.FindClosest(word.Split('=')[0], NamesIn(command));
                return new Fault(
                    InputFaults.Usage, $"'{word}' is not a known option or command.", "command line",
                    nearest is null ? see : $"Did you mean '{nearest}'? {see}");
            }),
            .. parsed.Errors
                .Where(error => unknown.Length == 0 || error.SymbolResult is OptionResult)
                .Select(error => new Fault(InputFaults.Usage, FormatParseError(error), "command line", see)),
        ];
    }

    // System.CommandLine names .NET types such as System.Nullable`1, and puts each name on a line of its own.
    private static string FormatParseError(ParseError error)
    {
        if (error.Message.Contains('\n', StringComparison.Ordinal))
            return string.Join(' ', error.Message.Split('\n', StringSplitOptions.TrimEntries)) + ".";
        if (error.SymbolResult is not OptionResult { Tokens.Count: > 0 } result
            || !error.Message.StartsWith("Cannot parse", StringComparison.Ordinal))
            return error.Message;
        var kind =
            Type.GetTypeCode(Nullable.GetUnderlyingType(result.Option.ValueType) ?? result.Option.ValueType) switch
            {
                TypeCode.Int32 or TypeCode.Int64 => "a whole number",
                TypeCode.Double => "a number",
                _ => "an accepted value",
            };
        return $"'{result.Option.Name} {string.Join(' ', result.Tokens)}': the value must be {kind}.";
    }

    private static IEnumerable<string> NamesIn(Command command) =>
        command.Options.Select(option => option.Name)
            .Concat(command.Parents.OfType<Command>().SelectMany(parent => parent.Options).Where(o => o.Recursive)
                .Select(o => o.Name))
            .Concat(command.Subcommands.Select(subcommand => subcommand.Name));

    private string PathOf(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent
        ? $"{PathOf(parent)} {command.Name}"
        : _program;

    private sealed class HelpWithExample(HelpAction help, CommandShell shell) : SynchronousCommandLineAction
    {
        public override bool ClearsParseErrors => true;

        public override int Invoke(ParseResult parseResult)
        {
            var output = parseResult.InvocationConfiguration.Output;
            if (parseResult.CommandResult.Command is RootCommand && shell.Overview.Count > 0)
            {
                foreach (var line in shell.Overview)
                    output.WriteLine(line);
                return (int)ExitCode.Done;
            }
            var result = help.Invoke(parseResult);
            var examples = ExamplesOf(parseResult.CommandResult.Command).ToArray();
            output.WriteLine(examples.Length == 1 ? "Example:" : "Examples:");
            foreach (var example in examples)
                output.WriteLine($"  {example}");
            return result;
        }

        // For a group: one example for each of its commands.
        private static IEnumerable<string> ExamplesOf(Command command) => command is CommandWithExample own
            ? [own.Example]
            : command.Subcommands.Select(subcommand => ExamplesOf(subcommand).First());
    }
}

/// <summary>A command whose <c>--help</c> ends with an example.</summary>
[SuppressMessage("Design", "CA1010", Justification = "Command is enumerable only to allow collection initializers.")]
public sealed class CommandWithExample(string name, string description, string example) : Command(name, description)
{
    public string Example { get; } = example;
}
