using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Data;
using FedActors.Protocol.Faults;
using FedActors.Reports.Papers;
using FedActors.Simulation;
using FedActors.Simulation.Results;
using Spectre.Console;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary><c>fedactors simulate</c>.</summary>
internal static class SimulateCommand
{
    public static Command Create(Terminal terminal, Simulate simulate, Option<bool> json)
    {
        var job = new Argument<string>("JOB.conf") { Description = "The job's HOCON file." };
        var data = DataFolder();
        var output = Optional<string?>("--out", "DIR", "The folder for results. Default: out/<job name>.");
        var seed = Optional<long?>("--seed", "N", "Seed of the random choice of hospitals, batches and first weights.");
        var rounds = Optional<long?>("--rounds", "N", "Number of training rounds.");
        var set = SetKey();
        var fresh = Switch("--fresh", "Start over and replace an earlier run.");
        var only = Switch("--no-comparison",
            "Train only the federated model, and no models of single hospitals or of pooled data.");
        var folds = Optional<int?>("--folds", "K",
            "Cross-validation: divides the patients of each hospital into K parts. Each part tests once.");
        var repeat = Optional<int?>("--repeat", "N",
            "Repeats the job with N seeds. Each seed also draws other test patients.");
        var sweep = Optional<string[]>("--sweep", "path=a,b,c",
            "Runs the job once for each value of a key, and prints one table. The option may be repeated.");
        var command = new CommandWithExample(
            "simulate",
            "Runs a job on simulated hospitals. After a training, compares the federated model with a model of each "
                + "hospital alone and a model of all data pooled.",
            "fedactors simulate samples/breast-tumour/job.conf --rounds 20 --set job.training.learning-rate=0.3")
        {
            job, data, output, seed, rounds, set, fresh, only, folds, repeat, sweep,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            var options = new SimulationOptions(
                parsed.GetValue(job)!,
                parsed.GetValue(data),
                parsed.GetValue(output),
                Overrides(parsed.GetValue(set) ?? [], parsed.GetValue(seed), parsed.GetValue(rounds)),
                parsed.GetValue(fresh))
            {
                Compares = !parsed.GetValue(only),
            };
            var study = Study.Of(parsed.GetValue(folds), parsed.GetValue(repeat), parsed.GetValue(sweep) ?? []);
            if (!study.IsSingleRun)
                return (int)await study.RunAsync(options, one => RoundProgress.WatchAsync(
                    terminal, observer => simulate(one, observer, cancellation)), terminal, parsed.GetValue(json));
            var analysis = ReadAnalysis(options);
            if (analysis == JobPlan.Describe)
                return Describe(options, terminal, parsed.GetValue(json), cancellation);
            if (analysis != JobPlan.Train)
                return await AnalyseAsync(options, terminal, parsed.GetValue(json), cancellation);
            var outcome = await RoundProgress.WatchAsync(
                terminal, observer => simulate(options, observer, cancellation));
            if (parsed.GetValue(json))
                terminal.OutputText.WriteLine(Document(outcome));
            else
                Comparison.Print(terminal.Output, outcome);
            return (int)ExitCode.Done;
        });
        return command;
    }

    /// <summary>The job file's keys that <c>--set</c>, <c>--seed</c> and <c>--rounds</c> replace.</summary>
    internal static ImmutableArray<KeyValuePair<string, string>> Overrides(
        IEnumerable<string> set, long? seed, long? rounds)
    {
        var faults = new List<Fault>();
        var overrides = ImmutableArray.CreateBuilder<KeyValuePair<string, string>>();
        foreach (var text in set)
        {
            var equals = text.IndexOf('=', StringComparison.Ordinal);
            if (equals > 0)
                overrides.Add(new(text[..equals].Trim(), text[(equals + 1)..].Trim()));
            else
                faults.Add(new Fault(InputFaults.Usage, $"'--set {text}' is not path=value.",
                    "command line", "Write, for example, --set job.training.l2=0.5."));
        }
        if (seed is not null)
            overrides.Add(new("job.seed", seed.Value.ToString(CultureInfo.InvariantCulture)));
        if (rounds is not null)
            overrides.Add(new("job.training.rounds", rounds.Value.ToString(CultureInfo.InvariantCulture)));
        return faults.Count == 0 ? overrides.ToImmutable() : throw new FaultException(faults);
    }

    // The training reports a missing file, and a key that holds no text.
    private static string ReadAnalysis(SimulationOptions options) =>
        File.Exists(options.JobFile) && JobFile.Open(options.JobFile, options.Overrides).Analysis is [_, ..] name
            ? name
            : JobPlan.Train;

    private static int Describe(SimulationOptions options, Terminal terminal, bool isJson, CancellationToken cancel)
    {
        var patients = SimulatedJob.Describe(options, cancel);
        terminal.Notes(patients.Notes);
        terminal.Warn(patients.Result.Warnings);
        var folder = new ResultFolder(options.OutDirectory ?? Path.Combine("out", patients.Result.Job));
        var report = folder.WritePatients(patients);
        terminal.Answer(isJson, patients.Result.Description!, () =>
        {
            DescriptionText.Print(terminal.Output, patients);
            terminal.Output.WriteLine($"Report: {report}");
        });
        return (int)ExitCode.Done;
    }

    private static async Task<int> AnalyseAsync(
        SimulationOptions options, Terminal terminal, bool isJson, CancellationToken cancel)
    {
        var (result, story, notes) = await SimulatedAnalysis.RunAsync(options, cancel);
        var folder = new ResultFolder(options.OutDirectory ?? Path.Combine("out", result.Job));
        var report = folder.WritePaper(new PaperView(result, story));
        terminal.Answer(isJson, JsonSerializer.SerializeToNode(result, ResultJson.Indented)!, () =>
        {
            PaperText.Print(terminal.Output, result);
            terminal.Output.WriteLine($"Report: {report}");
        });
        terminal.Notes(notes);
        terminal.Warn(result.Warnings);
        return (int)ExitCode.Done;
    }

    /// <summary>The content of summary.json, followed by facts about this call.</summary>
    private static string Document(RunOutcome outcome)
    {
        var document = JsonSerializer.SerializeToNode(outcome.Summary, ResultJson.Indented)!.AsObject();
        document["out"] = outcome.OutDirectory;
        document["alreadyFinished"] = outcome.AlreadyFinished;
        document["resumedAfterRound"] = outcome.ResumedAfterRound;
        document["warning"] = outcome.Warning?.ToString();
        return document.ToJsonString(ResultJson.Indented);
    }
}
