using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>The mean of a metric that the script computed.</summary>
/// <param name="Low">The lower end of the 95 % interval; NaN if only one patient has a value.</param>
/// <param name="High">The upper end of that interval.</param>
/// <param name="Patients">Those who have a value; NaN if the count is hidden.</param>
public sealed record CustomMetric(Metric Metric, double Mean, double Low, double High, double Patients)
{
    /// <summary>Null if there is none.</summary>
    public Interval? FindInterval() => double.IsNaN(Low) ? null : new Interval(Low, High);
}
