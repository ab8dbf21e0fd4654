using FedActors.Protocol.Text;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Comparisons;

/// <summary>Says whether a federation with differential privacy pays, for the console and the report.</summary>
public static class PrivacyCostVerdict
{
    /// <summary>Compares the main metric of the private model with that of each hospital alone. Null unless the run
    /// has compared a job with differential privacy.</summary>
    public static string? Describe(RunSummary run)
    {
        if (run is not { WithoutNoise: { } withoutNoise, Federated.Main: { } federated })
            return null;
        var metric = run.Federated.List()[0];
        var alone = run.Alone.ByHospital.Where(metrics => double.IsFinite(metrics.GetValue(metric))).ToList();
        if (alone.Count == 0 || double.IsNaN(federated))
            return null;

        var ranked = alone.OrderByDescending(Rate).ToList();
        var better = ranked.FindAll(metrics => Rate(metrics) > Rate(run.Federated));
        var best = ranked[0];
        var together = withoutNoise.Failed is null
            ? $", and {Write(withoutNoise)} for the federation without differential privacy"
            : "";
        List<string> sentences =
        [
            NameBetter([.. better.Select(metrics => metrics.Hospital!)]),
            $"{MetricInfo.Of(metric).Name}: {Write(run.Federated)} for the private model, {Write(best)} for the best "
                + $"hospital alone{together}.",
        ];
        if (run.Patients.HeldOut == 0)
            sentences.Add("The private model has trained on the patients of this test, so its figure looks too good.");
        if (run.Federated.FindInterval(metric) is var (low, high) && best.GetValue(metric) >= low
            && best.GetValue(metric) <= high)
            sentences.Add("The best hospital lies within the private model's 95 % interval, so chance may decide.");
        if (better.Count > 0 && Rate(withoutNoise) > Rate(best))
            sentences.Add("More patients, fewer weights or a larger epsilon would help the private model.");
        return string.Join(' ', sentences);

        double Rate(ComparedMetrics model) => metric.IsHigherBetter ? model.GetValue(metric) : -model.GetValue(metric);

        string Write(ComparedMetrics model) => ResultText.FormatMetric(metric, model.GetValue(metric));
    }

    private static string NameBetter(List<string> hospitals) => hospitals.Count switch
    {
        0 => "No hospital does better alone than the private model.",
        1 => $"1 hospital does better alone than the private model: {hospitals[0]}.",
        var count =>
            Invariant($"{count:#,0} hospitals do better alone than the private model: {TruncatedList.Of(hospitals)}."),
    };
}
