using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands.Researchers;
using FedActors.Cli.Output;
using FedActors.Client.JobFiles;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Simulation.Sweeps;
using FedActors.Statistics.Evaluation.Measures;
using Spectre.Console;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Simulations;

/// <summary><c>fedactors simulate</c>.</summary>
internal static class SimulateCommand
{
    public static Command Create(Terminal terminal, Simulate simulate, Option<bool> json)
    {
        var job = new Argument<string>("JOB.conf")
        {
            Description = "The job's HOCON file, or a study file. For a study, each planned job gets its own folder.",
        };
        var study = Optional<string?>("--study", "STUDY.conf", "Gives the job this study's variables and populations.");
        var data = DataFolder();
        var output = Optional<string?>("--out", "DIR", "The folder for results. Default: out/<job name>.");
        var seed = Optional<long?>("--seed", "N", "Random seed for hospital selection, batches and initial weights.");
        var rounds = Optional<long?>("--rounds", "N", "Number of training rounds.");
        var set = SetKey();
        var fresh = Switch("--fresh", "Start over: replace an earlier run, and start new privacy ledgers.");
        var force = Force();
        var noComparison = Switch("--no-comparison",
            "Train only the federated model, without the single-hospital and pooled models.");
        var folds = Optional<int?>("--folds", "K",
            "Cross-validation: splits each hospital's patients into K folds, each of which is the test set once.");
        var repeat = Optional<int?>("--repeat", "N",
            "Repeats the job with N seeds, each of which also draws a different test set.");
        var sweep = Optional<string[]>("--sweep", "path=a,b,c",
            "Runs the job once for each value of a key, and prints one table. The option may be repeated.");
        var leaveOneOut = Switch(UnseenHospitals.Option,
            "Also trains without each hospital in turn, and evaluates that model on all patients of that hospital.");
        var command = new CommandWithExample(
            "simulate",
            "Runs a job on simulated hospitals. For a training job, it also compares the federated model with each "
                + "single-hospital model and with a model trained on the pooled data.",
            "fedactors simulate samples/cancer-prognosis/job.conf --set job.privacy.epsilon=1")
        {
            job, study, data, output, seed, rounds, set, fresh, force, noComparison, folds, repeat, sweep, leaveOneOut,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var sweeps = parsed.GetValue(sweep) ?? [];
            var values =
                ParseOverrides(parsed.GetValue(set) ?? [], parsed.GetValue(seed), parsed.GetValue(rounds), sweeps);
            if (parsed.GetValue(study) is { } plan)
                values = new SimulatedShares(plan).ListOverrides(parsed.GetValue(job)!).AddRange(values);
            var options = new SimulationOptions(
                parsed.GetValue(job)!, parsed.GetValue(data), parsed.GetValue(output), values, parsed.GetValue(fresh))
            {
                Force = parsed.GetValue(force),
                Compares = !parsed.GetValue(noComparison),
                LeavesHospitalsOut = parsed.GetValue(leaveOneOut),
                Study = parsed.GetValue(study) is { } studyFile ? StudyFile.ReadWithoutJobs(studyFile) : null,
            };
            var runs = Sweep.Parse(parsed.GetValue(folds), parsed.GetValue(repeat), sweeps);
            return await SimulateAsync(options, runs, terminal, parsed.GetValue(json), (jobFile, run) =>
                RoundProgress.WatchAsync(terminal, observer => simulate(jobFile, run, observer, cancellationToken)));
        });
        return command;
    }

    private static async Task<int> SimulateAsync(
        SimulationOptions options, Sweep runs, Terminal terminal, bool isJson,
        Func<JobFile, SimulationOptions, Task<RunOutcome>> runAsync)
    {
        if (StudyFile.ListJobFiles(options.JobFile) is not null)
        {
            if (!runs.IsSingleRun || options.Study is not null || options.LeavesHospitalsOut)
                throw new FaultException(new Fault(InputFaults.Usage, "These options are for a single job.",
                    "command line", $"Remove --folds, --repeat, --sweep, --study and {UnseenHospitals.Option}."));
            var outcomes = await StudySimulation.RunAsync(options, runAsync, terminal.ToProgress());
            return StudyCommands.PrintOutcomes(outcomes, terminal, isJson);
        }
        if (!runs.IsSingleRun)
        {
            var result = await runs.RunAsync(options, RunAndWarnAsync, terminal.ProgressText.WriteLine);
            terminal.WriteResult(isJson, SweepText.ToJson(result), () => SweepText.Print(terminal.Output, result));
            return (int)result.ExitCode;
        }
        PrintOutcome(await runAsync(options.OpenFile(), options), terminal, isJson);
        return (int)ExitCode.Done;

        async Task<RunOutcome> RunAndWarnAsync(SimulationOptions run)
        {
            var outcome = await runAsync(run.OpenFile(), run);
            terminal.Warn(outcome.Result.Warnings);
            return outcome;
        }
    }

    /// <summary>The job file's keys that <c>--set</c>, <c>--seed</c> and <c>--rounds</c> replace.</summary>
    /// <param name="sweeps">The values of <c>--sweep</c>.</param>
    /// <exception cref="FaultException">Two different options set the same key, so one would be ignored.</exception>
    internal static ImmutableArray<KeyValuePair<string, string>> ParseOverrides(
        IEnumerable<string> set, long? seed = null, long? rounds = null, string[]? sweeps = null)
    {
        var faults = new List<Fault>();
        var overrides = ImmutableArray.CreateBuilder<KeyValuePair<string, string>>();
        foreach (var text in set)
        {
            var separatorIndex = text.IndexOf('=', StringComparison.Ordinal);
            if (separatorIndex > 0)
                overrides.Add(new(text[..separatorIndex].Trim(), text[(separatorIndex + 1)..].Trim()));
            else
                faults.Add(new Fault(InputFaults.Usage, $"'--set {text}' does not have the form path=value.",
                    "command line", "Write, for example, --set job.training.l2=0.5."));
        }
        if (seed is not null)
            Add("job.seed", seed.Value);
        if (rounds is not null)
            Add("job.training.rounds", rounds.Value);
        foreach (var sweep in sweeps ?? [])
            RefuseIfSet(sweep.Split('=')[0].Trim());
        return faults.Count == 0 ? overrides.ToImmutable() : throw new FaultException(faults);

        void Add(string key, long value)
        {
            RefuseIfSet(key);
            overrides.Add(new(key, value.ToString(CultureInfo.InvariantCulture)));
        }

        void RefuseIfSet(string key)
        {
            if (overrides.Any(pair => pair.Key == key))
                faults.Add(new Fault(InputFaults.Usage, $"Two options set {key}.", "command line", "Remove one."));
        }
    }

    private static void PrintOutcome(RunOutcome outcome, Terminal terminal, bool isJson)
    {
        terminal.WriteResult(isJson, ToDocument(outcome), () => Print(terminal.Output, outcome));
        if (outcome.DefaultAccess is { } access)
            terminal.WriteNotes([access]);
        terminal.WriteNotes(outcome.Notes);
        terminal.Warn(outcome.Result.Warnings);
    }

    private static void Print(IAnsiConsole console, RunOutcome outcome)
    {
        if (outcome.Comparison is { } comparison)
            ComparisonText.Print(console, comparison);
        else
            ResultTablePrinter.Print(console, outcome.Result);
        if (File.Exists(outcome.PatientDataPage))
            console.WriteLine($"Patient data, not for sharing: {outcome.PatientDataPage}");
        console.WriteLine($"Report: {outcome.Report}");
    }

    // For a training, the content of summary.json, followed by facts about this call.
    private static JsonNode ToDocument(RunOutcome outcome)
    {
        if (outcome.Comparison is not { } run)
            return outcome.Result.Description ?? JsonSerializer.SerializeToNode(outcome.Result, MetricsJson.Indented)!;
        var document = JsonSerializer.SerializeToNode(run.Summary, MetricsJson.Indented)!;
        document["out"] = outcome.OutDirectory;
        document["alreadyFinished"] = run.AlreadyFinished;
        document["resumedAfterRound"] = run.ResumedAfterRound;
        document["warning"] = run.Warning?.ToString();
        return document;
    }
}
