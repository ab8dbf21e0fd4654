using System.Collections.Immutable;

namespace FedActors.Core.Evaluation;

/// <summary>The share of patients without the event over time. Patients count until the end of their observation.
/// Source: Kaplan, Meier, J. Am. Stat. Assoc. 1958;53:457.</summary>
public sealed class KaplanMeier
{
    private readonly double[] _times;

    private KaplanMeier(ImmutableArray<(double Time, double Share)> steps, double[] times) =>
        (Steps, _times) = (steps, times);

    /// <summary>The times of events, ascending, with the share right after each.</summary>
    public ImmutableArray<(double Time, double Share)> Steps { get; }

    /// <param name="times">When the event or the end of the observation came.</param>
    /// <param name="events">1 for an event, else 0.</param>
    public static KaplanMeier Of(ReadOnlySpan<double> times, ReadOnlySpan<double> events)
    {
        var (sorted, happened) = (times.ToArray(), events.ToArray());
        Array.Sort(sorted, happened);
        var (steps, share) = (ImmutableArray.CreateBuilder<(double, double)>(), 1.0);
        for (int first = 0, next; first < sorted.Length; first = next)
        {
            var count = 0.0;
            for (next = first; next < sorted.Length && sorted[next] == sorted[first]; next++)
                count += happened[next];
            if (count == 0)
                continue;
            share *= 1 - count / (sorted.Length - first);
            steps.Add((sorted[first], share));
        }
        return new KaplanMeier(steps.ToImmutable(), sorted);
    }

    /// <summary>
    /// The time until which this share of the patients was observed. Later, too few patients are left for a curve.
    /// </summary>
    /// <param name="share">Above 0.</param>
    public double EndOf(double share) => _times[^(int)Math.Ceiling(share * _times.Length)];

    /// <summary>The share of patients without the event at a time.</summary>
    public double At(double time) => Steps.LastOrDefault(step => step.Time <= time, (0, 1)).Share;

    /// <summary>How many patients were still observed at a time, without the event.</summary>
    public int AtRisk(double time) => _times.Count(own => own >= time);
}
