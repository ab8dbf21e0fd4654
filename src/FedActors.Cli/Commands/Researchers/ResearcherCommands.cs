using System.CommandLine;
using FedActors.Cli.Commands.DataOfficers;
using FedActors.Cli.Commands.Operators;
using FedActors.Cli.Commands.Options;
using FedActors.Cli.Faults;
using FedActors.Cli.Output;
using FedActors.Client.Connection;
using FedActors.Client.Files;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Client.Signing;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Researchers;

/// <summary>The commands about datasets and studies, and those that sign a job.</summary>
internal sealed class ResearcherCommands(Terminal terminal, Option<bool> json)
{
    private readonly Argument<string> _job = new("JOB.conf") { Description = "The job's HOCON file." };
    private readonly Option<string> _study = Required("--study", "NAME", "The study that the job belongs to.");

    private readonly Option<string?> _config =
        Optional<string?>(
            "--config", "NODE.conf", "At a hospital: the node file. The command then does not contact the hub.");

    public Command CreateDatasets() => new("datasets", "Shows the hospitals' datasets, profiles and budgets.")
    {
        OperatorCommands.Create(OperatorPalette.Find(new OperatorRequest.ListDatasets()), terminal, json),
        CreateShowDataset(), new OfficerCommands(terminal, json).CreateProfile(),
    };

    public Command CreateStudies()
    {
        var officer = new OfficerCommands(terminal, json);
        var study = new StudyCommands(terminal, json);
        return new Command("study",
            "Proposes and manages studies, which each hospital's data officer approves or refuses.")
        {
            study.CreateDossier(), study.CreatePropose(), study.CreateAmend(), study.CreateRetract(), study.CreateRun(),
            CreateList(officer), CreateShow(officer),
            officer.CreateApprove(), officer.CreateRefuse(), officer.CreateRelease(), officer.CreateWithdraw(),
            officer.CreateRenew(), officer.CreateClose(),
        };
    }

