using System.Text.Json.Serialization;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>The metrics of a model, with intervals of 95%.</summary>
public record EvaluatedMetrics : Metrics
{
    [JsonConstructor]
    public EvaluatedMetrics()
    {
    }

    protected EvaluatedMetrics(Metrics metrics) : base(metrics)
    {
    }

    /// <summary>The concordant pairs within all hospitals, divided by their pairs. For classes or labels: the mean over
    /// those that have a pair. Only the hospitals' test without differential privacy has it.</summary>
    [JsonPropertyOrder(1)]
    public double? AurocWithinHospitals { get; init; }

    /// <summary>For yes or no: the mean predicted risk. It should be near <see cref="ObservedRisk"/>.</summary>
    [JsonPropertyOrder(1)]
    public double? PredictedRisk { get; init; }

    /// <summary>The share of the cases with label 1.</summary>
    [JsonPropertyOrder(1)]
    public double? ObservedRisk { get; init; }

    /// <summary>For yes or no: the mean squared difference of risk and outcome.</summary>
    [JsonPropertyOrder(1)]
    public double? Brier { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? AurocInterval { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? MacroAurocInterval { get; init; }

    [JsonPropertyOrder(1)]
    public Interval? PatientAurocInterval { get; init; }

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

    /// <summary>The interval of <see cref="Metrics.Main"/>; null if it has none.</summary>
    [JsonIgnore]
    public Interval? MainInterval => FindInterval(List()[0]);

    /// <summary>These metrics with the AUROC over patients, if it is defined.</summary>
    /// <param name="ofPatients">The metrics of the patients' mean predictions.</param>
    internal EvaluatedMetrics WithPatientAuroc(EvaluatedMetrics ofPatients)
    {
        var auroc = ofPatients.Auroc ?? ofPatients.MacroAuroc ?? double.NaN;
        var interval = ofPatients.AurocInterval ?? ofPatients.MacroAurocInterval;
        return double.IsNaN(auroc) ? this : this with { PatientAuroc = auroc, PatientAurocInterval = interval };
    }

    /// <inheritdoc />
    public override Interval? FindInterval(Metric metric) => metric.Name switch
    {
        _ when FindCustom(metric) is { } own => own.FindInterval(),
        "auroc" => AurocInterval,
        "patient-auroc" => PatientAurocInterval ?? AurocInterval ?? MacroAurocInterval,
        "macro-auroc" => MacroAurocInterval,
        "accuracy" => AccuracyInterval,
        "sensitivity" => SensitivityInterval,
        "specificity" => SpecificityInterval,
        "rmse" => RmseInterval,
        "c-index" => CIndexInterval,
        _ => null,
    };
}
