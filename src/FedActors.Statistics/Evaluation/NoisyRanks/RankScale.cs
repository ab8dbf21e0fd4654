//  Noisy quantiles
//      A scale guesses the share of patients below each value. A noisy histogram of these guesses corrects it.
//  Error:    a wrong scale only makes bins unequal. It never changes the order of two patients.

using System.Collections.Immutable;

namespace FedActors.Statistics.Evaluation.NoisyRanks;

/// <summary>A piecewise linear distribution function. It uses only arithmetic that is equal on all platforms.</summary>
/// <param name="Values">Ascending.</param>
/// <param name="Ranks">The share of patients below each value, from 0 to 1.</param>
public sealed record RankScale(ImmutableArray<double> Values, ImmutableArray<double> Ranks)
{
    /// <summary>The cells of the histogram that corrects a scale.</summary>
    internal const int Cells = 24;

    // Every cell keeps so many times the noise, so a histogram of pure noise changes little.
    private const double MinCellInNoises = 0.15;

    private static readonly ImmutableArray<double> Grid = [.. Enumerable.Range(0, Cells + 1).Select(ToShare)];
    private static readonly double[] OddsRatios = [1.25, 1.6, 2, 2.8, 4, 6, 10, 20, 50, 200, 1000];
    private static readonly double[] Distances = [0.25, 0.5, 0.75, 1, 1.5, 2, 3, 5, 10, 30, 100, 1e4];

    /// <summary>The first guess for times in any unit.</summary>
    internal static RankScale ForTimes { get; } = new(
        [0, 1 / 64.0, 1 / 16.0, 0.25, 0.5, .. Enumerable.Range(0, 15).Select(k => 1 << k), 65536, 1e6, 1e7, 1e8, 1e10],
        Grid);

    /// <summary>The first guess for risks.</summary>
    /// <param name="odds">Of the outcome.</param>
    internal static RankScale ForRisks(double odds)
    {
        double[] ratios = [.. OddsRatios.Select(ratio => 1 / ratio).Order(), 1, .. OddsRatios];
        return new RankScale([0, .. ratios.Select(ratio => ratio * odds / (1 + ratio * odds)), 1], Grid);
    }

    /// <summary>The first guess for log relative hazards.</summary>
    internal static RankScale ForScores(double centre)
    {
        double[] distances = [.. Distances.Select(distance => -distance).Order(), 0, .. Distances];
        return new RankScale([.. distances.Select(distance => centre + distance)], Grid);
    }

    /// <summary>The share of all patients in each cell, from the noisy histogram of <see cref="FindCell"/>.</summary>
    internal static double[] ReadShares(double[] counts, double noise)
    {
        var patients = Array.ConvertAll(counts, count => Math.Max(0, count - noise) + MinCellInNoises * noise);
        var total = patients.Sum();
        return Array.ConvertAll(patients, count => count / total);
    }

    internal double FindRank(double value) => Interpolate(Values, Ranks, value);

    internal double FindValue(double rank) => Interpolate(Ranks, Values, rank);

    internal int FindCell(double value) => Math.Clamp((int)(FindRank(value) * Cells), 0, Cells - 1);

    /// <param name="shares">From <see cref="ReadShares"/>.</param>
    internal RankScale Correct(double[] shares)
    {
        ImmutableArray<double> below = [.. Enumerable.Range(0, Cells + 1).Select(cell => shares[..cell].Sum())];
        ImmutableArray<double> values = [.. Values.Union(Grid.Select(FindValue)).Order()];
        return new RankScale(values, [.. values.Select(value => Interpolate(Grid, below, FindRank(value)))]);
    }

    private static double ToShare(int cell) => (double)cell / Cells;

    private static double Interpolate(ImmutableArray<double> from, ImmutableArray<double> to, double value)
    {
        var next = 1;
        for (var k = 1; k < from.Length - 1; k++)
            next += value > from[k] ? 1 : 0;
        var width = Math.Max(double.Epsilon, from[next] - from[next - 1]);
        return to[next - 1] + (to[next] - to[next - 1]) * Math.Clamp((value - from[next - 1]) / width, 0, 1);
    }
}
