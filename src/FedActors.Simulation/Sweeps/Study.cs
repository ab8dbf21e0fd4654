using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using FedActors.Analyses.Evaluation;
using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Reports;
using FedActors.Reports.Comparisons;
using FedActors.Simulation;
using MathNet.Numerics.Distributions;
using Spectre.Console;

namespace FedActors.Simulation.Sweeps;

/// <summary>
/// Runs a job several times: over the parts of a cross-validation, over seeds, and over settings. Prints one row for
/// each setting, with means and 95 % intervals over the runs.
/// </summary>
/// <param name="Folds">Parts of the cross-validation; 1 for none.</param>
/// <param name="Repeats">Seeds for each setting.</param>
/// <param name="Sweeps">Keys with their values. All combinations are run.</param>
internal sealed record Study(int Folds, int Repeats, ImmutableArray<(string Key, ImmutableArray<string> Values)> Sweeps)
{
    /// <param name="Runs">Empty if a run failed.</param>
    private sealed record Row(string Setting, List<RunSummary> Runs, FaultException? Failure = null)
    {
        /// <summary>The metrics of each model in the runs that have this model.</summary>
        public IEnumerable<(string Name, List<Metrics> Runs)> Models => new[]
        {
            ("federated", Made(run => run.Federated)), ("pooled", Made(run => run.Pooled)),
            ("alone", Made(run => run.Alone.Mean)),
        }.Where(model => model.Item2.Count > 0);

        /// <summary>The number of the fault, such as FA-4004; null if all runs succeeded.</summary>
        public string? Failed => Failure is null ? null : Failure.Faults[0].Number.Code();

        private List<Metrics> Made(Func<RunSummary, ComparedMetrics> model) =>
            [.. Runs.Select(model).Where(metrics => metrics.Failed is null)];
    }

    public bool IsSingleRun => Folds == 1 && Repeats == 1 && Sweeps.IsEmpty;

    /// <exception cref="FaultException">A number or a sweep cannot be used.</exception>
    public static Study Of(int? folds, int? repeats, string[] sweeps)
    {
        var faults = new List<Fault>();
        if (folds is < 2 or > 100 || repeats is < 1 or > 1000)
            faults.Add(new Fault(InputFaults.Usage, "--folds needs 2 to 100 parts, and --repeat needs 1 to 1000 seeds.",
                "command line", "Write, for example, --folds 5 --repeat 3."));
        var keys = ImmutableArray.CreateBuilder<(string, ImmutableArray<string>)>();
        foreach (var text in sweeps)
        {
            var equals = text.IndexOf('=', StringComparison.Ordinal);
            var values = equals > 0 ? Split(text[(equals + 1)..]) : [];
            if (values.Count == 0 || values.Contains(""))
                faults.Add(new Fault(InputFaults.Usage, $"'--sweep {text}' is not path=a,b,c.", "command line",
                    "Write, for example, --sweep job.training.l2=0.1,1,10."));
            else if (keys.Any(key => key.Item1 == text[..equals].Trim()))
                faults.Add(new Fault(InputFaults.Usage, $"Two sweeps set {text[..equals]}.", "command line",
                    "Give all its values in one --sweep."));
            else
                keys.Add((text[..equals].Trim(), [.. values]));
        }
        return faults.Count == 0
            ? new Study(folds ?? 1, repeats ?? 1, keys.ToImmutable())
            : throw new FaultException(faults);
    }

    // A comma inside brackets or quotes belongs to the value: [8],[16,8] are two values.
    private static List<string> Split(string text)
    {
        var (values, start, depth, isQuoted) = (new List<string>(), 0, 0, false);
        for (var i = 0; i < text.Length; i++)
        {
            isQuoted ^= text[i] == '"' && (i == 0 || text[i - 1] != '\\');
            depth += isQuoted ? 0 : text[i] is '[' or '{' ? 1 : text[i] is ']' or '}' ? -1 : 0;
            if (text[i] != ',' || isQuoted || depth > 0)
                continue;
            values.Add(text[start..i].Trim());
            start = i + 1;
        }
        return [.. values, text[start..].Trim()];
    }

