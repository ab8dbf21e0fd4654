using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Scoring;

/// <summary>
/// Counts how a model does at a hospital, for one kind of outcome, and computes the metrics from the sums. The first
/// count is 1, for the hospital itself.
/// </summary>
internal abstract class OutcomeCounts
{
    protected const int HospitalsAt = 0;

    // -log of the smallest probability, rounded up. No patient has a larger loss.
    protected const double LargestLoss = 35;

    /// <summary>How many counts a hospital sends.</summary>
    public abstract int Length { get; }

    /// <summary>The most that one patient adds to a sum of reals.</summary>
    public abstract double LargestTerm { get; }

    /// <summary>Counts a hospital's cases.</summary>
    /// <param name="answers">As <see cref="Predictions.Answers"/>: those of the cases to count.</param>
    /// <param name="truth">The first outcomes belong to <paramref name="answers"/>; ignores those of further
    /// cases.</param>
    /// <param name="counts">Length <see cref="Length"/>, all 0; overwritten.</param>
    public abstract void Count(ReadOnlySpan<double> answers, Outcomes truth, int fractionBits, Span<long> counts);

    /// <summary>The metrics; null if the counts contradict each other, or if no hospital counted.</summary>
    /// <param name="counts">Length <see cref="Length"/>: sums over hospitals.</param>
    public Metrics? Of(ReadOnlySpan<long> counts, int fractionBits) =>
        counts.ContainsAnyInRange(long.MinValue, -1L) || counts[HospitalsAt] < 1
            ? null
            : MetricsOf(counts, Math.ScaleB(1, -fractionBits));

    /// <summary>
    /// The same for counts that are all at least 0. Sums of reals are in units of <paramref name="step"/>.
    /// </summary>
    protected abstract Metrics? MetricsOf(ReadOnlySpan<long> counts, double step);

    protected static long Steps(double sum, int fractionBits) =>
        (long)Math.Round(Math.ScaleB(sum, fractionBits), MidpointRounding.ToEven);
}
