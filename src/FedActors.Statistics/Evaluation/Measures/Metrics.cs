using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Core.Results;
using FedActors.Statistics.Inference;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>The performance of a model on cases with known outcomes. A metric is null if it does not apply to this kind
/// of model, and NaN if it is undefined for these cases, as the AUROC is if all labels are equal. In a federated
/// evaluation, all values come from the total of a secure sum, never from a single hospital.</summary>
public record Metrics
{
    /// <summary>The probability that a case with label 1 scores above a case with label 0, ties half. Hospitals count
    /// scores in bins, so theirs is off by at most <see cref="AurocError"/>.</summary>
    public double? Auroc { get; init; }

    /// <summary>The mean over the classes of the AUROC of that class against the others. Leaves out a class that no
    /// case or every case has.</summary>
    public double? MacroAuroc { get; init; }

    /// <summary>The AUROC or macro AUROC of the patients' mean predictions. Null unless some patient has several rows,
    /// and each patient has one outcome.</summary>
    public double? PatientAuroc { get; init; }

    public double? AurocError { get; init; }

    /// <summary>The proportion of correct predictions, by the threshold of the evaluation or by the most probable
    /// class.</summary>
    public double? Accuracy { get; init; }

    /// <summary>The mean of -log of the probability given to the truth, in nats.</summary>
    public double? LogLoss { get; init; }

    /// <summary>The true positive rate.</summary>
    public double? Sensitivity { get; init; }

    /// <summary>The true negative rate.</summary>
    public double? Specificity { get; init; }

    /// <summary>The root of the mean squared error, in the units of the column.</summary>
    public double? Rmse { get; init; }

    /// <summary>1 - squared errors / squared distances from the mean.</summary>
    public double? RSquared { get; init; }

    /// <summary>The share of the comparable pairs in which the case with the earlier event has the higher hazard, ties
    /// half. Hospitals compare pairs of their own cases only.</summary>
    public double? CIndex { get; init; }

    /// <summary>Minus the log partial likelihood stratified by hospital, per case, in nats.</summary>
    public double? PartialLogLoss { get; init; }

    /// <summary>How many hospitals counted together; null if the cases were in one place.</summary>
    public int? Hospitals { get; init; }

    /// <summary>The number of cases; NaN if it is hidden.</summary>
    public double N { get; init; }

    /// <summary>The number of false negatives. A mean over models can be fractional.</summary>
    public double? Missed { get; init; }

    /// <summary>The number of false positives. A mean over models can be fractional.</summary>
    public double? FalseAlarms { get; init; }

    /// <summary>Cases with an event.</summary>
    public double? Events { get; init; }

    /// <summary>The custom metrics that the job declares and that have a value. A custom metric hides a built-in metric
    /// of the same name.</summary>
    [JsonPropertyOrder(5)]
    public ImmutableArray<CustomMetric> Own { get; init; } = [];

    /// <summary>The figures for each class of a network's mask; null for any other model.</summary>
    [JsonPropertyOrder(6)]
    public IReadOnlyList<ClassMetrics>? ByClass { get; init; }

    /// <summary>What the model predicts. Follows from the values that it has.</summary>
    [JsonIgnore]
    public OutcomeKind Outcome => this switch
    {
        { CIndex: not null } => OutcomeKind.Survival,
        { Rmse: not null } => OutcomeKind.Real,
        { MacroAuroc: not null } => OutcomeKind.Class,
        { Auroc: null, Own.IsEmpty: false } => OutcomeKind.Nothing,
        { HasOnlyAccuracy: true } => OutcomeKind.Class,
        _ => OutcomeKind.Binary,
    };

    /// <summary>The first declared metric, or else the first metric of the model's outcome.</summary>
    [JsonIgnore]
    public double? Main =>
        Own is [var first, ..] ? first.Mean : PatientAuroc ?? MacroAuroc ?? Rmse ?? CIndex ?? Auroc ?? Accuracy;

    // With differential privacy, a rare class can be too small for an AUROC.
    private bool HasOnlyAccuracy => this is { Accuracy: not null, Auroc: null, MacroAuroc: null, LogLoss: null };

    // A file has each declared metric under its name too, like the others. Only Own is read again.
    [JsonInclude]
    [JsonExtensionData]
    internal Dictionary<string, object?> OwnByName
    {
        get
        {
            var keys = new Dictionary<string, object?>();
            foreach (var custom in Own)
            {
                keys[custom.Metric.Name] = custom.Mean;
                if (custom.FindInterval() is { } interval)
                    keys[$"{custom.Metric.Name}Interval"] = interval;
            }
            return keys;
        }
        init { }
    }

    /// <summary>These values without those that a derived record adds.</summary>
    public Metrics ToPlain() => new(this);

    /// <summary>These metrics with the counts that a job may publish.</summary>
    public Metrics RoundCounts(SmallCounts smallCounts) => this with
    {
        N = smallCounts.Round(N),
        Events = Events is { } events ? smallCounts.Round(events).Value : null,
        Own = [.. Own.Select(custom => custom.RoundCount(smallCounts))],
        ByClass = ByClass?.Select(item => new ClassMetrics(
            item.Class, item.Dice.RoundCount(smallCounts), item.FalseFindings.RoundCount(smallCounts))).ToList(),
    };

