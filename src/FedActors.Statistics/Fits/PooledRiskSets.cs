//  Cox's partial likelihood with risk sets that span hospitals
//      For each time of an event, the hospitals first add the risks w exp(b·x) of those at risk, and these risks
//      times x. Each hospital then finds the loss, the derivatives and the scores of its own rows. A term of a whole
//      time is divided equally among its events, so the hospitals' parts add up to the pooled likelihood.
//  Source:   Lu et al., J. Am. Med. Inform. Assoc. 2015;22:1212; Therneau, Grambsch, "Modeling Survival Data", 2000,
//            3.3 (Efron's weights) and 4.5 (score residuals).
//  Reveals:  Regression.md.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Statistics.Fits.Times;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>What a fit knows of the risk sets of all hospitals.</summary>
/// <param name="Times">Those of the events. A series is a stratum.</param>
/// <param name="Searches">The sums that have searched for them.</param>
public sealed record RiskPool(TimeRanges Times, int Searches)
{
    /// <summary>The parameters to which the totals belong.</summary>
    public double[] Point { get; init; } = [];

    /// <summary>The beginning of the total of <see cref="PooledRiskSets.Sum"/>, or all of it.</summary>
    public double[] Totals { get; init; } = [];
}

/// <summary>One hospital's rows in the risk sets of all.</summary>
internal sealed class PooledRiskSets(PatientTable rows, RiskPool pool, bool isBreslow) : IPartialLikelihood
{
    private readonly ImmutableArray<TimeRange> _times = pool.Times.All;
    private readonly (int Stratum, double Time)[] _keys = [.. pool.Times.All.Select(time => (time.Series, time.Time))];

    // A risk, and its product with each column.
    private int Moments => 1 + rows.Features;

    private int Width => GetWidth(rows.Features);

    /// <summary>The numbers of one time: the weight of its events, the moments of those at risk, and those of its
    /// events if Efron's method needs them.</summary>
    public static int GetWidth(int columns) => 1 + 2 * (1 + columns);

    /// <summary>The hospital's part of <see cref="RiskPool.Totals"/>.</summary>
    public double[] Sum(double[] parameters)
    {
        var sums = new double[_times.Length * Width];
        for (var row = 0; row < rows.Rows; row++)
        {
            var (first, end) = FindTimesAtRisk(row);
            if (first == end)
                continue;
            double[] moments = [1, .. rows.Row(row)];
            var risk = ComputeRisk(row, parameters);
            AddTo(sums.AsSpan((end - 1) * Width + 1), moments, risk);
            if (first > 0 && _keys[first - 1].Stratum == _keys[first].Stratum)
                AddTo(sums.AsSpan((first - 1) * Width + 1), moments, -risk);
            if (!IsEvent(row))
                continue;
            sums[(end - 1) * Width] += rows.GetWeight(row);
            if (!isBreslow && _times[end - 1].Patients > 1)
                AddTo(sums.AsSpan((end - 1) * Width + 1 + Moments), moments, risk);
        }
        for (var time = _times.Length - 2; time >= 0; time--)
        {
            if (_keys[time].Stratum == _keys[time + 1].Stratum)
                AddTo(sums.AsSpan(time * Width + 1), sums.AsSpan((time + 1) * Width + 1, Moments), 1);
        }
        return sums;
    }

    public double Add(
        double[] parameters, Span<double> gradient, Span<double> hessian, Func<double, double>? byTime = null)
    {
        byTime ??= _ => 1;
        var hazards = SumHazards(byTime);
        var loss = 0.0;
        for (var row = 0; row < rows.Rows; row++)
        {
            var expected = ComputeRisk(row, parameters) * hazards.SumWhileAtRisk(this, row)[0];
            var weight = IsEvent(row) ? rows.GetWeight(row) : 0;
            AddTo(gradient, rows.Row(row), expected - weight * byTime(rows.Outcomes.Times[row]));
            OuterProducts.Add(rows.Row(row), expected, hessian);
            loss -= weight * rows.ComputeLinearPredictor(row, parameters);
        }
        foreach (var (time, own) in CountOwnEvents())
        {
            var share = (double)own / _times[time].Patients;
            foreach (var item in ListEvents(time))
            {
                loss += share * item.Weight * Math.Log(item.Risk);
                OuterProducts.Add(item.Means.AsSpan(1), -share * item.Weight * byTime(_keys[time].Time), hessian);
            }
        }
        return loss;
    }