    /// <summary>Runs everything, one run after the other. A setting that fails gets a row that says so.</summary>
    /// <returns>The exit code of the first setting that failed.</returns>
    /// <param name="options">The job. Each run has a folder of its own below the job's folder.</param>
    /// <exception cref="FaultException">A setting cannot be read, or all settings fail.</exception>
    public async Task<ExitCode> RunAsync(
        SimulationOptions options, Func<SimulationOptions, Task<RunOutcome>> simulate, Terminal terminal, bool isJson)
    {
        // Read all settings first, so that a wrong value stops the study before its first run.
        var settings = Settings().Select(setting => (Keys: setting,
            Plan: JobFile.Open(options.JobFile, [.. options.Overrides, .. setting]).ReadOrThrow())).ToList();
        var top = options.OutDirectory ?? Path.Combine("out", $"{settings[0].Plan.Name}.study");
        var (rows, runsOfEach) = (new List<Row>(), Repeats * Folds);
        foreach (var (keys, plan) in settings)
        {
            var name = string.Join(", ", keys.Select(pair => $"{pair.Key}={pair.Value}"));
            var row = new Row(name.Length > 0 ? name : "the job as it is", []);
            try
            {
                foreach (var run in RunsOf(options with { OutDirectory = top }, keys, plan.Seed))
                {
                    terminal.ProgressText.WriteLine(
                        $"Run {rows.Count * runsOfEach + row.Runs.Count + 1} of {settings.Count * runsOfEach}: "
                            + run.OutDirectory);
                    var outcome = await simulate(run);
                    row.Runs.Add(outcome.Summary);
                }
            }
            catch (FaultException e) when (settings.Count > 1)
            {
                terminal.ProgressText.WriteLine(e.Message);
                row = row with { Runs = [], Failure = e };
            }
            rows.Add(row);
        }
        if (rows.TrueForAll(row => row.Failure is not null))
            throw rows[0].Failure!;
        terminal.Answer(isJson, Document(rows), () => Print(terminal.Output, rows));
        return rows.Find(row => row.Failure is not null)?.Failure!.ExitCode ?? ExitCode.Done;
    }

    private IEnumerable<SimulationOptions> RunsOf(
        SimulationOptions options, ImmutableArray<KeyValuePair<string, string>> setting, long firstSeed) =>
        from repeat in Enumerable.Range(0, Repeats)
        let seed = (firstSeed + repeat).ToString(CultureInfo.InvariantCulture)
        from fold in Enumerable.Range(0, Folds)
        let folder = $"{FolderOf(setting)}seed{seed}{(Folds > 1 ? $"-part{fold + 1}of{Folds}" : "")}"
        select options with
        {
            OutDirectory = Path.Combine(options.OutDirectory!, folder),
            Overrides = [.. options.Overrides, .. setting, new("job.seed", seed)],
            Fold = Folds > 1 ? (Folds, fold) : null,
            IsRepeated = Repeats > 1,
        };

    private IEnumerable<ImmutableArray<KeyValuePair<string, string>>> Settings() => Sweeps.Aggregate(
        (IEnumerable<ImmutableArray<KeyValuePair<string, string>>>)[[]],
        (before, sweep) => before.SelectMany(one => sweep.Values.Select(value =>
            one.Add(KeyValuePair.Create(sweep.Key, value)))));

    // If the name cannot spell the values, a hash tells them apart.
    private static string FolderOf(ImmutableArray<KeyValuePair<string, string>> setting)
    {
        var text = string.Concat(setting.Select(pair => $"{pair.Key.Split('.')[^1]}={pair.Value}-"));
        var safe = string.Concat(text.Where(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '=').Take(80));
        return safe == text ? text : $"{safe}{$"{Digest.Of(Encoding.UTF8.GetBytes(text))}"[..8]}-";
    }

