using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;

namespace FedActors.Analyses.Describe;

/// <summary>A survival curve as a life table.</summary>
/// <param name="Times">The ends of the intervals. A time appears twice if the curve has a step there.</param>
/// <param name="Survival">The estimated share that lives beyond each time.</param>
/// <param name="AtRisk">Patients under observation at the start of each interval.</param>
public sealed record SurvivalCurve(
    ImmutableArray<double> Times, ImmutableArray<double> Survival, ImmutableArray<long> AtRisk)
{
    /// <summary>The column of the times.</summary>
    public string Time { get; init; } = "";

    /// <summary>The number of events.</summary>
    [JsonIgnore]
    public long Events { get; init; }

    /// <summary>The estimated share that lives beyond any time.</summary>
    public double ShareAt(double time) => At(time, [1, .. Survival]);

    /// <summary>About how many patients are under observation at a time; NaN from the end of the curve on.</summary>
    public double AtRiskAt(double time) =>
        time < Times[^1]
            ? Math.Round(At(Math.BitDecrement(time), [.. AtRisk.Select(count => (double)count)]))
            : double.NaN;

    /// <summary>The part of the curve with at least <paramref name="minimum"/> patients under observation; null if
    /// there is none.</summary>
    public SurvivalCurve? Until(int minimum) =>
        AtRisk.TakeWhile(count => count >= minimum).Count() is > 0 and var length
            ? this with { Times = Times[..length], Survival = Survival[..length], AtRisk = AtRisk[..length] }
            : null;

    // Within an interval, the values change evenly. The first value is for time 0, the next for the first interval's
    // end.
    private double At(double time, ReadOnlySpan<double> values)
    {
        var ended = Times.Count(end => end <= time);
        if (time < 0 || ended >= values.Length - 1)
            return values[time < 0 ? 0 : ^1];
        var start = ended == 0 ? 0 : Times[ended - 1];
        return values[ended] + (time - start) / (Times[ended] - start) * (values[ended + 1] - values[ended]);
    }

    // Source: the actuarial estimate of Cutler and Ederer, J Chronic Dis 1958;8:699: half of those who leave an
    // interval alive count as observed throughout. If a bin holds a single time, all of them do, as in Kaplan-Meier.
    internal static SurvivalCurve Of(GroupsQuestion question, ImmutableArray<long> counts)
    {
        var axis = question.Axes[^1];
        var censored = counts[..axis.Groups];
        var events = counts.Slice(axis.Groups, axis.Groups);
        var atRisk = censored[..^1].Sum() + events[..^1].Sum();
        var share = 1.0;
        var times = new List<double>();
        var survival = new List<double>();
        var risks = new List<long>();
        // After the last edge, the interval has no end.
        for (var g = 0; g < axis.Edges.Length && atRisk > 0; g++)
        {
            var isMoment = g > 0 && axis.Edges[g] == Math.BitIncrement(axis.Edges[g - 1]);
            if ((isMoment || axis.Edges[g] == 0) && censored[g] + events[g] == 0)
                continue;
            // Nobody is observed until the end of this interval.
            if (!isMoment && censored[g] + events[g] == atRisk && times.Count > 0)
                break;
            risks.Add(atRisk);
            var observed = isMoment ? atRisk : atRisk - censored[g] / 2.0;
            share *= observed > 0 ? 1 - events[g] / observed : 1;
            // A bin that includes a round time ends just after this time.
            times.Add(isMoment ? axis.Edges[g - 1] : double.Parse(
                axis.Edges[g].ToString("G12", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture));
            survival.Add(share);
            atRisk -= censored[g] + events[g];
        }
        return new SurvivalCurve([.. times], [.. survival], [.. risks])
        {
            Time = axis.Input.Column,
            Events = events[..^1].Sum(),
        };
    }
}
