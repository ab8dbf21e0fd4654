using System.Collections.Immutable;

namespace FedActors.Statistics.Evaluation.Classification;

/// <summary>Sensitivity and specificity if cases at or above a threshold count as positive.</summary>
/// <param name="Threshold">Infinite if no case counts as positive.</param>
public readonly record struct RocPoint(double Threshold, double Sensitivity, double Specificity);

/// <summary>All choices of a threshold.</summary>
/// <param name="Points">From the highest threshold to the lowest.</param>
public sealed record RocCurve(ImmutableArray<RocPoint> Points)
{
    /// <param name="scores">Probability of label 1 for each case.</param>
    /// <param name="labels">0 or 1, as many as scores. Both occur.</param>
    public static RocCurve Compute(ReadOnlySpan<double> scores, ReadOnlySpan<double> labels)
    {
        var keys = scores.ToArray();
        var truth = labels.ToArray();
        Array.Sort(keys, truth);
        double positives = labels.Count(1.0);
        var negatives = labels.Length - positives;
        var points = ImmutableArray.CreateBuilder<RocPoint>();
        points.Add(new RocPoint(double.PositiveInfinity, 0, 1));
        var found = 0;
        var alarms = 0;
        for (var i = keys.Length - 1; i >= 0; i--)
        {
            (found, alarms) = truth[i] == 1 ? (found + 1, alarms) : (found, alarms + 1);
            if (i == 0 || keys[i - 1] != keys[i])
                points.Add(new RocPoint(keys[i], found / positives, (negatives - alarms) / negatives));
        }
        return new RocCurve(points.ToImmutable());
    }

    /// <summary>The most sensitive choice that clears at least this share of the cases with label 0. Its
    /// threshold has few digits, so that a report can print it in full.</summary>
    public RocPoint FindAtSpecificity(double specificity)
    {
        var last = Points.Count(point => point.Specificity >= specificity) - 1;
        var point = Points[last];
        var lower = last + 1 < Points.Length ? Points[last + 1].Threshold : -1;
        // Each threshold above the next lower score makes the same decisions.
        return point with
        {
            Threshold = Enumerable.Range(3, 10)
                .Select(digits => Math.Round(point.Threshold, digits, MidpointRounding.ToNegativeInfinity))
                .FirstOrDefault(rounded => rounded > lower && rounded <= point.Threshold, point.Threshold),
        };
    }
}