    private void Print(IAnsiConsole console, List<Row> rows)
    {
        var metrics = rows.SelectMany(row => row.Runs)
            .SelectMany(run => ComparisonColumns.MetricsOf(run.Federated)).Distinct().ToList();
        var table = new Table().Border(TableBorder.Simple).AddColumns("Setting", "Model", "Runs");
        foreach (var metric in metrics)
            table.AddColumn(new TableColumn(MetricInfo.Of(metric).Name).RightAligned());
        foreach (var row in rows)
        {
            if (row.Failed is { } fault)
                table.AddRow(new Text(row.Setting), new Text($"failed: {fault}"));
            foreach (var (k, (model, runs)) in row.Models.Index())
                table.AddRow(((string[])[k == 0 ? row.Setting : "", model, $"{runs.Count}",
                    .. metrics.Select(metric => TextOf(metric, runs))]).Select(text => new Text(text)));
        }
        console.Write(table);
        console.WriteLine("Each number is the mean over the runs, on held-out patients. If the runs differ, its 95 % "
            + "interval follows." + (Folds > 1 ? "" : " Without --folds, it shows only how much the seed matters."));
        // The first runs of all settings have the same seed and part, so they should test the same patients.
        if (rows.Where(row => row.Failure is null).Select(row => row.Runs[0].Patients.HeldOut).Distinct().Count() > 1
            && Sweeps.Any(sweep => sweep.Key.StartsWith("job.data", StringComparison.Ordinal)))
            console.WriteLine("The settings are tested on different patients. If the queries return the same patients, "
                + "add a column named patient to each query.");
        if (rows.SelectMany(row => row.Models).Any(model => metrics.Exists(metric => IsPartial(metric, model.Runs))))
            console.WriteLine("'from N': only N runs have this metric. In the others, all test patients may have the "
                + "same outcome. Use fewer folds.");
    }

    private string TextOf(Metric metric, List<Metrics> runs)
    {
        var (mean, interval) = IntervalOf(metric, runs);
        return ResultText.Of(metric, mean)
            + (interval is var (low, high) ? $" ({ResultText.Of(metric, low)} to {ResultText.Of(metric, high)})" : "")
            + (IsPartial(metric, runs) ? $" from {ValuesOf(metric, runs).Length}" : "");
    }

    private JsonArray Document(List<Row> rows) => new([.. rows.Select(row =>
    {
        var document = new JsonObject { ["setting"] = row.Setting, ["runs"] = row.Runs.Count };
        if (row.Failed is { } fault)
            document["failed"] = fault;
        foreach (var (model, runs) in row.Models)
        {
            var figures = document[model] = new JsonObject();
            foreach (var metric in ComparisonColumns.MetricsOf(row.Runs[0].Federated))
            {
                var (mean, interval) = IntervalOf(metric, runs);
                figures[metric.Name] = new JsonObject
                {
                    ["mean"] = mean,
                    ["interval"] = interval is var (low, high) ? new JsonArray(low, high) : null,
                    ["runs"] = ValuesOf(metric, runs).Length,
                };
            }
        }
        return document;
    })]);

    private static double[] ValuesOf(Metric metric, List<Metrics> runs) =>
        [.. runs.Select(run => run.Of(metric)).Where(double.IsFinite)];

    private static bool IsPartial(Metric metric, List<Metrics> runs) =>
        ValuesOf(metric, runs).Length is > 0 and var known && known < runs.Count;

    // Student's interval for a mean, within the range of the metric. The runs of a cross-validation share patients.
    // Source of the correction: Nadeau, Bengio, Machine Learning 2003;52:239.
    private (double Mean, (double Low, double High)?) IntervalOf(Metric metric, List<Metrics> runs)
    {
        var values = ValuesOf(metric, runs);
        if (values.Distinct().Count() < 2)
            return (values.Length == 0 ? double.NaN : values[0], null);
        var mean = values.Average();
        var variance = values.Sum(value => (value - mean) * (value - mean)) / (values.Length - 1.0);
        var error = Math.Sqrt(variance * (1.0 / values.Length + (Folds > 1 ? 1.0 / (Folds - 1) : 0)));
        var half = StudentT.InvCDF(0, 1, values.Length - 1, 0.975) * error;
        return (mean, (Math.Max(metric.Minimum, mean - half), Math.Min(metric.Maximum, mean + half)));
    }
}
