using FedActors.Protocol.Faults;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;

namespace FedActors.Reports.Comparisons;

/// <summary>Says whether a federation with differential privacy pays, for the console and the report.</summary>
public static class NoiseVerdict
{
    /// <summary>Compares the main metric of the private model with that of each hospital alone. Null unless the run
    /// has compared a job with noise on held-out patients.</summary>
    public static string? Describe(RunSummary run)
    {
        if (run is not { WithoutNoise: { } withoutNoise, Patients.HeldOut: > 0, Federated.Main: { } federated })
            return null;
        var metric = run.Federated.List()[0];
        var alone = run.Alone.ByHospital.Where(one => double.IsFinite(one.Of(metric))).ToList();
        if (alone.Count == 0 || double.IsNaN(federated))
            return null;

        var sign = metric.IsHigherBetter ? 1 : -1;
        var ranked = alone.OrderByDescending(one => sign * one.Of(metric)).ToList();
        var better = ranked.FindAll(one => sign * one.Of(metric) > sign * federated);
        var figures = $"Its {MetricInfo.Of(metric).Name} is {Write(run.Federated)}, against {Write(ranked[0])} for the "
            + "best hospital alone";
        if (withoutNoise.Failed is null)
            figures += $", and {Write(withoutNoise)} for the federation without noise";
        const string Caution = "Another run has other noise.";
        if (better.Count == 0)
            return $"No hospital does better alone than the private model. {figures}. {Caution}";
        var who = better.Count == 1 ? "1 hospital does" : $"{better.Count:#,0} hospitals do";
        return $"{who} better alone than the private model: {ShortList.Of(better.Select(one => one.Hospital!))}. "
            + $"{figures}. {Caution} More patients, fewer weights or a larger epsilon would help it.";

        string Write(ComparedMetrics model) => ResultText.Of(metric, model.Of(metric));
    }
}
