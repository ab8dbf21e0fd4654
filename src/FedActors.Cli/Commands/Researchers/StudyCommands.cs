using System.CommandLine;
using FedActors.Cli.Commands.Operators;
using FedActors.Cli.Commands.Options;
using FedActors.Cli.Output;
using FedActors.Client.Documents;
using FedActors.Client.Signing;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Faults;
using FedActors.Reports.Studies;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Researchers;

/// <summary>The commands with which a researcher changes, runs and documents a whole study.</summary>
internal sealed class StudyCommands(Terminal terminal, Option<bool> json)
{
    private readonly Argument<string> _name = new("NAME") { Description = "The study's name." };

    private readonly Argument<string> _file = new("STUDY.conf")
    {
        Description = "The study's HOCON file. See hocon/study.conf.",
    };

    private readonly Option<bool> _force = Force();

    public Command CreatePropose() => WithSignAndSendAction(
        ResearcherCommands.CreateFromPalette<OperatorRequest.ProposeStudy>(_file),
        (researcher, parsed, _) => Task.FromResult(researcher.SignStudy(parsed.GetValue(_file)!)));

    public Command CreateAmend()
    {
        var reason = Required("--reason", "TEXT", "The reason for the amendment, which the data officers will see.");
        var command = new CommandWithExample("amend",
            "Signs a changed study as its next version. Each data officer sees the reason and the changes. A version "
                + "that only removes something needs no decision.",
            "fedactors study amend study.conf --reason 'A reviewer asks for blood pressure.'") { _file, reason };
        return WithSignAndSendAction(command, (researcher, parsed, cancellationToken) =>
            researcher.SignAmendmentAsync(parsed.GetValue(_file)!, parsed.GetValue(reason)!, cancellationToken));
    }

    public Command CreateRetract()
    {
        var command = new CommandWithExample("retract",
            "Ends your study permanently. Its jobs stop, and the hospitals delete their snapshots. You can still "
                + "export its results.",
            "fedactors study retract heparin") { _name };
        return WithSignAndSendAction(
            command, (researcher, parsed, cancellationToken) =>
                researcher.SignRetractionAsync(parsed.GetValue(_name)!, cancellationToken));
    }

    public Command CreateRun()
    {
        var output = Required("--out", "DIR", "The output folder, with one subfolder per job.");
        var command = new CommandWithExample("run",
            "Runs all planned jobs, fetches their results, and writes an index of their reports. Run it again to "
                + "continue after an interruption, or to repeat the jobs without differential privacy after a "
                + "hospital has renewed its data. The command is also available as 'study report'.",
            "fedactors study run heparin --out results") { _name, output, _force };
        command.Aliases.Add("report");
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var name = parsed.GetValue(_name)!;
            var run = new StudyRun(endpoint, terminal.ToProgress()) { Force = parsed.GetValue(_force) }
                .RunAsync(name, parsed.GetValue(output)!, cancellationToken);
            return PrintOutcomes(
                await ResearcherCommands.AwaitHubWorkAsync(name, run), terminal, parsed.GetValue(json));
        });
        return command;
    }

    public Command CreateDossier()
    {
        var output = Required("--out", "FILE.html", "The HTML file to create.");
        var dictionary = Optional<string?>("--dictionary", "FILE",
            "Default: the dictionary of the planned jobs, or else dictionary.conf beside the study.");
        var command = new CommandWithExample("dossier",
            "Writes the facts needed for a data protection impact assessment and a record of processing. No node is "
                + "required.",
            "fedactors study dossier study.conf --out dossier.html") { _file, output, dictionary, _force };
        command.SetAction(parsed =>
        {
            var file = parsed.GetValue(output)!;
            StudyDossier.Write(parsed.GetValue(_file)!, parsed.GetValue(dictionary), file, parsed.GetValue(_force));
            terminal.WriteResult(parsed.GetValue(json), new { File = file },
                $"Wrote the dossier to {file}. Search it for \"to be completed\".");
        });
        return command;
    }

    /// <summary>Prints one line for each job of a study.</summary>
    /// <exception cref="FaultException">The faults of the jobs that have no result.</exception>
    public static int PrintOutcomes(List<PlannedOutcome> outcomes, Terminal terminal, bool isJson)
    {
        terminal.Warn(
            outcomes.SelectMany(
                outcome => (outcome.Result?.Warnings ?? []).Select(warning => $"{outcome.Job}: {warning}")));
        var jobs = outcomes.Select(outcome => new
        {
            outcome.Job,
            Stage = outcome.Fault is null ? "done" : "failed",
            Folder = outcome.Fault is null ? outcome.Folder : null,
            outcome.Fault?.Code,
        }).ToList();
        if (!isJson || outcomes.TrueForAll(outcome => outcome.Fault is null))
            terminal.WriteResult(isJson, new { Jobs = jobs },
                TerminalTable.Of(["JOB", "STAGE", "RESULT"],
                    jobs.Select(string[] (job) => [job.Job, job.Stage, job.Folder ?? job.Code!])));
        ThrowIfAnyFailed(outcomes);
        return (int)ExitCode.Done;
    }

    private static void ThrowIfAnyFailed(List<PlannedOutcome> outcomes)
    {
        var faults = outcomes.Where(outcome => outcome.Fault is not null)
            .Select(outcome => AddJobName(outcome.Fault!, outcome.Job))
            .ToList();
        if (faults.Count > 0)
            throw new FaultException(faults);

        static Fault AddJobName(Fault fault, string job) =>
            fault with { Where = $"job {job}: {fault.Where}".TrimEnd(':', ' ') };
    }

    private CommandWithExample WithSignAndSendAction(
        CommandWithExample command,
        Func<Researcher, ParseResult, CancellationToken, Task<OperatorRequest.ProposeStudy>> sign)
    {
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var researcher = new Researcher(endpoint, terminal.ToProgress());
            var request = await sign(researcher, parsed, cancellationToken);
            await researcher.CheckBudgetsAsync(request, cancellationToken);
            return await OperatorCommands.RunAsync(
                request, endpoint, terminal, parsed.GetValue(json), cancellationToken);
        });
        return command;
    }
}
