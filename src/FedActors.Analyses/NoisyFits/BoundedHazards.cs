//  A piecewise-exponential model with public bounds
//      Each interval has its own log rate. While a patient survives, her score moves along a straight line within each
//      interval. An event adds that interval's direction. A length is convex along a line, so the longest score belongs
//      to the end of an interval, with or without an event.
//  Source:   Holford, Biometrics 1980;36:299.

using System.Numerics.Tensors;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Numerics;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.NoisyFits;

/// <summary>Follow-up ends at the last time of the grid.</summary>
internal sealed class BoundedHazards(TimeGrid grid) : IBoundedFamily
{
    // Of the expected events in one interval.
    private const double LargestLog = 30;

    private readonly double[] _logWidths = [.. grid.Times.Select((_, k) => Math.Log(grid.GetWidth(k)))];

    public int Intercepts => grid.Intervals;

    public int Cells => Intercepts + 1;

    public bool IsLinear => false;

    public bool HasDispersion => false;

    public double TraceRoom => 3;

    // The events of each interval, and then all other patients.
    public void Count(ModelRow row, double weight, Span<double> cells) =>
        cells[FindEvent(row)] += weight;

    // The rates ignore censoring. They are only a start.
    public Census Read(double[] cells, double noise)
    {
        var counts = Array.ConvertAll(cells, count => Math.Max(count, noise));
        var patients = counts.Sum();
        var rates = new double[Intercepts];
        for (var k = 0; k < rates.Length; k++)
        {
            var atRisk = counts[k..].Sum() - counts[k] / 2;
            rates[k] = PortableMath.Log(counts[k] / atRisk / grid.GetWidth(k));
        }
        var shares = Array.ConvertAll(counts[..^1], count => count / patients);
        return new Census(patients, cells[..^1].Sum(), rates, shares, Residual: 1);
    }

    public RowLimits Evaluate(ModelRow row, double score, ReadOnlySpan<double> intercepts, RowPart[] parts)
    {
        var time = row.Time;
        var ofEvent = FindEvent(row);
        Span<double> survived = stackalloc double[parts[0].Direction.Length];
        survived.Clear();
        double longest = 0, trace = 0;
        for (var k = 0; k < parts.Length; k++)
        {
            var part = parts[k];
            var expected = Math.Exp(Math.Min(LargestLog, intercepts[k] + score + _logWidths[k]));
            part.Variance = expected * grid.MeasureExposure(k, entry: 0, time) / grid.GetWidth(k);
            part.Residual = (k == ofEvent ? 1 : 0) - part.Variance;

            var square = EightLanes.Dot(part.Direction, part.Direction);
            trace += expected * square;
            longest = Math.Max(longest, MeasureLongest(survived, part.Direction, square));
            TensorPrimitives.MultiplyAdd(part.Direction, -expected, survived, survived);
            longest = Math.Max(longest, MeasureLongest(survived, part.Direction, square));
        }
        return new RowLimits(Math.Sqrt(longest), trace);
    }

    // The larger squared length: without an event, or with one.
    private static double MeasureLongest(ReadOnlySpan<double> survived, double[] direction, double square) =>
        EightLanes.Dot(survived, survived) + Math.Max(0, 2 * EightLanes.Dot(survived, direction) + square);

    private int FindEvent(ModelRow row) =>
        row.Outcome == 1 ? grid.Find(row.Time) : Intercepts;
}