    public double[][] ListScores(double[] parameters)
    {
        var hazards = SumHazards(_ => 1);
        var scores = Enumerable.Range(0, rows.Units).Select(_ => new double[rows.Features]).ToArray();
        for (var row = 0; row < rows.Rows; row++)
        {
            var score = scores[rows.GetUnit(row)];
            var risk = ComputeRisk(row, parameters);
            var sums = hazards.SumWhileAtRisk(this, row);
            AddTo(score, rows.Row(row), risk * sums[0]);
            AddTo(score, sums.AsSpan(1), -risk);
            if (!IsEvent(row))
                continue;
            AddTo(score, rows.Row(row), -rows.GetWeight(row));
            AddTo(score, hazards.Means[FindTimesAtRisk(row).End - 1].AsSpan(1), rows.GetWeight(row));
        }
        return scores;
    }

    private static void AddTo(Span<double> sums, ReadOnlySpan<double> values, double factor) =>
        TensorPrimitives.MultiplyAdd(values, factor, sums[..values.Length], sums[..values.Length]);

    private bool IsEvent(int row) => rows.Labels[row] == 1;

    private double ComputeRisk(int row, double[] parameters) =>
        rows.GetWeight(row) * Math.Exp(rows.ComputeLinearPredictor(row, parameters));

    private IEnumerable<KeyValuePair<int, int>> CountOwnEvents() =>
        Enumerable.Range(0, rows.Rows).Where(IsEvent).CountBy(row => FindTimesAtRisk(row).End - 1);

    private (int First, int End) FindTimesAtRisk(int row)
    {
        var outcomes = rows.Outcomes;
        var entry = outcomes.Entries.IsEmpty ? double.NegativeInfinity : outcomes.Entries[row];
        return (CountUntil(outcomes.Strata[row], entry), CountUntil(outcomes.Strata[row], outcomes.Times[row]));
    }

    private int CountUntil(int stratum, double time)
    {
        var found = Array.BinarySearch(_keys, (stratum, time));
        return found >= 0 ? found + 1 : ~found;
    }

    // Of d tied events, the k-th (from 0) finds the share k/d of them gone. A time without weight has no event.
    private IEnumerable<TiedEvent> ListEvents(int time)
    {
        var totals = pool.Totals[(time * Width)..((time + 1) * Width)];
        var count = _times[time].Patients;
        for (var k = 0; k < count && totals[0] > 0; k++)
        {
            var gone = isBreslow ? 0 : (double)k / count;
            var moments = totals[1..(1 + Moments)];
            AddTo(moments, totals.AsSpan(1 + Moments), -gone);
            var risk = moments[0];
            yield return new TiedEvent(totals[0] / count, gone, risk, Array.ConvertAll(moments, sum => sum / risk));
        }
    }

    private Hazards SumHazards(Func<double, double> byTime)
    {
        var hazards = new Hazards([new double[Moments]], Gone: [], Means: []);
        for (var time = 0; time < _times.Length; time++)
        {
            hazards.Before.Add([.. hazards.Before[time]]);
            hazards.Gone.Add(new double[Moments]);
            hazards.Means.Add(new double[Moments]);
            foreach (var item in ListEvents(time))
            {
                var hazard = byTime(_keys[time].Time) * item.Weight / item.Risk;
                AddTo(hazards.Before[time + 1], item.Means, hazard);
                AddTo(hazards.Gone[time], item.Means, item.Gone * hazard);
                AddTo(hazards.Means[time], item.Means, 1.0 / _times[time].Patients);
            }
        }
        return hazards;
    }

    /// <param name="Risk">The total of its risk set.</param>
    /// <param name="Means">1, and then the mean of each column in its risk set.</param>
    private sealed record TiedEvent(double Weight, double Gone, double Risk, double[] Means);

    /// <summary>For each time: steps of the baseline hazard times <see cref="TiedEvent.Means"/>.</summary>
    /// <param name="Before">Their sum over all earlier times.</param>
    /// <param name="Gone">The part at this time that its own events escape.</param>
    /// <param name="Means">Without the hazard, as the mean of its events.</param>
    private sealed record Hazards(List<double[]> Before, List<double[]> Gone, List<double[]> Means)
    {
        public double[] SumWhileAtRisk(PooledRiskSets sets, int row)
        {
            var (first, end) = sets.FindTimesAtRisk(row);
            double[] sums = [.. Before[end]];
            AddTo(sums, Before[first], -1);
            if (sets.IsEvent(row))
                AddTo(sums, Gone[end - 1], -1);
            return sums;
        }
    }
}
