using System.Collections.Immutable;
using FedActors.Core.Results;

namespace FedActors.Statistics.Evaluation;

/// <summary>What a model finds if it raises an alarm from a probability on.</summary>
/// <param name="Choice">Why the table has this threshold. The job's own threshold comes first.</param>
public sealed record ThresholdRow(
    string Choice, double Threshold, double Sensitivity, double Specificity, double PositivePredictiveValue)
{
    public static TableSchema<ThresholdRow> Table { get; } = new("thresholds");
}

/// <summary>The evaluation of one of several labels. The interval is that of the AUROC.</summary>
public sealed record LabelRow(
    string Label, double Auroc, double Low, double High, double Sensitivity, double Specificity)
{
    public static TableSchema<LabelRow> Table { get; } = new("labels");
}

/// <summary>The patients of one true class, by the class that the model predicts.</summary>
public sealed record ConfusionRow(string Truth, ImmutableArray<NamedValue> Predicted)
{
    public static TableSchema<ConfusionRow> Table { get; } = new("confusion");
}

/// <summary>A point of the ROC curve.</summary>
/// <param name="FalseAlarms">1 minus the specificity.</param>
public sealed record RocCurvePoint(double FalseAlarms, double Sensitivity)
{
    public static CurveSchema<RocCurvePoint> Curve { get; } = new("roc");
}

/// <summary>A group of patients with similar predictions. The interval is that of the observed mean.</summary>
public sealed record CalibrationPoint(double Predicted, double Observed, double Low, double High)
{
    public static CurveSchema<CalibrationPoint> Curve { get; } = new("calibration");
}

/// <summary>The risk of the event until a time. The interval is that of the observed risk.</summary>
/// <param name="Group"><see cref="Everybody"/>, or a third by predicted risk: low, middle or high.</param>
public sealed record RiskCalibrationRow(
    string Group, double Time, PublishedCount Patients, double Predicted, double Observed, double Low, double High,
    double ObservedOverExpected)
{
    /// <summary>The group of all tested patients.</summary>
    public const string Everybody = "all";

    public static TableSchema<RiskCalibrationRow> Table { get; } = new("risk-calibration");
}

/// <summary>A point of the decision curve.</summary>
public sealed record NetBenefitPoint(double Threshold, double NetBenefit, double TreatAll)
{
    public static CurveSchema<NetBenefitPoint> Curve { get; } = new("net-benefit");
}

/// <summary>A point of the survival curve of a third of the patients, by their predicted risk.</summary>
public sealed record RiskGroupPoint(double Time, double Survival, PublishedCount AtRisk)
{
    /// <param name="risk"><c>low</c>, <c>middle</c> or <c>high</c>.</param>
    public static CurveSchema<RiskGroupPoint> GetCurve(string risk) => new($"survival-{risk}-risk");
}
