using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json;
using FedActors.Cli.Output;
using FedActors.Client.Drafts;
using FedActors.Client.Files;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Datasets.Drafting;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Simulation.Images;
using FedActors.Tables.Inputs;
using Spectre.Console;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Researchers;

/// <summary><c>fedactors data describe</c> and <c>fedactors predict</c>: commands for a person's own tables.</summary>
internal static class DataCommands
{
    public static Command CreateData(Terminal terminal, Option<bool> json) =>
        new("data", "Inspects tables of patient data.")
        {
            CreateDescribe(terminal, json), DictionaryCommands.CreateCheck(terminal, json),
            DictionaryCommands.CreateMock(terminal, json),
        };

    private static CommandWithExample CreateDescribe(Terminal terminal, Option<bool> json)
    {
        var files = new Argument<string[]>("FILE")
        {
            Description = "CSV, Excel, Parquet or JSON files, or a folder of them. All must have the same columns.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var query = CreateQueryOption();
        var timeZone = CreateTimeZoneOption();
        var draftPath = Optional<string?>("--write", "JOB.conf", "Drafts a job and, beside it, a dictionary.");
        var target = Optional<string?>("--target", "COLUMN",
            "With --write: the outcome. Use COLUMN=VALUE to specify which value is the event.");
        var time = Optional<string?>("--time", "COLUMN", "With --write: the time until the event or the last visit.");
        var force = Force();
        var command = new CommandWithExample(
            "describe",
            "Describes each column of a table: its contents, missing values, range and anything suspicious.",
            "fedactors data describe patients.csv --write job.conf --target died")
        {
            files, query, timeZone, draftPath, target, time, force,
        };
        command.SetAction((parsed, cancellationToken) =>
        {
            if (parsed.GetValue(draftPath) is null && (parsed.GetValue(target) ?? parsed.GetValue(time)) is not null)
                throw new FaultException(new Fault(InputFaults.Usage,
                    "--target and --time have no effect without --write.", "command line", "Add --write JOB.conf."));
            var profile = new TableProfile(
                parsed.GetValue(files) ?? [], parsed.GetValue(query), cancellationToken, parsed.GetValue(timeZone));
            var table = profile.Table;
            terminal.WriteNotes(table.Notes);
            var profiles = profile.ListProfiles();
            // The table helps a person to answer the draft's questions. JSON has one document: the table or a fault.
            if (!parsed.GetValue(json))
                Print(terminal.Output, table.Rows, profiles);
            if (parsed.GetValue(draftPath) is { } path)
            {
                var outcome = TargetDraft.Read(table, parsed.GetValue(target), parsed.GetValue(time));
                JobDraft.Write(path, profile, outcome, terminal.ToProgress(), parsed.GetValue(force));
            }
            terminal.WriteResult(parsed.GetValue(json), new { table.Rows, Columns = profiles }, () => { });
            return Task.FromResult((int)ExitCode.Done);
        });
        return command;
    }

    private static void Print(IAnsiConsole console, int rows, List<ColumnProfile> profiles)
    {
        console.WriteLine(Invariant($"{rows:#,0} rows, {profiles.Count:#,0} columns"));
        var grid = new Spectre.Console.Table().Border(TableBorder.Simple)
            .AddColumns("Column", "Holds", "Missing", "Values", "Remark");
        foreach (var profile in profiles)
            grid.AddRow(new Text[]
            {
                new(profile.Name), new(profile.Kind),
                new(profile.Missing == 0 ? "" : Invariant(
                    $"{profile.Missing:#,0} ({100.0 * profile.Missing / rows:0.#} %)")),
                new(profile.Values), new(profile.Remark),
            });
        console.Write(grid);
    }

    public static Command CreatePredict(Terminal terminal, Option<bool> json)
    {
        var result = CreateResultArgument();
        var data = Optional<string[]>("--data", "FILE",
            "The new patients: CSV, Excel, Parquet or JSON. They need the model's columns, but not the target. A "
                + "second --data specifies their image folder.");
        var query = CreateQueryOption();
        var timeZone = CreateTimeZoneOption();
        var output = Optional<string?>("--out", "FILE.csv", "The file for the result. Default: standard output.");
        var report = Optional<string?>("--report", "PAGE.html",
            "Also writes a page showing the images on which the model is right, wrong or unsure. The table must "
                + "contain the image file names and the target.");
        var force = Force();
        var command = new CommandWithExample(
            "predict",
            "Applies a trained model to new patients and outputs their table with an extra column, prediction. It "
            + "contains the probability, value or class, or the risk up to the model's last time point.",
            "fedactors predict out/breast-tumour --data new.csv --out answers.csv")
        { result, data, query, timeZone, output, report, force };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var model = ResultFolder.ReadModel(parsed.GetValue(result)!);
            var dataPaths = parsed.GetValue(data) ?? [];
            var reportPath = parsed.GetValue(report);
            if (reportPath is not null && model.Metadata.Network?.Mask is not null)
                throw new FaultException(new Fault(InputFaults.Usage, "The page cannot show masks.", report.Name,
                    "Remove the option. --out FILE.csv also writes the masks."));
            var predictor = Predict(model, dataPaths, parsed.GetValue(query), parsed.GetValue(timeZone),
                readsTarget: reportPath is not null, cancellationToken);
            var path = parsed.GetValue(output);
            if (path is not null)
                predictor.RequireOwn(path, parsed.GetValue(force));
            if (reportPath is not null)
            {
                OutputFile.RequireOwn(reportPath, parsed.GetValue(force),
                    () => PageRenderer.IsImagesReport(File.ReadAllText(reportPath)));
                var html = await ImagePage.RenderAsync(
                    model, predictor.Table, predictor.RawOutputs, ListImageFolders(dataPaths), cancellationToken);
                OutputFile.WritePrivate(reportPath, html);
                terminal.ProgressText.WriteLine($"Report: {reportPath}");
            }
            terminal.WriteNotes(predictor.Notes);
            if (path is not null)
            {
                await predictor.WriteFilesAsync(path, parsed.GetValue(force));
                terminal.ProgressText.WriteLine(
                    Invariant($"Wrote {predictor.Table.Rows:#,0} rows and their predictions to {path}."));
            }
            if (predictor.Network is { Masks: [_, ..] })
                terminal.WriteNotes(
                    [$"Each prediction is the fraction of pixels inside the mask. {DescribeMasks(path)}"]);
            if (parsed.GetValue(json))
                terminal.OutputText.WriteLine(ToJson(model, predictor));
            else if (path is null)
                predictor.WriteCsv(terminal.OutputText);
        });
        return command;
    }

    private static string DescribeMasks(string? table) => table is null
        ? "To get the masks too, add --out FILE.csv."
        : $"The masks are next to {table}, whose {TablePredictor.MaskColumn} column lists their file names.";

    private static string ToJson(TrainedModel model, TablePredictor predictor)
    {
        var classes = model.Metadata.Outcome == OutcomeKind.Class ? model.Metadata.Classes.ToArray() : null;
        return JsonSerializer.Serialize(new
        {
            Predictions = predictor.ListPredictions(),
            Classes = classes,
            Probabilities = classes is null ? null : predictor.RawOutputs.Chunk(classes.Length),
            Horizon = model.Baseline?.Times.Max(),
            Times = model.Baseline is null ? null : predictor.Risks,
        }, ResultJson.Indented);
    }

    /// <summary>Applies a model to the patients that the options <c>--data</c> and <c>--query</c> specify.</summary>
    /// <param name="dataPaths">Tables, and folders of images.</param>
    /// <param name="readsTarget">Whether the caller also needs the true outcomes.</param>
    public static TablePredictor Predict(TrainedModel model, string[] dataPaths, string? query, string? timeZone,
        bool readsTarget, CancellationToken cancellationToken)
    {
        // Beside a table or a query, a folder holds the images.
        var mayHaveImages = readsTarget || !model.Design.Files.IsEmpty;
        var hasTable = query is not null || !dataPaths.All(Directory.Exists);
        var tables = mayHaveImages && hasTable ? dataPaths.Where(path => !Directory.Exists(path)) : dataPaths;
        string[] files = [.. tables.SelectMany(TableFiles.List)];
        var source = TableFiles.ChooseSource(files, query, timeZone);
        if (model.Metadata.Network is not null)
            source = source with { Folders = ListImageFolders(dataPaths) };
        return new TablePredictor(model, source, files, readsTarget, cancellationToken);
    }

    // Images may also lie beside a table, or in the current folder.
    private static ImmutableArray<string> ListImageFolders(string[] dataPaths)
    {
        var paths = dataPaths.Select(Path.GetFullPath).ToLookup(Directory.Exists);
        var tableFolders = paths[false].Select(file => Path.GetDirectoryName(file)!);
        return [.. paths[true], .. tableFolders.Append(Environment.CurrentDirectory).Distinct()];
    }

    public static Argument<string> CreateResultArgument() => new("RESULT")
    {
        Description = "The result folder of a training job, an adapted model or a regression, or a model.json file.",
    };

    public static Option<string?> CreateQueryOption() => Optional<string?>("--query", "SQL",
        "A DuckDB SQL query to use instead of a file. It can read files: SELECT * FROM 'patients.csv'.");

    public static Option<string?> CreateTimeZoneOption() => Optional<string?>("--time-zone", "ZONE",
        "The zone in which --query sees times with an offset, such as Europe/Berlin.");
}
