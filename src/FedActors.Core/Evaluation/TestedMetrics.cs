using System.Text.Json.Serialization;

namespace FedActors.Core.Evaluation;

/// <summary>The metrics of a model, with intervals of 95 %.</summary>
public record TestedMetrics : Metrics
{
    [JsonConstructor]
    public TestedMetrics()
    {
    }

    protected TestedMetrics(Metrics metrics) : base(metrics)
    {
    }

    /// <summary>For yes or no: the mean predicted risk. It should be near <see cref="ObservedRisk"/>.</summary>
    [JsonPropertyOrder(1)]
    public double? PredictedRisk { get; init; }

    /// <summary>The share of the cases with label 1.</summary>
    [JsonPropertyOrder(1)]
    public double? ObservedRisk { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? AurocInterval { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? MacroAurocInterval { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? AccuracyInterval { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? SensitivityInterval { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? SpecificityInterval { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? RmseInterval { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? CIndexInterval { get; init; }

    /// <summary>The interval of the first metric of the model's outcome; null if it has none.</summary>
    [JsonIgnore]
    public Interval? MainInterval => AurocInterval ?? MacroAurocInterval ?? CIndexInterval ?? RmseInterval;
}
