using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Comparisons;

/// <summary>The metrics of a model on held-out patients, with intervals of 95%.</summary>
public sealed record ComparedMetrics : EvaluatedMetrics
{
    [JsonConstructor]
    public ComparedMetrics()
    {
    }

    public ComparedMetrics(Metrics metrics) : base(metrics)
    {
    }

    private ComparedMetrics(EvaluatedMetrics withIntervals) : base(withIntervals)
    {
    }

    /// <summary>The hospital whose model or whose patients these are; null for all hospitals together.</summary>
    [JsonPropertyOrder(-2)]
    public string? Hospital { get; init; }

    /// <summary>For a model that one hospital trains alone: its training patients. Otherwise null.</summary>
    [JsonPropertyOrder(-1)]
    public int? TrainedOn { get; init; }

    /// <summary>The largest absolute difference between a weight of the federated and of the pooled model; NaN without
    /// a pooled model of the same scales, null for other models.</summary>
    [JsonPropertyOrder(2)]
    public double? MaxWeightDifference { get; init; }

    /// <summary>Why there are no metrics; null if there are.</summary>
    [JsonPropertyOrder(3)]
    public string? Failed { get; init; }

    /// <summary>The federated model on the held-out patients of each hospital that has some; null for other models.
    /// </summary>
    [JsonPropertyOrder(4)]
    public IReadOnlyList<ComparedMetrics>? ByHospital { get; init; }

    /// <summary>A hospital's local or adapted model on its own held-out patients. Null if it has none, or if the run
    /// adapts no model.</summary>
    [JsonPropertyOrder(5)]
    public ComparedMetrics? OwnPatients { get; init; }

    /// <summary>Evaluates a model; null if there are neither predictions nor values of a declared metric.</summary>
    /// <param name="threshold">For a binary outcome: the probability from which a case counts as positive. NaN for
    /// the mean predicted risk.</param>
    /// <exception cref="FaultException">FA-4004: an answer is not finite.</exception>
    public static ComparedMetrics? Evaluate(Predictions predictions, double threshold)
    {
        var hasCases = predictions.Truth.Rows > 0;
        if (double.IsNaN(threshold))
            threshold = Metric.ChooseThreshold(predictions.Values.ToArray().DefaultIfEmpty().Average());
        var builtInMetrics = hasCases ? new ComparedMetrics(Evaluator.Estimate(predictions, threshold)) : null;
        if (builtInMetrics is { CIndex: not null })
            builtInMetrics = builtInMetrics with { PartialLogLoss = Evaluator.ComputePartialLogLoss(predictions) };
        var all = Metrics.WithCustomMetrics(builtInMetrics, predictions.CustomMetricSums, minPatients: 1);
        if (all is null)
            return null;
        return all as ComparedMetrics ?? new ComparedMetrics(all);
    }

    /// <summary>Creates the placeholder for a model that could not be trained.</summary>
    /// <param name="n">The number of held-out cases.</param>
    public static ComparedMetrics CreateFailed(double n, string reason) => new() { N = n, Failed = reason };
}

/// <summary>The models that hospitals train alone or adapt, and the mean of those that could be made.</summary>
public sealed record AloneSummary(ComparedMetrics Mean, ImmutableArray<ComparedMetrics> ByHospital)
{
    /// <summary>The number of hospitals that have no model, and so are not in the mean.</summary>
    [JsonIgnore]
    public int LeftOut => ByHospital.Count(metrics => metrics.Failed is not null);

    /// <param name="byHospital">At least one, all evaluated on the same cases.</param>
    public static AloneSummary Create(ImmutableArray<ComparedMetrics> byHospital)
    {
        ComparedMetrics[] succeeded = [.. byHospital.Where(metrics => metrics.Failed is null)];
        var mean = succeeded.Length > 0
            ? new ComparedMetrics(Metrics.Mean(succeeded))
            : ComparedMetrics.CreateFailed(byHospital[0].N, "No hospital has a model of its own.");
        return new AloneSummary(mean, byHospital);
    }

    /// <summary>The hospitals from the worst score to the best, after those without a score.</summary>
    public List<ComparedMetrics> Rank()
    {
        if (Mean.Failed is not null)
            return [.. ByHospital];
        var score = ComparisonColumns.ChooseScore(Mean);
        return [.. ByHospital.OrderBy(model => score.IsHigherBetter ? model.GetValue(score) : -model.GetValue(score))];
    }

    /// <summary>Each hospital and their average, or else only the worst, the average and the best.</summary>
    /// <param name="maxHospitals">The most hospitals to list individually.</param>
    public ImmutableArray<AloneRow> ListRows(int maxHospitals)
    {
        var average =
            new AloneRow($"Average of {NumberText.Plural(ByHospital.Length - LeftOut, "hospital")} alone", Mean);
        if (ByHospital.Length <= maxHospitals)
            return [.. Rank().Select(metrics => new AloneRow($"{metrics.Hospital} alone", metrics)), average];
        if (Rank().FindAll(metrics => metrics.Failed is null) is not [var worst, .., var best])
            return [average];
        return
        [
            new($"Worst hospital alone ({worst.Hospital})", worst), average,
            new($"Best hospital alone ({best.Hospital})", best),
        ];
    }
}

/// <summary>A row of the comparison: one hospital alone, or the mean of the hospitals.</summary>
public sealed record AloneRow(string Label, ComparedMetrics Metrics)
{
    public bool IsMean => Metrics.Hospital is null;
}

/// <param name="Round">The round whose model the hospitals evaluated; 0 is the model before training.</param>
public sealed record HospitalsEvaluation(int Round, Metrics Figures);
