using FedActors.Core.Results;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>The mean of a metric that has one value for each patient, from a script or from a mask.</summary>
/// <param name="Low">The lower end of the 95% interval; NaN if only one patient has a value.</param>
/// <param name="High">The upper end of that interval.</param>
/// <param name="Patients">Those who have a value; NaN if the count is hidden.</param>
public sealed record CustomMetric(Metric Metric, double Mean, double Low, double High, double Patients)
{
    /// <summary>Null if there is none.</summary>
    public Interval? FindInterval() => double.IsNaN(Low) ? null : new Interval(Low, High);

    /// <summary>Stands for a mean that is undefined or hidden.</summary>
    internal static CustomMetric CreateUnknown(Metric metric, double patients) =>
        new(metric, double.NaN, double.NaN, double.NaN, patients);

    internal CustomMetric RoundCount(SmallCounts smallCounts) => this with { Patients = smallCounts.Round(Patients) };

    /// <summary>Its three columns in the table <c>performance</c>.</summary>
    internal NamedValue[] ToColumns() =>
        [new($"{Metric.Name}.mean", Mean), new($"{Metric.Name}.low", Low), new($"{Metric.Name}.high", High)];
}
