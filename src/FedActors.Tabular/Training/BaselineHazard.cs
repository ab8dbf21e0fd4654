//  The baseline of a survival model
//      Time is cut into intervals. The hazard of an interval is the number of events in it by the sum of the relative
//      hazards that patients spent in it. Hospitals only need to share these two sums for each interval, never the time
//      of a single event. All hospitals share one baseline, though the weights were trained without comparing them.
//  Source:   Breslow, Biometrics 1974;30:89, with constant hazards between the ends of the intervals.

using System.Collections.Immutable;
using FedActors.Tabular.Models;
using FedActors.Tabular.Tables;

namespace FedActors.Tabular.Training;

/// <summary>The baseline of a survival model: the risk of a patient whose inputs are all 0.</summary>
/// <param name="Times">Ascending. Between two times, the hazard stays the same.</param>
/// <param name="CumulativeHazard">The sum of the hazard until each time.</param>
/// <param name="Horizon">The time for which <c>predict</c> gives the risk.</param>
public sealed record Baseline(ImmutableArray<double> Times, ImmutableArray<double> CumulativeHazard, double Horizon)
{
    /// <summary>The cumulative hazard until a time.</summary>
    public double At(double time)
    {
        var place = Times.BinarySearch(time);
        place = place >= 0 ? place : ~place - 1;
        return place < 0 ? 0 : CumulativeHazard[place];
    }
}

/// <summary>Estimates the risk of a patient whose inputs are all 0.</summary>
public static class BaselineHazard
{
    private const int MostIntervals = 100;

    /// <param name="parameters">The trained model's parameters.</param>
    /// <param name="hospitals">Each hospital's training patients. At least one patient.</param>
    /// <returns>The horizon is a round number near the median time.</returns>
    public static Baseline Of(IModel model, ReadOnlySpan<double> parameters, IReadOnlyList<PatientTable> hospitals)
    {
        double[] times = [.. hospitals.SelectMany(one => one.Outcomes.Times.ToArray()).Where(time => time > 0).Order()];
        if (times.Length == 0)
            times = [1];
        var horizon = Round(times[times.Length / 2]);
        // The horizon is the end of an interval, and the intervals have round ends.
        var step = horizon / ((double[])[100, 50, 20, 10, 5, 2, 1]).FirstOrDefault(
            parts => parts * times[^1] / horizon <= MostIntervals, 1);
        var count = (int)Math.Min(MostIntervals, Math.Ceiling(times[^1] / step));
        var (events, spent, later) = (new double[count], new double[count], new double[count + 1]);
        foreach (var patients in hospitals)
        {
            var hazards = model.Predict(parameters, patients).Answers.Span;
            for (var row = 0; row < patients.Rows; row++)
            {
                var (time, relative) = (patients.Outcomes.Times[row], Math.Exp(hazards[row]));
                // An event at the end of an interval belongs to it, and one at time 0 belongs to the first.
                var at = Math.Max(0, (int)Math.Ceiling(time / step) - 1);
                if (at >= count)
                {
                    later[count] += relative;
                    continue;
                }
                later[at] += relative;
                spent[at] += relative * (time - at * step);
                events[at] += patients.Labels[row];
            }
        }
        // A patient who leaves in a later interval was at risk during all of this one.
        var rest = later[count];
        for (var at = count - 1; at >= 0; rest += later[at], at--)
            spent[at] += rest * step;
        var (ends, sums, sum) = (ImmutableArray.CreateBuilder<double>(), ImmutableArray.CreateBuilder<double>(), 0.0);
        for (var at = 0; at < count && spent[at] > 0; at++)
        {
            sum += events[at] * step / spent[at];
            ends.Add((at + 1) * step);
            sums.Add(sum);
        }
        return new Baseline(ends.ToImmutable(), sums.ToImmutable(), horizon);
    }

    // To one digit that is not 0.
    private static double Round(double time)
    {
        var unit = Math.Pow(10, Math.Floor(Math.Log10(time)));
        return Math.Round(time / unit) * unit;
    }
}
