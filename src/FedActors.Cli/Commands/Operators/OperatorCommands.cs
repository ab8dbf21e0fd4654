using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands.Options;
using FedActors.Cli.Commands.Researchers;
using FedActors.Cli.Output;
using FedActors.Client.Connection;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Faults;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Operators;

/// <summary>
/// Commands for a hub's operators: <c>fedactors job|rounds|hospitals|cluster|audit</c>, and <c>privacy status</c>
/// without a ledger.
/// </summary>
internal static class OperatorCommands
{
    public static IEnumerable<Command> Create(Terminal terminal, Option<bool> json)
    {
        var researcher = new ResearcherCommands(terminal, json);
        Command[] groups =
        [
            new("job", "At a hub: runs and manages jobs.") { researcher.CreateRun(), researcher.CreateSubmit() },
            new("rounds", "At a hub: shows a job's aggregations."),
            new("hospitals", "At a hub: shows, suspends and resumes hospitals."),
            new("cluster", "At a hub: shows the hub's own nodes."),
            new("audit", "At a hub: shows who did what, and checks whether a job's journal was altered."),
        ];
        foreach (var command in OperatorPalette.All.Where(command =>
            command.RequestType != typeof(OperatorRequest.SubmitJob)))
            Array.Find(groups, group => group.Name == command.Group)?.Add(Create(command, terminal, json));
        return [researcher.CreateDatasets(), researcher.CreateStudies(), .. groups];
    }

    /// <summary>Runs a command and prints each of its answers as a line or a JSON document.</summary>
    /// <returns>The exit code. It is not 0 if a watched job has failed, so that a script can stop.</returns>
    public static async Task<int> RunAsync(
        OperatorRequest request, HubEndpoint hubEndpoint, Terminal terminal, bool isJson,
        CancellationToken cancellationToken)
    {
        var command = OperatorPalette.Find(request);
        var format = command.IsStream ? ResultJson.Compact : ResultJson.Indented;
        var exitCode = ExitCode.Done;
        string? lastNotice = null;
        try
        {
            await foreach (var reply in OperatorClient.RunAsync(request, hubEndpoint, cancellationToken))
            {
                if (reply.UnverifiedNotice != lastNotice)
                {
                    lastNotice = reply.UnverifiedNotice;
                    terminal.Mark(lastNotice);
                }
                var line = isJson ? JsonSerializer.Serialize(reply.Document.ToJson(), format) : reply.Text;
                terminal.OutputText.WriteLine(line);
                if (command.IsStream && reply.Document is JobStatus { HasFailed: true, Fault: { } fault })
                    exitCode = fault.ToFault().ExitCode;
            }
        }
        catch (OperationCanceledException) when (command.IsStream)
        {
            terminal.ProgressText.WriteLine("Stopped watching. The job will continue at the hub.");
        }
        return (int)exitCode;
    }

    /// <summary>The command line of one operator command.</summary>
    public static CommandWithExample Create(OperatorCommand command, Terminal terminal, Option<bool> json)
    {
        var cliCommand = new CommandWithExample(command.Name, command.Description, $"fedactors {command.Example}");
        var readers =
            command.Arguments.ToDictionary(argument => argument, argument => AddArgument(cliCommand, argument));
        var hub = new HubOptions(cliCommand);
        var output = Optional<string?>("--out", "DIR",
            "Writes result.json, report.html, the tables, the model and the hospitals' signatures to this folder.");
        var force = Force();
        if (command is { Group: "job", Name: "export" })
        {
            cliCommand.Add(output);
            cliCommand.Add(force);
        }
        cliCommand.SetAction(async (parsed, cancellationToken) =>
        {
            var request = command.Parse(argument => readers[argument](parsed));
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            if (request is OperatorRequest.ExportJob export && parsed.GetValue(output) is { } folder)
                return await ExportAsync(
                    endpoint, export.Name, folder, parsed.GetValue(force), terminal, parsed.GetValue(json),
                    cancellationToken);
            return await RunAsync(request, endpoint, terminal, parsed.GetValue(json), cancellationToken);
        });
        return cliCommand;
    }

    // Adds an argument to a command. Returns the function that reads its value.
    private static Func<ParseResult, string?> AddArgument(Command command, OperatorArgument argument)
    {
        var (name, value, description, kind, isRequired) = argument;
        if (kind is ArgumentKind.Word or ArgumentKind.Number or ArgumentKind.File)
        {
            var arity = isRequired ? ArgumentArity.ExactlyOne : ArgumentArity.ZeroOrOne;
            var positional = new Argument<string?>(value) { Description = description, Arity = arity };
            command.Add(positional);
            return parsed => parsed.GetValue(positional);
        }
        if (kind == ArgumentKind.Switch)
        {
            var flag = Switch($"--{name}", description);
            command.Add(flag);
            return parsed => parsed.GetValue(flag) ? "true" : null;
        }
        var option = Optional<string?>($"--{name}", value, description);
        option.Required = isRequired;
        command.Add(option);
        return parsed => parsed.GetValue(option);
    }

    /// <summary>Does what <c>job export --out</c> does.</summary>
    public static async Task<int> ExportAsync(
        HubEndpoint hubEndpoint, string job, string folder, bool force, Terminal terminal, bool isJson,
        CancellationToken cancellationToken)
    {
        var result =
            await ResultExport.SaveAsync(hubEndpoint, job, folder, terminal.ToProgress(), force, cancellationToken);
        if (!isJson)
        {
            ResultTablePrinter.PrintDropped(terminal.Output, result);
            ResultTablePrinter.PrintTables(terminal.Output, result);
        }
        terminal.Warn(result.Warnings);
        var document = new JsonObject { ["job"] = job, ["modelSha256"] = result.ModelSha256, ["folder"] = folder };
        document["outdated"] = result.Warnings.Any(warning => warning.Code == StudyFaults.ResultOutdated.Code());
        terminal.OutputText.WriteLine(isJson ? document.ToJsonString() : $"Wrote the result of {job} to {folder}.");
        return (int)ExitCode.Done;
    }
}
