using System.Collections.Immutable;
using System.CommandLine;
using FedActors.Cli.Commands.Options;
using FedActors.Cli.Commands.Researchers;
using FedActors.Cli.Output;
using FedActors.Client.Connection;
using FedActors.Client.Documents;
using FedActors.Client.Notebooks;
using FedActors.Client.Results;
using FedActors.Client.Signing;
using FedActors.Core.Dictionaries;
using FedActors.Infrastructure.Api;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Studies;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Wording;
using FedActors.Simulation.Runs;
using FedActors.Tables.Patients;
using Spectre.Console;

namespace FedActors.Cli.Commands.Notebooks;

/// <summary><c>fedactors notebook</c>: the commands behind the packages for Python and R. Each reads a
/// <see cref="NotebookRequest"/> and answers in JSON. A package pipes its request, so patients reach no file.</summary>
internal sealed class NotebookCommands(Terminal terminal, Simulate simulate)
{
    private readonly Argument<string?> _request = new("REQUEST")
    {
        Description = "A JSON file. Default: standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private delegate Task<object> RequestHandler(
        NotebookRequest request, ParseResult parsed, CancellationToken cancellationToken);

    private ProgressLog Progress => terminal.ToProgress() with { IsBrief = true };

    public Command Create() =>
        new("notebook", "Serves the packages for Python and R. See docs/research/python-and-r.md.")
    {
        CreateRun(), CreatePropose(), CreateWrite(), CreateReport(), CreatePredict(), CreateAdapt(), CreateDictionary(),
        CreateMock(), CreateTerms(), CreateColumns(), CreateServe(),
    };

    private CommandWithExample CreateServe()
    {
        var command = new CommandWithExample("serve",
            "Runs the commands that a package pipes to it, until the package exits.", "fedactors notebook serve");
        command.SetAction(async (_, cancellationToken) =>
        {
            var pipes = new NotebookPipes(Console.OpenStandardInput(), Console.OpenStandardOutput());
            using var server = new NotebookServer(terminal, simulate, pipes);
            await server.RunAsync(cancellationToken);
        });
        return command;
    }

    private CommandWithExample CreateRun()
    {
        var command =
            CreateCommand("run", "Runs a job on a data frame or in a study. The job is named after its content.");
        var hub = new HubOptions(command);
        return WithHandler(command, async (request, parsed, cancellationToken) =>
        {
            if (request.Study is null)
                return ToDocument(await SimulateAsync(request, cancellationToken));
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var study = new RemoteStudy(endpoint, Progress);
            var submitted = await study.SubmitAsync(request, cancellationToken);
            return ToDocument(
                await ResearcherCommands.AwaitHubWorkAsync(
                    submitted.Job, study.FetchAsync(submitted, request, cancellationToken)));
        });
    }

    private CommandWithExample CreatePropose()
    {
        var command = CreateCommand("propose", "Proposes or amends a study whose jobs need no files.");
        var hub = new HubOptions(command);
        return WithHandler(command, async (request, parsed, cancellationToken) =>
        {
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            return (await new RemoteStudy(endpoint, Progress).ProposeAsync(request, cancellationToken)).ToJson();
        });
    }

    private CommandWithExample CreateWrite()
    {
        var command =
            CreateCommand("write", "Writes the files or the dossier of a study. With a dictionary, it needs no hub.");
        var hub = new HubOptions(command);
        return WithHandler(command, async (request, parsed, cancellationToken) =>
        {
            if (request.Dictionary is not null)
                return WriteStudyFiles(
                    request, new StudyDraft(request.Study, person: null), request.ReadDictionary().Entries);
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var draft = new StudyDraft(request.Study, endpoint.RequirePerson().Name);
            var columns = await new RemoteStudy(endpoint, Progress)
                .FetchColumnsAsync(draft.WithoutJobs, cancellationToken);
            return WriteStudyFiles(request, draft, columns);
        });
    }

    private object WriteStudyFiles(NotebookRequest request, StudyDraft draft, ImmutableArray<DeclaredColumn> columns)
    {
        if (request.Dossier is not { } dossier)
            return new { File = draft.WriteFiles(request.Folder, columns, Progress, request.Force) };
        StudyDossier.Write(draft.Compile(columns), new DataDictionary(columns), dossier, request.Force);
        return new { File = dossier };
    }

    private CommandWithExample CreateReport()
    {
        var command =
            CreateCommand("report", "Runs all planned jobs of a study, and returns their results and errors.");
        var hub = new HubOptions(command);
        return WithHandler(command, async (request, parsed, cancellationToken) =>
        {
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            var name = $"{request.Study}";
            var folder = new RemoteStudy(endpoint, Progress).GetResultFolder(request, name);
            var run = new StudyRun(endpoint, Progress).RunAsync(name, folder, cancellationToken);
            var outcomes = await ResearcherCommands.AwaitHubWorkAsync(name, run);
            return new
            {
                Page = Path.Combine(folder, StudyFolder.IndexFile),
                Results = outcomes.Where(outcome => outcome.Result is not null)
                    .ToDictionary(outcome => outcome.Job, outcome => ToDocument(new(outcome.Result!, outcome.Folder))),
                Failures = outcomes.Where(outcome => outcome.Fault is not null)
                    .ToDictionary(outcome => outcome.Job, outcome => new
                    {
                        ExitCode = (int)outcome.Fault!.Number.ExitCode,
                        Faults = new[] { new { outcome.Fault.Code, outcome.Fault.What, outcome.Fault.Where,
                        outcome.Fault.Fix } },
                    }),
            };
        });
    }

