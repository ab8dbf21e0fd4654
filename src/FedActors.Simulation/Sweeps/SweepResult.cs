using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Reports.Comparisons;
using FedActors.Statistics.Evaluation.Measures;
using MathNet.Numerics.Distributions;

namespace FedActors.Simulation.Sweeps;

/// <summary>One row for each setting of a sweep, with means and 95% intervals over its runs.</summary>
public sealed record SweepResult(Sweep Sweep, ImmutableArray<SweepRow> Rows)
{
    /// <summary>The exit code of the first failed setting, or success.</summary>
    public ExitCode ExitCode => Rows.FirstOrDefault(row => row.Failure is not null)?.Failure!.ExitCode ?? ExitCode.Done;

    /// <summary>The metrics that any run has.</summary>
    public List<Metric> ListMetrics() =>
        [.. Rows.SelectMany(row => row.Runs).SelectMany(run => ComparisonColumns.ListMetrics(run.Federated))
            .Distinct()];

    /// <summary>Returns the mean over the runs with its Student's t interval, clipped to the metric's range.</summary>
    /// <remarks>The runs of a cross-validation share patients. Source of the correction: Nadeau, Bengio, Machine
    /// Learning 2003;52:239.</remarks>
    public MeanMetric Average(Metric metric, SweptModel model)
    {
        double[] values = [.. model.Runs.Select(run => run.GetValue(metric)).Where(double.IsFinite)];
        var isPartial = values.Length > 0 && values.Length < model.Runs.Length;
        if (values.Distinct().Count() < 2)
            return new MeanMetric(values.FirstOrDefault(double.NaN), Interval: null, values.Length, isPartial);
        var mean = values.Average();
        var variance = values.Sum(value => (value - mean) * (value - mean)) / (values.Length - 1.0);
        var overlapCorrection = Sweep.Folds > 1 ? 1.0 / (Sweep.Folds - 1) : 0;
        var standardError = Math.Sqrt(variance * (1.0 / values.Length + overlapCorrection));
        var halfWidth = StudentT.InvCDF(0, 1, values.Length - 1, 0.975) * standardError;
        var interval = (Math.Max(metric.Minimum, mean - halfWidth), Math.Min(metric.Maximum, mean + halfWidth));
        return new MeanMetric(mean, interval, values.Length, isPartial);
    }

    /// <summary>What a reader of the table must know.</summary>
    public IEnumerable<string> ListRemarks()
    {
        yield return "Each number is the mean over the runs, on held-out patients. If the runs differ, its 95% "
            + "interval follows."
            + (Sweep.Folds > 1 ? "" : " Without --folds, it shows only how much the seed matters.");
        if (Rows.SelectMany(row => row.Runs).Any(run => run.Unseen is not null))
            yield return $"'{SweepRow.Unseen}' is the federated model at a hospital that took no part: the mean over "
                + "the hospitals. Each run's report lists the hospitals individually.";
        // The first runs of all settings have the same seed and part, so they should test the same patients.
        var heldOutCounts = Rows.Where(row => row.Failure is null).Select(row => row.Runs[0].Patients.HeldOut);
        var sweepsData = Sweep.Keys.Any(key => key.Path.StartsWith("job.data", StringComparison.Ordinal));
        if (sweepsData && heldOutCounts.Distinct().Count() > 1)
            yield return "The settings are evaluated on different patients. If the queries return the same patients, "
                + "add a column named patient to each query.";
        var metrics = ListMetrics();
        if (Rows.SelectMany(row => row.ListModels())
            .Any(model => metrics.Exists(item => Average(item, model).IsPartial)))
            yield return "'from N': only N runs have this metric. In the others, all test patients may have the "
                + "same outcome. Use fewer folds.";
    }
}

/// <summary>The runs of one setting.</summary>
/// <param name="Runs">Empty if a run failed.</param>
public sealed record SweepRow(string Setting, ImmutableArray<RunSummary> Runs, FaultException? Failure)
{
    /// <summary>The name of the federated model at hospitals that took no part.</summary>
    public const string Unseen = "unseen";

    /// <summary>The number of the fault, such as FA-4004; null if all runs succeeded.</summary>
    public string? Failed => Failure?.Faults[0].Code;

    /// <summary>The kinds of model that at least one run has.</summary>
    public IEnumerable<SweptModel> ListModels()
    {
        SweptModel[] models =
        [
            Collect("federated", run => run.Federated),
            Collect("pooled", run => run.Pooled),
            Collect("alone", run => run.Alone.Mean),
            new(Unseen, [.. Runs.Select(run => run.Unseen?.Average(hospital => hospital.Federated)).OfType<Metrics>()]),
        ];
        return models.Where(model => !model.Runs.IsEmpty);
    }

    private SweptModel Collect(string name, Func<RunSummary, ComparedMetrics> model) =>
        new(name, [.. Runs.Select(model).Where(metrics => metrics.Failed is null)]);
}

/// <summary>The metrics of one kind of model, in the runs that have it.</summary>
public sealed record SweptModel(string Name, ImmutableArray<Metrics> Runs);

/// <param name="Interval">Null if the runs do not differ.</param>
/// <param name="Runs">The runs that have the metric.</param>
/// <param name="IsPartial">Whether other runs lack it.</param>
public sealed record MeanMetric(double Mean, (double Low, double High)? Interval, int Runs, bool IsPartial);
