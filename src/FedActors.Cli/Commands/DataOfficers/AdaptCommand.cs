using System.CommandLine;
using FedActors.Cli.Commands.Researchers;
using FedActors.Client.Results;
using FedActors.Learning.Adaptation;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Wording;
using Spectre.Console;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.DataOfficers;

/// <summary><c>fedactors adapt</c>: fits a model to one hospital, on that hospital's machine.</summary>
internal static class AdaptCommand
{
    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var result = DataCommands.CreateResultArgument();
        var data = Optional<string[]>("--data", "FILE",
            "The hospital's patients: CSV, Excel, Parquet or JSON, with the model's columns and its target. A column "
                + "named patient identifies which rows belong together. A second --data specifies their image folder.");
        var query = DataCommands.CreateQueryOption();
        var timeZone = DataCommands.CreateTimeZoneOption();
        var participant = new Option<bool>("--participant")
        {
            Description =
                "Use this if these patients helped to train the model. It skips the comparison, which would be biased.",
        };
        var output = Required("--out", "DIR", "The folder for the adapted model. 'fedactors predict DIR' applies it.");
        var force = Force();
        var command = new CommandWithExample(
            "adapt",
            "Adapts a model to one hospital's patients, compares the federated, local and adapted models by "
                + "cross-validation, and recommends one. It needs no hub and sends nothing.",
            "fedactors adapt out/leukaemia --data our-patients.csv --out out/ours")
        { result, data, query, timeZone, participant, output, force };
        command.SetAction((parsed, cancellationToken) =>
        {
            var origin = parsed.GetValue(result)!;
            var path = parsed.GetValue(output)!;
            var model = AdaptationFolder.ReadModel(origin);
            var folder = new AdaptationFolder(path, parsed.GetValue(force));
            var patients = DataCommands.Predict(model, parsed.GetValue(data) ?? [], parsed.GetValue(query),
                parsed.GetValue(timeZone), readsTarget: true, cancellationToken);
            terminal.WriteNotes(patients.Notes);

            var summary = folder.Adapt(model, patients, parsed.GetValue(participant));
            terminal.WriteNotes(summary.Notes);
            var recommended = summary.Recommended switch
            {
                RecommendedModel.Federated => origin,
                RecommendedModel.Own => folder.Own,
                _ => path,
            };
            terminal.WriteResult(parsed.GetValue(json), AdaptationFolder.Describe(summary),
                () => Print(terminal.Output, summary, recommended, folder));
            return Task.CompletedTask;
        });
        return command;
    }

    private static void Print(
        IAnsiConsole console, AdaptationSummary summary, string recommended, AdaptationFolder folder)
    {
        if (AdaptationText.WriteTable(summary) is { } comparison)
            PrintComparison(console, comparison);
        console.WriteLine(AdaptationText.Recommend(summary));
        console.WriteLine($"To apply it: fedactors predict {recommended} --data FILE");
        console.WriteLine();
        console.WriteLine(summary.Warning);
        console.WriteLine($"Model card: {folder.Card}");
    }

    private static void PrintComparison(IAnsiConsole console, TextTable text)
    {
        console.WriteLine($"{text.Title}:");
        var table = new Table().Border(TableBorder.Simple).AddColumn(text.Head[0]);
        foreach (var head in text.Head.Skip(1))
            table.AddColumn(new TableColumn(Markup.Escape(head)).RightAligned());
        foreach (var row in text.Rows)
            table.AddRow(row.Select(cell => new Text(cell)));
        console.Write(table);
        console.WriteLine(text.Note);
        console.WriteLine();
    }
}