    private CommandWithExample CreatePredict() => WithHandler(
        CreateCommand("predict", "Applies a regression or a trained model to a data frame."),
        async (request, _, cancellationToken) =>
            await NotebookPatients.PredictAsync(request, Progress, cancellationToken));

    private CommandWithExample CreateAdapt() => WithHandler(
        CreateCommand("adapt", "Adapts a model to the patients of a data frame."),
        (request, _, cancellationToken) =>
            Task.FromResult(NotebookPatients.Adapt(request, Progress, cancellationToken)));

    private CommandWithExample CreateDictionary()
    {
        var command =
            CreateCommand("dictionary", "Returns a dataset's dictionary in the form of a request.");
        var hub = new HubOptions(command);
        return WithHandler(command, async (request, parsed, cancellationToken) =>
        {
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            return await new RemoteStudy(endpoint, Progress).FetchDictionaryAsync(request.Dataset, cancellationToken);
        });
    }

    private CommandWithExample CreateTerms()
    {
        var command =
            CreateCommand("terms", "Lists the terms that a network receives, from a data frame, dictionary or study.");
        var hub = new HubOptions(command);
        return WithHandler(command, async (request, parsed, cancellationToken) =>
        {
            var terms = new NotebookNetworkInputs(request);
            if (request.Frame is not null)
                return terms.Describe(SimulatedFrame.DeclareColumns(terms.Request, cancellationToken));
            if (request.Dictionary is not null)
            {
                var plan = request.Study is null ? null : new StudyDraft(request.Study, person: null).WithoutJobs;
                return terms.Describe(plan ?? request.ReadDefinitions(), request.ReadDictionary().Entries);
            }
            using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
            return await new RemoteStudy(endpoint, Progress).DescribeAsync(terms, cancellationToken);
        });
    }

    private CommandWithExample CreateColumns() => WithHandler(
        CreateCommand("columns", "Lists the columns of a data frame that a job needs, so that no other is sent."),
        (request, _, _) => Task.FromResult<object>(new { Columns = request.ChooseColumns() }));

    private CommandWithExample CreateMock()
    {
        var command = CreateCommand("mock", "Generates a synthetic data frame from a dictionary.");
        var mockOptions = new MockOptions(command);
        return WithHandler(command, (request, parsed, _) =>
        {
            var profiles = request.ReadProfiles();
            return Task.FromResult<object>(NotebookPatients.CreateMock(request.ReadDictionary(),
                mockOptions.CountPatients(parsed, profiles), mockOptions.NameHospitals(parsed, profiles), profiles));
        });
    }

    private Task<NotebookResult> SimulateAsync(NotebookRequest request, CancellationToken cancellationToken) =>
        SimulatedFrame.RunAsync(request,
            (file, options) =>
                RoundProgress.WatchAsync(terminal, observer => simulate(file, options, observer, cancellationToken)),
            Progress, cancellationToken);

    private static object ToDocument(NotebookResult result)
    {
        using var text = new StringWriter();
        var console = Terminal.CreateConsole(text, plain: true, colours: false);
        // As in the report, the simulation's own test set comes first.
        if (result.Summary is { Federated.Failed: null } summary)
        {
            var nouns = CaseNouns.Choose(DataDescription.None, result.Result.ModelMetadata, result.Result.Label);
            ComparisonText.PrintComparison(console, summary, nouns);
            console.WriteLine();
            console.WriteLine(
                "The exact figures above are available only in a simulation. Real hospitals would report this:");
        }
        ResultTablePrinter.Print(console, result.Result, explains: true);
        ResultTablePrinter.PrintTables(console, TrainingTables.ListEvaluationTables(result.Result), explains: true);
        var lines = $"{text}".TrimEnd().Split('\n').Select(line => line.TrimEnd());
        return result.ToDocument(string.Join('\n', lines));
    }

    private async Task<byte[]> ReadInputAsync(string? file, CancellationToken cancellationToken)
    {
        if (file is null && terminal is NotebookTerminal notebook)
            return notebook.Request;
        await using var input = file is null ? Console.OpenStandardInput() : File.OpenRead(file);
        using var bytes = new MemoryStream();
        await input.CopyToAsync(bytes, cancellationToken);
        return bytes.ToArray();
    }

    private CommandWithExample CreateCommand(string name, string description) =>
        new(name, description, $"fedactors notebook {name} request.json --json") { _request };

    private CommandWithExample WithHandler(CommandWithExample command, RequestHandler handler)
    {
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var request = NotebookRequest.Parse(await ReadInputAsync(parsed.GetValue(_request), cancellationToken));
            terminal.WriteResult(isJson: true, await handler(request, parsed, cancellationToken), text: "");
        });
        return command;
    }
}
