using FedActors.Reports.Comparisons;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors;

/// <summary>How well a model predicts on the test set. A metric is null if it does not apply to this kind of model or
/// was not computed, and NaN if it is undefined for these patients.</summary>
public sealed class ModelMetrics
{
    private readonly EvaluatedMetrics _metrics;

    internal ModelMetrics(EvaluatedMetrics metrics) => _metrics = metrics;

    /// <summary>The number of rows in the test set: 0 if the model was not evaluated, and NaN if the number is too
    /// small to publish. On real hospitals, it is rounded or has noise.</summary>
    public double Count => _metrics.N;

    /// <summary>The area under the ROC curve, from 0 to 1. For several classes, it is the mean over the classes.
    /// </summary>
    public double? Auroc => _metrics.Auroc ?? _metrics.MacroAuroc;

    /// <summary>The 95% confidence interval of <see cref="Auroc"/>.</summary>
    public (double Low, double High)? AurocInterval => ToPair(_metrics.AurocInterval ?? _metrics.MacroAurocInterval);

    /// <summary>The AUROC over patients, from their mean predictions. Null unless some patient has several rows, and
    /// all rows of each patient have the same outcome.</summary>
    public double? PatientAuroc => _metrics.PatientAuroc;

    /// <summary>The proportion of correct predictions, from 0 to 1.</summary>
    public double? Accuracy => _metrics.Accuracy;

    /// <summary>The true positive rate, from 0 to 1.</summary>
    public double? Sensitivity => _metrics.Sensitivity;

    /// <summary>The true negative rate, from 0 to 1.</summary>
    public double? Specificity => _metrics.Specificity;

    /// <summary>The mean cross-entropy in nats. Lower is better.</summary>
    public double? LogLoss => _metrics.LogLoss;

    /// <summary>The root mean squared error, in the target's unit.</summary>
    public double? Rmse => _metrics.Rmse;

    /// <summary>The 95% confidence interval of <see cref="Rmse"/>.</summary>
    public (double Low, double High)? RmseInterval => ToPair(_metrics.RmseInterval);

    /// <summary>The coefficient of determination, at most 1.</summary>
    public double? RSquared => _metrics.RSquared;

    /// <summary>Harrell's concordance index of a survival model, from 0 to 1.</summary>
    public double? CIndex => _metrics.CIndex;

    /// <summary>The 95% confidence interval of <see cref="CIndex"/>.</summary>
    public (double Low, double High)? CIndexInterval => ToPair(_metrics.CIndexInterval);

    /// <summary>Why a model of the comparison could not be trained or evaluated; null if it could.</summary>
    public string? Failure => (_metrics as ComparedMetrics)?.Failed;

    /// <summary>Returns the model's main metric, such as "AUROC 0.812".</summary>
    public override string ToString() => _metrics.Main is { } main
        ? Invariant($"{MetricInfo.Of(_metrics.List()[0]).Name} {main:0.000}")
        : Failure ?? "not evaluated";

    private static (double, double)? ToPair(Interval? interval) =>
        interval is var (low, high) ? (low, high) : null;
}