    /// <summary>The classes of a mask that its mean Dice leaves out, because too few patients have them.</summary>
    public IReadOnlyList<string> ListClassesWithoutDice() =>
        [.. (ByClass ?? []).Where(item => double.IsNaN(item.Dice.Mean)).Select(item => item.Class)];

    /// <summary>The declared metrics, then those of the model's outcome. The first one is <see cref="Main"/>.</summary>
    public ImmutableArray<Metric> List()
    {
        var builtInMetrics = HasOnlyAccuracy ? [Metric.Accuracy] : Metric.ListFor(Outcome);
        if (PatientAuroc is not null)
            builtInMetrics = builtInMetrics.Insert(0, Metric.PatientAuroc);
        return [.. Own.Select(custom => custom.Metric).Concat(builtInMetrics).DistinctBy(metric => metric.Name)];
    }

    /// <summary>The metrics for one line of progress: the declared ones, the AUROC over patients, and the first one of
    /// the outcome.</summary>
    public ImmutableArray<Metric> ListLeading() => [.. List().Take(Own.Length + (PatientAuroc is null ? 1 : 2))];

    /// <summary>The value of a metric; NaN if there is none.</summary>
    public double GetValue(Metric metric) => FindCustom(metric)?.Mean ?? metric.Name switch
    {
        "auroc" => Auroc,
        "accuracy" => Accuracy,
        "log-loss" => LogLoss,
        "sensitivity" => Sensitivity,
        "specificity" => Specificity,
        "macro-auroc" => MacroAuroc,
        // Among some of the patients, such as one hospital's, each may have a single row.
        "patient-auroc" => PatientAuroc ?? Auroc ?? MacroAuroc,
        "rmse" => Rmse,
        "r-squared" => RSquared,
        "c-index" => CIndex,
        "partial-log-loss" => PartialLogLoss,
        _ => null,
    } ?? double.NaN;

    /// <summary>The 95% interval of a metric; null if there is none.</summary>
    public virtual Interval? FindInterval(Metric metric) => FindCustom(metric)?.FindInterval();

    /// <summary>The key of a metric in JSON documents: <c>logLoss</c>. A declared metric keeps its name.</summary>
    public string GetJsonKey(Metric metric)
    {
        if (FindCustom(metric) is not null)
            return metric.Name;
        var words = metric.Name.Split('-');
        return words[0] + string.Concat(words.Skip(1).Select(word => char.ToUpperInvariant(word[0]) + word[1..]));
    }

    /// <summary>The declared metric of this name; null if there is none.</summary>
    public CustomMetric? FindCustom(Metric metric) => Own.FirstOrDefault(custom => custom.Metric.Name == metric.Name);

    /// <summary>Returns the metrics with those custom metrics that have enough patients; null if there is no metric at
    /// all.</summary>
    /// <param name="metrics">From predictions; null if there are none.</param>
    /// <param name="minimumCount">A class of a mask needs this many patients.</param>
    public static Metrics? WithCustomMetrics(
        Metrics? metrics, ImmutableArray<MetricSums> custom, int minPatients, int minimumCount = 1)
    {
        if (custom is [{ Class: not null }, ..])
            return MaskMetrics.Estimate(custom, minPatients, new SmallCounts(minimumCount));
        ImmutableArray<CustomMetric> means =
            [.. custom.Select(sums => sums.Estimate(minPatients)).OfType<CustomMetric>()];
        if (means.IsEmpty)
            return metrics;
        return (metrics ?? new Metrics { N = custom.Max(sums => sums.Tested) }) with { Own = means };
    }

    /// <summary>The mean of each value of models evaluated on the same cases; NaN if one of them is.</summary>
    /// <exception cref="ArgumentException">No metrics, or different numbers of cases.</exception>
    public static Metrics Mean(IReadOnlyCollection<Metrics> all)
    {
        if (all.Count == 0 || all.Any(item => item.N != all.First().N))
            throw new ArgumentException("A mean needs metrics of the same cases.", nameof(all));
        return new Metrics
        {
            Auroc = all.Average(item => item.Auroc),
            MacroAuroc = all.Average(item => item.MacroAuroc),
            PatientAuroc = all.Average(item => item.PatientAuroc),
            Accuracy = all.Average(item => item.Accuracy),
            LogLoss = all.Average(item => item.LogLoss),
            Sensitivity = all.Average(item => item.Sensitivity),
            Specificity = all.Average(item => item.Specificity),
            Rmse = all.Average(item => item.Rmse),
            RSquared = all.Average(item => item.RSquared),
            CIndex = all.Average(item => item.CIndex),
            PartialLogLoss = all.Average(item => item.PartialLogLoss),
            N = all.First().N,
            Missed = all.Average(item => item.Missed),
            FalseAlarms = all.Average(item => item.FalseAlarms),
            Events = all.Average(item => item.Events),
            Own = [.. all.First().Own.Select(custom => Average(custom, item => item.GetValue(custom.Metric)))],
            ByClass = all.First().ByClass?.Select(AverageClass).ToList(),
        };

        ClassMetrics AverageClass(ClassMetrics first, int index) => new(first.Class,
            Average(first.Dice, item => item.ByClass![index].Dice.Mean),
            Average(first.FalseFindings, item => item.ByClass![index].FalseFindings.Mean));

        CustomMetric Average(CustomMetric first, Func<Metrics, double> getValue) =>
            first with { Mean = all.Average(getValue), Low = double.NaN, High = double.NaN };
    }
}
