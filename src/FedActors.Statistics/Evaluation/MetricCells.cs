using FedActors.Core.Results;

namespace FedActors.Statistics.Evaluation;

/// <summary>The cells of <see cref="Metrics"/>. An interval has those of its metric.</summary>
/// <param name="Whole">Of each metric that has none of its own.</param>
public sealed record MetricCells(Cells Whole)
{
    /// <summary>For metrics with noise.</summary>
    public static MetricCells None { get; } = new(Cells.None);

    public Cells Sensitivity { get; init; } = Whole;

    public Cells Specificity { get; init; } = Whole;

    public Cells Accuracy { get; init; } = Whole;

    /// <summary>Of the rows with the outcome, as a count or as a share.</summary>
    public Cells Events { get; init; } = Whole;

    /// <param name="key">Of a metric in JSON.</param>
    internal Cells Find(string key) => key.Replace("Interval", "", StringComparison.Ordinal) switch
    {
        // Rule 1 lets no small group test a model.
        "n" or "hospitals" => Cells.None,
        "sensitivity" or "missed" => Sensitivity,
        "specificity" or "falseAlarms" => Specificity,
        "accuracy" => Accuracy,
        "events" or "observedRisk" => Events,
        _ => Whole,
    };
}
