using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Comparisons;

/// <summary>Models that were trained without a hospital, tested on all its patients.</summary>
/// <param name="Federated">The job's model of all other hospitals.</param>
/// <param name="Alone">The mean of the metrics of the other hospitals' own models.</param>
/// <param name="Pooled">The model of the other hospitals' data in one place.</param>
public sealed record UnseenHospital(
    string Hospital, ComparedMetrics Federated, ComparedMetrics Alone, ComparedMetrics Pooled);

/// <summary>Sums up the tests at unseen hospitals.</summary>
public static class UnseenHospitalMeans
{
    /// <summary>The mean of each metric over the hospitals that have the main one. Each hospital counts the same.
    /// Null if none has it.</summary>
    /// <param name="model">Chooses one of a hospital's models.</param>
    public static Metrics? Average(this IEnumerable<UnseenHospital> hospitals, Func<UnseenHospital, Metrics> model)
    {
        var tested = hospitals.Select(model).Where(metrics => double.IsFinite(metrics.Main ?? double.NaN)).ToList();
        var cases = tested.Sum(metrics => metrics.N);
        return tested.Count == 0 ? null : Metrics.Mean(tested.ConvertAll(metrics => metrics with { N = cases }));
    }
}