    public Command CreateSubmit()
    {
        var command = CreateFromPalette<OperatorRequest.SubmitJob>(_job, _study);
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var reply = await new Researcher(endpoint, terminal.ToProgress())
                .SubmitAsync(parsed.GetValue(_study)!, parsed.GetValue(_job)!, cancellationToken);
            terminal.Mark(reply.UnverifiedNotice);
            terminal.WriteResult(parsed.GetValue(json), reply.Document.ToJson(), reply.Text);
        });
        return command;
    }

    public Command CreateRun()
    {
        var output = Required("--out", "DIR", "The folder for the result, its report and the hospitals' signatures.");
        var force = Force();
        var command = new CommandWithExample("run",
            "Signs and submits a job, waits for it to finish and fetches its result. If you interrupt the command, the "
                + "job keeps running; repeat the command to pick it up again.",
            "fedactors job run table-1.conf --study heparin --out table-1") { _job, _study, output, force };
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var folder = parsed.GetValue(output)!;
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            // A refusal must come before the job spends any privacy budget.
            FolderClaim.ForExport(folder, endpoint.RequirePerson().Roster.Federation, parsed.GetValue(_study)!,
                JobSource.Read(parsed.GetValue(_job)!).FindName(), parsed.GetValue(force));
            var researcher = new Researcher(endpoint, terminal.ToProgress());
            var submitted =
                await researcher.SubmitAsync(parsed.GetValue(_study)!, parsed.GetValue(_job)!, cancellationToken);
            var job = submitted.Document.Job;
            return await AwaitHubWorkAsync(job, FetchAsync());

            async Task<int> FetchAsync()
            {
                using (var bar = new ProgressBar(terminal))
                {
                    var log = new ProgressLog(bar.WriteLine, terminal.Clock)
                    {
                        OnProgress = terminal.IsLive ? bar.Show : null,
                    };
                    await new Researcher(endpoint, log).AwaitAsync(submitted.Document, cancellationToken);
                }
                return await OperatorCommands.ExportAsync(
                    endpoint, job, folder, parsed.GetValue(force), terminal, parsed.GetValue(json), cancellationToken);
            }
        });
        return command;
    }

    /// <summary>Awaits work that runs at the hub. After Ctrl+C, tells the user that the work continues there.</summary>
    /// <param name="name">The job, or the study with its planned jobs.</param>
    public static async Task<T> AwaitHubWorkAsync<T>(string name, Task<T> work)
    {
        try
        {
            return await work;
        }
        catch (OperationCanceledException)
        {
            throw new FaultException(new Fault(CommandFaults.Interrupted,
                $"The command was interrupted. '{name}' will continue at the hub.", "",
                "Repeat the command to get the result, or run 'fedactors job abort' to end the job."));
        }
    }

    /// <summary>Creates a command whose name, description and example come from
    /// <see cref="OperatorPalette"/>.</summary>
    public static CommandWithExample CreateFromPalette<TRequest>(params Symbol[] symbols)
    {
        var definition = OperatorPalette.All.Single(command => command.RequestType == typeof(TRequest));
        var command =
            new CommandWithExample(definition.Name, definition.Description, $"fedactors {definition.Example}");
        foreach (var argument in symbols.OfType<Argument>())
            command.Add(argument);
        foreach (var option in symbols.OfType<Option>())
            command.Add(option);
        return command;
    }

    private CommandWithExample CreateShowDataset()
    {
        var name = new Argument<string>("NAME") { Description = "The dataset's name." };
        var write = Optional<string?>(
            "--write", "FILE",
            "Writes the dictionary to this file, for jobs and 'data mock', and any profiles beside it.");
        var hospitals = Optional<string?>(
            "--hospitals", "A,B,C", "Accepts only a dictionary that one of these hospitals has signed. Default: all.");
        var force = Force();
        var command = CreateFromPalette<OperatorRequest.ShowDataset>(name, hospitals, write, force);
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var request = new OperatorRequest.ShowDataset(parsed.GetValue(name)!, parsed.GetValue(hospitals));
            if (parsed.GetValue(write) is not { } file)
                return await OperatorCommands.RunAsync(
                    request, endpoint, terminal, parsed.GetValue(json), cancellationToken);
            var dataset = await OperatorClient.AskAsync<DatasetDetails>(endpoint, request, cancellationToken);
            OutputFile.WriteDraft(file, parsed.GetValue(force), dataset.Dictionary);
            terminal.WriteNotes(dataset.Differences.Concat(
                dataset.Findings.Select(finding => UntrustedText.Sanitize(finding.Text))));
            if (!dataset.Profiles.IsEmpty)
            {
                ProfileFile.WriteBeside(file, dataset.Profiles, parsed.GetValue(force));
                terminal.WriteNotes([$"The hospitals' profiles are in {ProfileFile.Locate(file)}."]);
            }
            terminal.WriteResult(parsed.GetValue(json), dataset.ToJson(),
                $"Wrote the dictionary to {file}. To generate synthetic patients: fedactors data mock {file} --out "
                    + "made-up.csv");
            return (int)ExitCode.Done;
        });
        return command;
    }

    private CommandWithExample CreateList(OfficerCommands officer)
    {
        var command = CreateFromPalette<OperatorRequest.ListStudies>(_config);
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetValue(_config) is { } config)
            {
                officer.List(config, parsed.GetValue(json));
                return (int)ExitCode.Done;
            }
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var request = new OperatorRequest.ListStudies();
            return await OperatorCommands.RunAsync(
                request, endpoint, terminal, parsed.GetValue(json), cancellationToken);
        });
        return command;
    }

    private CommandWithExample CreateShow(OfficerCommands officer)
    {
        var name = new Argument<string>("NAME") { Description = "The study's name." };
        var job = Optional<string?>("--job", "NAME", "With --config: shows this job and its result.");
        var command = CreateFromPalette<OperatorRequest.ShowStudy>(name, _config, job);
        command.Description += " With --config: the page for the data officer.";
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetValue(_config) is { } config)
            {
                officer.Show(config, parsed.GetValue(name)!, parsed.GetValue(job), parsed.GetValue(json));
                return (int)ExitCode.Done;
            }
            if (parsed.GetValue(job) is not null)
                throw new FaultException(new Fault(InputFaults.Usage, "--job needs --config.", "command line",
                    "At the hub, use 'job show'."));
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var request = new OperatorRequest.ShowStudy(parsed.GetValue(name)!);
            return await OperatorCommands.RunAsync(
                request, endpoint, terminal, parsed.GetValue(json), cancellationToken);
        });
        return command;
    }
}
