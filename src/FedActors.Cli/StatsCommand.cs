using System.CommandLine;
using System.Globalization;
using FedActors.Actors.Configuration;
using FedActors.Analyses.Describe;
using FedActors.Core.Faults;
using FedActors.Core.Numerics;
using FedActors.Reports;
using FedActors.Simulation;
using FedActors.Simulation.Results;
using Spectre.Console;
using static FedActors.Cli.CommandOptions;

namespace FedActors.Cli;

/// <summary><c>fedactors stats</c>: describes the patients of all hospitals together.</summary>
internal static class StatsCommand
{
    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var job = new Argument<string>("JOB.conf")
        {
            Description = "A job file. Its inputs and its target are described.",
        };
        var data = DataFolder();
        var output = Optional<string?>("--out", "DIR", "The folder for the page. Default: out/<job name>.patients.");
        var study = Optional<string?>("--study", "NAME", "Asks the hospitals of this study.");
        var command = new CommandWithExample(
            "stats",
            "Describes the patients of all hospitals together: "
            + "counts, missing values, means, quantiles, shares and survival. "
            + "Small counts are not shown, but the hub sees them. Also writes a page for doctors. "
            + "With --study, asks the hospitals of a federation instead of the job's own data.",
            "fedactors stats samples/breast-tumour/job.conf") { job, data, output, study };
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancel) =>
        {
            var file = parsed.GetValue(job)!;
            var options = new SimulationOptions(file, parsed.GetValue(data), parsed.GetValue(output), [], Fresh: false);
            if (hub.AreGiven(parsed) && parsed.GetValue(study) is null)
                throw new FaultException(new Fault(FaultNumber.Usage, "Hospitals answer only within a study.",
                    "command line", "Add --study NAME."));
            using var endpoint = parsed.GetValue(study) is not null
                ? await hub.ConnectAsync(parsed, terminal, cancel)
                : null;
            var patients = endpoint is not null
                ? await AskAsync(terminal, endpoint, parsed.GetValue(study)!, file, cancel)
                : SimulatedJob.Describe(options, cancel);
            Publish(patients, options.OutDirectory, terminal, parsed.GetValue(json));
        });
        return command;
    }

    /// <summary>Writes the result's files, and prints its figures.</summary>
    public static void Publish(DescribedPatients patients, string? folder, Terminal terminal, bool isJson)
    {
        terminal.Notes(patients.Notes);
        terminal.Warn(patients.Result.Warnings);
        var page = new ResultFolder(folder ?? Path.Combine("out", patients.Result.Job)).WritePatients(patients);
        terminal.Answer(isJson, patients.Result.Description!, () => Print(terminal.Output, patients, page));
    }

    // Submits a statistics job with the same columns, and waits for its result.
    private static async Task<DescribedPatients> AskAsync(
        Terminal terminal, HubEndpoint node, string study, string file, CancellationToken cancel)
    {
        var read = JobFile.Open(file, []);
        var plan = read.ReadOrThrow();
        var text = JobSubmission.ReadText(file);
        if (plan.HasOwnSettings)
            throw new FaultException(new Fault(FaultNumber.NotAllowedTogether,
                "Hospitals describe only the inputs that a job lists, and this job has a formula.",
                $"{file}: job.analysis",
                "Write a job with analysis = describe and inputs = [...], and run it with 'fedactors job run'."));
        // A job that describes patients stays as it is, because its study may have planned it.
        if (plan.Analysis != DescribePatients.Name)
        {
            terminal.Notes(read.QueryNotice is { } notice ? [notice] : []);
            KeyValuePair<string, string>[] changes =
                [new("job.analysis", DescribePatients.Name), new("job.name", DescribePatients.NameFor(plan))];
            text = JobFile.Of(JobSubmission.IncludeDictionary(text, file), file, changes).WriteForHub();
        }
        var researcher = new Researcher(node, terminal);
        var name = await researcher.RunAsync(study, file, text, cancel);
        var result = await OperatorClient.FetchResultAsync(node, name, cancel);
        // A job for a federation may have no data section. Its faults do not matter here.
        return new DescribedPatients(result, read.ReadPatients([]).Story, IsSimulation: false);
    }

    private static void Print(IAnsiConsole console, DescribedPatients patients, string page)
    {
        var statistics = patients.Shown;
        var records = statistics.Records == statistics.Patients ? "" : $" with {statistics.Records:#,0} records";
        // Statistics with noise do not count hospitals.
        var hospitals = statistics.Hospitals == 0 ? ""
            : $" of {statistics.Hospitals:#,0} hospital{(statistics.Hospitals == 1 ? "" : "s")}";
        console.WriteLine($"{patients.Count} patients{records}{hospitals}");
        if (statistics.Patients < 0)
            console.WriteLine("These are too few to describe. Check which patients the job leaves out.");
        var groups = statistics.Groups;
        var table = new Table().Border(TableBorder.Simple).AddColumns("", "All");
        foreach (var group in groups)
            table.AddColumn(new TableColumn(new Text($"{statistics.Target} {group.Name}")));
        table.AddColumn("Missing");
        if (!groups.IsEmpty)
            Row("patients", $"{statistics.Patients:#,0}",
                [.. groups.Select(group => Share(group.Patients, statistics.Patients))], "");
        foreach (var column in statistics.Columns)
        {
            var unit = column.Unit.Length > 0 ? $" ({column.Unit})" : "";
            var missing = column.Missing == 0 ? "" : Share(column.Missing, statistics.Patients);
            if (column.IsBinary || !column.Quantiles.IsEmpty)
            {
                Row(column.Column + unit, column.IsBinary
                        ? ResultText.Percent(column.Mean)
                        : $"{Text(column.Mean)} ± {Text(column.Deviation)}; median {Text(column.Quantiles[2])} "
                            + $"({Text(column.Quantiles[1])} to {Text(column.Quantiles[3])})",
                    [.. column.MediansByTarget.Select(median => column.IsBinary
                        ? ResultText.Percent(median) : $"median {Text(median)}")], missing);
                continue;
            }
            Row(column.Column + unit, "", [], missing);
            foreach (var word in column.Words)
                Row($"  {word.Word}", Share(word.Patients, column.Known),
                    [.. word.ByTarget.Zip(column.KnownByTarget, Share)], "");
        }
        if (!statistics.Columns.IsEmpty)
            console.Write(table);
        if (patients.Result.Tests is not null)
            console.WriteLine(
                "The report and table-1.csv have the full Table 1, with tests and standardised differences.");
        if (statistics.Survival is { } curve)
            console.WriteLine($"Survival: {string.Join(", ", patients.SurvivalTimes.Select(time =>
                $"{ResultText.Percent(curve.ShareAt(time.At))} after {time.Text}"))} (times as in '{curve.Time}').");
        Lines(patients.Noise);
        if (!statistics.Columns.IsEmpty)
            Lines("Quartiles and survival come from counts in narrow ranges. The report says how exact they are.",
                $"A dash hides a number that tells of fewer than {patients.Minimum} patients.");
        console.WriteLine();
        console.WriteLine($"Report: {page}");

        void Lines(params string?[] lines)
        {
            foreach (var line in lines.Where(line => !string.IsNullOrEmpty(line)))
                console.WriteLine(line!);
        }

        void Row(string name, string all, string[] byTarget, string missing) => table.AddRow(
            [new Text(name), new Text(all),
                .. groups.Select((_, g) => new Text(byTarget.ElementAtOrDefault(g) ?? "")),
                new Text(missing)]);
    }

    private static string Share(long count, long of) => count < 0 ? ResultText.None : string.Create(
        CultureInfo.InvariantCulture, $"{count:#,0} ({(of > 0 ? 100.0 * count / of : 0):0.#} %)");

    private static string Text(double value) => double.IsNaN(value) ? "–" : NumberText.Of(value, 4);
}
