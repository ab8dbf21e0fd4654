namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>How a person reads a metric.</summary>
/// <param name="Name">The heading of its column in a table.</param>
/// <param name="Meaning">Explains the metric to a reader who does not know it.</param>
/// <param name="IsPercent">Shown in percent, else as a number with four decimals.</param>
public sealed record MetricInfo(string Name, string Meaning, bool IsPercent = false)
{
    private static readonly Dictionary<Metric, MetricInfo> BuiltIn = new()
    {
        [Metric.Auroc] = new("AUROC",
            "The chance that the model ranks a case with the finding above a case without it: 1 is perfect, "
                + "0.5 is chance."),
        [Metric.Accuracy] = new("Accuracy", "The proportion of held-out cases that the model classified correctly.",
            IsPercent: true),
        [Metric.LogLoss] = new("Log loss",
            "How far the probabilities are from the truth, in nats per case. Lower is better."),
        [Metric.Sensitivity] = new("Sensitivity", "The proportion of cases with the finding that the model detects.",
            IsPercent: true),
        [Metric.Specificity] =
            new("Specificity", "The proportion of cases without the finding that the model calls negative.",
            IsPercent: true),
        [Metric.MacroAuroc] = new("Macro AUROC",
            "The AUROC of each class against the others, averaged over the classes: 1 is perfect, 0.5 is chance."),
        [Metric.PatientAuroc] = new("Patient AUROC",
            "The AUROC over patients, from the mean prediction of each patient's rows: 1 is perfect, 0.5 is chance."),
        [Metric.Rmse] = new("RMSE",
            "The root mean squared error, in the units of the predicted number. Lower is better."),
        [Metric.RSquared] = new("R²",
            "The proportion of variance that the model explains: 1 is all of it, 0 is no better than the mean."),
        [Metric.CIndex] = new("C-index",
            "Take two cases, one of which is known to have had the event earlier. The C-index is how often the model "
                + "gave that case the higher hazard: 1 is perfect, 0.5 is chance."),
        [Metric.Dice] = new("Dice",
            "The overlap of the predicted and true masks: 1 is perfect, 0 is none."),
        [Metric.PartialLogLoss] = new("Partial log loss",
            "The negative log partial likelihood, in nats per case. Lower is better."),
    };

    public static MetricInfo Of(Metric metric) => BuiltIn.GetValueOrDefault(metric) ?? DescribeDeclared(metric);

    private static MetricInfo DescribeDeclared(Metric metric)
    {
        var name = char.ToUpperInvariant(metric.Name[0]) + metric.Name[1..];
        return new MetricInfo(name, "The script computes this metric for each held-out patient, from "
            + Invariant($"{metric.Minimum} to {metric.Maximum}. The figure is the mean over these patients. ")
            + $"{(metric.IsHigherBetter ? "Higher" : "Lower")} is better.");
    }
}
