namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>How well a network segments one class of a mask. A mean is NaN if it has too few patients.</summary>
/// <param name="Class">The labels of the class, such as <c>2</c> or <c>1+2+4</c>.</param>
/// <param name="Dice">The mean over the patients who have this class.</param>
/// <param name="FalseFindings">The share of the other patients for whom the network marks any pixel.</param>
public sealed record ClassMetrics(string Class, CustomMetric Dice, CustomMetric FalseFindings);
