using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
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
internal sealed record Study(int Folds, int Repeats, ImmutableArray<(string Key, ImmutableArray<string> Values)> Sweeps)
{
    public bool IsSingleRun => Folds == 1 && Repeats == 1 && Sweeps.IsEmpty;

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
            string[] values = equals > 0 ? text[(equals + 1)..].Split(',', StringSplitOptions.TrimEntries) : [];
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

    /// <summary>Runs everything, one run after the other.</summary>
    /// <param name="options">The job. Each run has a folder of its own below the job's folder.</param>
    public async Task RunAsync(
        SimulationOptions options, long seed, Func<SimulationOptions, Task<RunOutcome>> simulate,
        Terminal terminal, bool isJson)
    {
        var rows = new List<(string Setting, List<Metrics> Runs)>();
        foreach (var setting in Settings())
        {
            var name = string.Join(", ", setting.Select(pair => $"{pair.Key}={pair.Value}"));
            var runs = new List<Metrics>();
            for (var repeat = 0; repeat < Repeats; repeat++)
            {
                for (var fold = 0; fold < Folds; fold++)
                {
                    var folder = string.Join('-', setting.Select(pair => pair.Value).Append($"seed{seed + repeat}")
                        .Concat(Folds > 1 ? [$"part{fold + 1}"] : Array.Empty<string>()));
                    var outcome = await simulate(options with
                    {
                        OutDirectory = Path.Combine(options.OutDirectory ?? Path.Combine(
                            "out", Path.GetFileNameWithoutExtension(options.JobFile) + ".study"), SafeName(folder)),
                        Overrides = [.. options.Overrides, .. setting,
                            new("job.seed", (seed + repeat).ToString(CultureInfo.InvariantCulture))],
                        Fold = Folds > 1 ? (Folds, fold) : null,
                        IsRepeated = Repeats > 1,
                    });
                    runs.Add(outcome.Summary.Federated);
                }
            }
            rows.Add((name.Length > 0 ? name : "the job as it is", runs));
        }
        if (isJson)
            terminal.OutputText.WriteLine(Document(rows).ToJsonString(ResultJson.Indented));
        else
            Print(terminal.Output, rows);
    }

    // All combinations of the values.
    private IEnumerable<ImmutableArray<KeyValuePair<string, string>>> Settings() => Sweeps.Aggregate(
        (IEnumerable<ImmutableArray<KeyValuePair<string, string>>>)[[]],
        (before, sweep) => before.SelectMany(one => sweep.Values.Select(value =>
            one.Add(KeyValuePair.Create(sweep.Key, value)))));

    private static string SafeName(string text) =>
        new([.. text.Select(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' ? c : '_')]);

    private static void Print(IAnsiConsole console, List<(string Setting, List<Metrics> Runs)> rows)
    {
        var metrics = ComparisonColumns.MetricsOf(rows[0].Runs[0].Outcome);
        var table = new Table().Border(TableBorder.Simple).AddColumns("Setting", "Runs");
        foreach (var metric in metrics)
            table.AddColumn(new TableColumn(MetricInfo.Of(metric).Name).RightAligned());
        foreach (var (setting, runs) in rows)
            table.AddRow(metrics.Select(metric => TextOf(metric, runs)).Prepend($"{runs.Count}").Prepend(setting)
                .Select(text => new Text(text)));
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

    private static JsonArray Document(List<(string Setting, List<Metrics> Runs)> rows) => new([.. rows.Select(row =>
    {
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
