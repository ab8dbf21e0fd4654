using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FedActors.Actors.Configuration;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Simulation;
using FedActors.Simulation.Results;
using MathNet.Numerics.Distributions;
using Spectre.Console;

namespace FedActors.Cli;

/// <summary>
/// Runs a job several times: over the parts of a cross-validation, over seeds, and over settings. Prints one row for
/// each setting, with means and 95 % intervals over the runs.
/// </summary>
/// <param name="Folds">Parts of the cross-validation; 1 for none.</param>
/// <param name="Repeats">Seeds for each setting.</param>
/// <param name="Sweeps">Keys with their values. All combinations are run.</param>
internal sealed partial record Study(
    int Folds, int Repeats, ImmutableArray<(string Key, ImmutableArray<string> Values)> Sweeps)
{
    /// <param name="Runs">The federated model of each run. Empty if a run failed.</param>
    private sealed record Row(string Setting, List<Metrics> Runs, FaultException? Failure = null)
    {
        /// <summary>The number of the fault, such as FA-4004; null if all runs succeeded.</summary>
        public string? Failed => Failure is null ? null : $"FA-{(int)Failure.Faults[0].Number}";
    }

    public bool IsSingleRun => Folds == 1 && Repeats == 1 && Sweeps.IsEmpty;

    // A comma inside a list belongs to the value: [8],[16,8] are two values.
    [GeneratedRegex(@",(?![^\[]*\])")]
    private static partial Regex Commas();

    /// <exception cref="FaultException">A number or a sweep cannot be used.</exception>
    public static Study Of(int? folds, int? repeats, string[] sweeps)
    {
        var faults = new List<Fault>();
        if (folds is < 2 or > 100 || repeats is < 1 or > 1000)
            faults.Add(new Fault(FaultNumber.Usage, "--folds needs 2 to 100 parts, and --repeat needs 1 to 1000 seeds.",
                "command line", "Write, for example, --folds 5 --repeat 3."));
        var keys = ImmutableArray.CreateBuilder<(string, ImmutableArray<string>)>();
        foreach (var text in sweeps)
        {
            var equals = text.IndexOf('=', StringComparison.Ordinal);
            var values = equals > 0 ? Array.ConvertAll(Commas().Split(text[(equals + 1)..]), one => one.Trim()) : [];
            if (values.Length == 0 || values.Any(value => value.Length == 0))
                faults.Add(new Fault(FaultNumber.Usage, $"'--sweep {text}' is not path=a,b,c.", "command line",
                    "Write, for example, --sweep job.training.l2=0.1,1,10."));
            else
                keys.Add((text[..equals].Trim(), [.. values]));
        }
        return faults.Count == 0
            ? new Study(folds ?? 1, repeats ?? 1, keys.ToImmutable())
            : throw new FaultException(faults);
    }

    /// <summary>Runs everything, one run after the other. A setting whose training fails gets a row that says
    /// so.</summary>
    /// <param name="options">The job. Each run has a folder of its own below the job's folder.</param>
    /// <exception cref="FaultException">A setting or the data cannot be used, or the training fails with every
    /// setting.</exception>
    public async Task RunAsync(
        SimulationOptions options, Func<SimulationOptions, Task<RunOutcome>> simulate, Terminal terminal, bool isJson)
    {
        // A wrong value in the last setting must not show only after all other runs.
        var settings = Settings().Select(setting => (Keys: setting, Plan: PlanOf(options, setting))).ToList();
        var top = options.OutDirectory ?? Path.Combine("out", $"{settings[0].Plan.Name}.study");
        var (rows, started) = (new List<Row>(), 0);
        foreach (var (keys, plan) in settings)
        {
            var name = string.Join(", ", keys.Select(pair => $"{pair.Key}={pair.Value}"));
            var row = new Row(name.Length > 0 ? name : "the job as it is", []);
            try
            {
                foreach (var run in RunsOf(options with { OutDirectory = top }, keys, plan.Seed))
                {
                    terminal.ProgressText.WriteLine(
                        $"Run {++started} of {settings.Count * Repeats * Folds}: {run.OutDirectory}");
                    row.Runs.Add((await simulate(run)).Summary.Federated);
                }
            }
            catch (FaultException e) when (e.ExitCode == ExitCode.Failed && settings.Count > 1)
            {
                terminal.ProgressText.WriteLine(e.Message);
                row = row with { Runs = [], Failure = e };
            }
            rows.Add(row);
            started = rows.Count * Repeats * Folds;
        }
        if (rows.TrueForAll(row => row.Failure is not null))
            throw rows[0].Failure!;
        if (isJson)
            terminal.OutputText.WriteLine(Document(rows).ToJsonString(ResultJson.Indented));
        else
            Print(terminal.Output, rows);
    }

    private static JobPlan PlanOf(SimulationOptions options, ImmutableArray<KeyValuePair<string, string>> setting)
    {
        var faults = new List<Fault>();
        var plan = JobFile.Open(options.JobFile, [.. options.Overrides, .. setting]).Read(faults);
        return faults.Count == 0 ? plan : throw new FaultException(faults);
    }

    private IEnumerable<SimulationOptions> RunsOf(
        SimulationOptions options, ImmutableArray<KeyValuePair<string, string>> setting, long firstSeed) =>
        from repeat in Enumerable.Range(0, Repeats)
        let seed = (firstSeed + repeat).ToString(CultureInfo.InvariantCulture)
        from fold in Enumerable.Range(0, Folds)
        let folder = string.Concat(setting.Select(pair => $"{pair.Value}-"))
            + $"seed{seed}{(Folds > 1 ? $"-part{fold + 1}" : "")}"
        select options with
        {
            OutDirectory = Path.Combine(options.OutDirectory!, SafeName(folder)),
            Overrides = [.. options.Overrides, .. setting, new("job.seed", seed)],
            Fold = Folds > 1 ? (Folds, fold) : null,
            IsRepeated = Repeats > 1,
        };

    private IEnumerable<ImmutableArray<KeyValuePair<string, string>>> Settings() => Sweeps.Aggregate(
        (IEnumerable<ImmutableArray<KeyValuePair<string, string>>>)[[]],
        (before, sweep) => before.SelectMany(one => sweep.Values.Select(value =>
            one.Add(KeyValuePair.Create(sweep.Key, value)))));

    private static string SafeName(string text) =>
        new([.. text.Select(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' ? c : '_')]);

    private static void Print(IAnsiConsole console, List<Row> rows)
    {
        var metrics = ComparisonColumns.MetricsOf(rows.SelectMany(row => row.Runs).First().Outcome);
        var table = new Table().Border(TableBorder.Simple).AddColumns("Setting", "Runs");
        foreach (var metric in metrics)
            table.AddColumn(new TableColumn(MetricInfo.Of(metric).Name).RightAligned());
        foreach (var row in rows)
            table.AddRow((row.Failed is { } fault
                    ? [$"failed: {fault}"]
                    : metrics.Select(metric => TextOf(metric, row.Runs)).Prepend($"{row.Runs.Count}"))
                .Prepend(row.Setting).Select(text => new Text(text)));
        console.Write(table);
        console.WriteLine("The federated model on held-out patients: the mean over the runs, and its 95 % interval.");
    }

    private static string TextOf(Metric metric, List<Metrics> runs)
    {
        var (mean, interval) = IntervalOf(metric, runs);
        return interval is var (low, high)
            ? $"{FigureText.Of(metric, mean)} ({FigureText.Of(metric, low)} to {FigureText.Of(metric, high)})"
            : FigureText.Of(metric, mean);
    }

    private static JsonArray Document(List<Row> rows) => new([.. rows.Select(row =>
    {
        if (row.Failed is { } fault)
            return new JsonObject { ["setting"] = row.Setting, ["runs"] = 0, ["failed"] = fault };
        var figures = new JsonObject();
        foreach (var metric in ComparisonColumns.MetricsOf(row.Runs[0].Outcome))
        {
            var (mean, interval) = IntervalOf(metric, row.Runs);
            figures[EnumText.Of(metric)] = new JsonObject
            {
                ["mean"] = mean,
                ["interval"] = interval is var (low, high) ? new JsonArray(low, high) : null,
            };
        }
        return new JsonObject { ["setting"] = row.Setting, ["runs"] = row.Runs.Count, ["federated"] = figures };
    })]);

    // Student's interval for a mean, within the range of the metric. Parts of a cross-validation share patients, so the
    // interval is somewhat too narrow there.
    private static (double Mean, (double Low, double High)?) IntervalOf(Metric metric, List<Metrics> runs)
    {
        var values = runs.Select(run => run.Of(metric)).Where(double.IsFinite).ToArray();
        if (values.Distinct().Count() < 2)
            return (values.Length == 0 ? double.NaN : values[0], null);
        var mean = values.Average();
        var error = Math.Sqrt(
            values.Sum(value => (value - mean) * (value - mean)) / (values.Length - 1.0) / values.Length);
        var half = StudentT.InvCDF(0, 1, values.Length - 1, 0.975) * error;
        var lowest = metric == Metric.RSquared ? double.NegativeInfinity : 0;
        return (mean, (Math.Max(lowest, mean - half), Math.Min(MetricInfo.Of(metric).Largest, mean + half)));
    }
}
