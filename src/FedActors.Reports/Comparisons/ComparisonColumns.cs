using System.Collections.Immutable;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Comparisons;

/// <summary>The columns of the table that compares models, in the report.</summary>
public static class ComparisonColumns
{
    /// <summary>
    /// For a binary model, the table counts errors. Doctors ask how many cases were missed, and out of how many.
    /// </summary>
    /// <param name="federated">Decides which metrics there are.</param>
    public static ImmutableArray<(string Name, int? OutOf, Func<Metrics, string> Text)> List(
        Metrics federated, CaseNouns words, HeldOutSummary test)
    {
        var score = ChooseScore(federated);
        if (federated.Missed is null)
        {
            var classColumns = ListClassColumns(federated).Select(CreateColumn);
            return [.. ListMetrics(federated).Union([score]).Select(CreateColumn), .. classColumns];
        }
        return
        [
            .. federated.List().Take(federated.Own.Length + 2).Union([score]).Select(CreateColumn),
            ($"{words.Plural} missed", test.Positives, metrics => ResultText.Count(metrics.Missed)),
            ("False positives", test.N - test.Positives, metrics => ResultText.Count(metrics.FalseAlarms)),
        ];
    }

    /// <summary>The metric that ranks models. It is a proper scoring rule, which also rewards calibration, unless the
    /// model has only a metric of its own, such as Dice.</summary>
    public static Metric ChooseScore(Metrics figures) => figures switch
    {
        { LogLoss: not null } => Metric.LogLoss,
        { Rmse: not null } => Metric.Rmse,
        { PartialLogLoss: not null } => Metric.PartialLogLoss,
        _ => figures.List()[0],
    };

    /// <summary>The metrics of a model on held-out cases, the main one first. The partial log loss is left out, because
    /// it is only useful for ranking models.</summary>
    public static ImmutableArray<Metric> ListMetrics(Metrics figures) => figures.List().Remove(Metric.PartialLogLoss);

    /// <summary>The Dice of each class of a mask, and then the false findings. None for any other model.</summary>
    public static IEnumerable<ClassColumn> ListClassColumns(Metrics federated)
    {
        var classes = federated.ByClass ?? [];
        if (classes.Count == 1)
            return [new("False findings", "false-findings", 0, IsDice: false)];
        var dice = classes.Select((item, k) =>
            new ClassColumn($"Dice {item.Class}", $"dice.{item.Class}", k, IsDice: true));
        var falseFindings = classes.Select((item, k) =>
            new ClassColumn($"False findings {item.Class}", $"false-findings.{item.Class}", k, IsDice: false));
        return dice.Concat(falseFindings);
    }

    private static (string Name, int? OutOf, Func<Metrics, string> Text) CreateColumn(ClassColumn column) =>
        (column.Name, null, column.Format);

    private static (string Name, int? OutOf, Func<Metrics, string> Text) CreateColumn(Metric metric) =>
        (MetricInfo.Of(metric).Name, null, metrics => ResultText.FormatMetric(metric, metrics.GetValue(metric)));
}

/// <summary>One figure of one class of a mask, in a table that compares models or hospitals.</summary>
/// <param name="Key">The column's name in Python and R.</param>
/// <param name="Index">In <see cref="Metrics.ByClass"/>.</param>
/// <param name="IsDice">False for the share with a false finding.</param>
public sealed record ClassColumn(string Name, string Key, int Index, bool IsDice)
{
    /// <summary>NaN if the model has no such figure.</summary>
    public double Read(Metrics metrics)
    {
        if (metrics.ByClass is not { } classes)
            return double.NaN;
        return IsDice ? classes[Index].Dice.Mean : classes[Index].FalseFindings.Mean;
    }

    public string Format(Metrics metrics) =>
        IsDice ? ResultText.ThreeDecimals(Read(metrics)) : ResultText.Percent(Read(metrics));
}
