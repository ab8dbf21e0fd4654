using FedActors.Learning.Adaptation;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Comparisons;

/// <summary>The comparison of an adaptation, for the console and the model card.</summary>
public static class AdaptationText
{
    /// <summary>One row for each model; null for a participant.</summary>
    public static TextTable? WriteTable(AdaptationSummary summary)
    {
        if (summary is not { Federated: not null, Own: not null, Adapted: not null })
            return null;
        var metrics = ComparisonColumns.ListMetrics(summary.Federated).Remove(Metric.Accuracy);
        var hasRisks = summary.Federated.PredictedRisk is not null;
        string[] risk = hasRisks ? ["Mean risk"] : [];
        var observed = hasRisks ? $" The observed risk is {ResultText.Percent(summary.Federated.ObservedRisk)}." : "";
        return new TextTable("adaptation",
            Invariant($"On {summary.Patients:#,0} patients of this hospital, by {summary.Folds}-fold cross-validation"),
            ["Model", .. metrics.Select(metric => MetricInfo.Of(metric).Name), .. risk],
            [
                WriteRow("Federated", summary.Federated),
                WriteRow("Own", summary.Own),
                WriteRow("Adapted", summary.Adapted),
            ])
        {
            Note = $"95% confidence intervals are in brackets.{observed} The hospital's own model is a ridge "
                + $"regression on these patients alone. {DescribeMethod(summary)}",
        };

        string[] WriteRow(string name, EvaluatedMetrics figures)
        {
            var main = ResultText.WithInterval(
                figures.GetValue(metrics[0]), figures.MainInterval, value =>
                    ResultText.FormatMetricBriefly(metrics[0], value));
            var others = metrics.Skip(1)
                .Select(metric => ResultText.FormatMetricBriefly(metric, figures.GetValue(metric)));
            return [name, main, .. others, .. risk.Select(_ => ResultText.Percent(figures.PredictedRisk))];
        }
    }

    /// <summary>How the adapted model was made.</summary>
    public static string DescribeMethod(AdaptationSummary summary)
    {
        var corrected = "the federated model, recalibrated and then corrected by a ridge regression at "
            + Invariant($"{summary.OwnHeadShare * 100:0}% of its strength");
        return summary.IsAveraged
            ? $"The adapted model is the mean of the hospital's own model and {corrected}."
            : $"The adapted model is {corrected}.";
    }

    /// <summary>Which model to use, and why.</summary>
    public static string Recommend(AdaptationSummary summary) => summary.Recommended switch
    {
        null => "Use the adapted model for this hospital's patients, and the federated model for patients from "
            + "elsewhere. The models were not compared, because the federated one was trained on these patients.",
        RecommendedModel.Federated =>
            "Recommended: the federated model. Neither of the other models predicts these patients clearly better.",
        RecommendedModel.Adapted =>
            "Recommended: the adapted model. The federated model predicts these patients clearly worse than the best.",
        _ => "Recommended: the hospital's own model. It predicts these patients clearly better than the other two, so "
            + "check that the columns have the units and meaning that the federated model expects.",
    };
}
