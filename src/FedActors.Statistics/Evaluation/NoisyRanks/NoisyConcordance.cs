//  The AUROC or the C-index with noise
//      It is a ratio of two quadratic forms of a noisy table, so its errors follow from the delta method.
//  Refined:  the table also says how much each patient moves the estimate. These influences add up to 0 in the noisy
//            table, so their sum over the real patients measures the error that the noise has caused. That sum is one
//            number, and has less noise than the many cells. Both count with the inverse of their variance.
//  Source:   the one-step estimator; van der Vaart, "Asymptotic Statistics", 1998, section 5.7.

using System.Collections.Immutable;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Evaluation.NoisyRanks;

/// <summary>The AUROC or the C-index of a <see cref="RankTable"/>.</summary>
internal sealed class NoisyConcordance
{
    // The mean square of a position that is spread evenly from -1 to 1.
    private const double PositionVariance = 1 / 3.0;

    private readonly RankTable _table;
    private readonly ImmutableArray<double> _influences;

    /// <param name="totals">Begin with those of the table.</param>
    /// <param name="noise">The standard deviation of each total.</param>
    /// <param name="influences">A later sum of the influences, in units of the largest; null if there is none.</param>
    public NoisyConcordance(RankTable table, double[] totals, double noise, NoisyEstimate? influences = null)
    {
        _table = table;
        var sums = table.Read(totals);
        double[] noises = [.. table.Entries.Select(entry => noise / table.GetWeight(entry.Sum))];
        var pairSlopes = new double[sums.Length];
        var netSlopes = new double[sums.Length];
        foreach (var (row, one) in table.Entries.Index())
        {
            for (var column = 0; column < sums.Length; column++)
            {
                var pair = table.Pair(one, table.Entries[column]);
                pairSlopes[row] += pair.Pairs * sums[column];
                netSlopes[row] += pair.Net * sums[column];
            }
        }

        // Each pair counts twice.
        var pairs = Math.Max(1, Multiply(pairSlopes, sums).Sum());
        var somersD = Multiply(netSlopes, sums).Sum() / pairs;
        _influences = [.. netSlopes.Zip(pairSlopes, (net, comparable) => (net - somersD * comparable) / pairs)];
        SignalToNoise = pairs / 2 / Math.Sqrt(AddSquares(Multiply(pairSlopes, noises)));
        ProductVariance = AddProductVariances(noises, somersD) / (pairs * pairs);
        Correction = table.Total([.. Multiply(_influences, sums)], RankSum.ScorePositions, _ => true);
        var noiseVariance = AddSquares(Multiply(_influences, noises));
        LargestInfluence = Math.Max(1e-12, table.BoundCombination(_influences));
        var ofTable = new NoisyEstimate((1 + somersD) / 2, AddSamplingVariances(sums), noiseVariance);
        Estimate = influences is { } sum ? Refine(ofTable, sum) : ofTable;
    }

    public NoisyEstimate Estimate { get; }

    /// <summary>The number of comparable pairs, in standard deviations of its noise.</summary>
    public double SignalToNoise { get; }

    /// <summary>The part of the noise's variance that comes from multiplying two noises.</summary>
    public double ProductVariance { get; }

    /// <summary>What the positions within the bins add to the estimate.</summary>
    public double Correction { get; }

    /// <summary>No <see cref="GetInfluence"/> is further from 0.</summary>
    public double LargestInfluence { get; }

    public double Value => Math.Clamp(Estimate.Value, 0, 1);

    public Interval Interval
    {
        get
        {
            var (_, low, high) = Estimate.ClampInterval(ValueRange.YesOrNo);
            return new Interval(low, high);
        }
    }

    /// <summary>How far the influences of patients in the middle of their cells lie apart.</summary>
    public double InfluenceRange
    {
        get
        {
            var ofCells = _influences.Where((_, k) => _table.Entries[k].Sum == RankSum.Patients).ToList();
            return ofCells.Max() - ofCells.Min();
        }
    }

    /// <summary>How much one more such patient would raise the estimate.</summary>
    /// <inheritdoc cref="RankTable.Add" path="/param"/>
    public double GetInfluence(ReadOnlySpan<double> prediction, double outcome) =>
        _table.Combine(prediction, outcome, _influences);

    private static IEnumerable<double> Multiply(IEnumerable<double> values, double[] factors) =>
        values.Zip(factors, (value, factor) => value * factor);

    private static double AddSquares(IEnumerable<double> values) => values.Sum(value => value * value);

    private NoisyEstimate Refine(NoisyEstimate ofTable, NoisyEstimate influences)
    {
        var ofPairs = ofTable.NoiseVariance / Math.Max(1, SignalToNoise * SignalToNoise);
        var variance = LargestInfluence * LargestInfluence * influences.NoiseVariance + ProductVariance + ofPairs;
        var share = ofTable.NoiseVariance / (ofTable.NoiseVariance + variance);
        var value = ofTable.Value + share * LargestInfluence * influences.Value;
        return new NoisyEstimate(value, ofTable.SamplingVariance, share * variance);
    }

    private double AddSamplingVariances(double[] sums) => _table.Entries.Select((entry, k) =>
    {
        var patients = Math.Max(0, sums[k - (int)entry.Sum]);
        return patients * _influences[k] * _influences[k] * (entry.Sum == RankSum.Patients ? 1 : PositionVariance);
    }).Sum();

    private double AddProductVariances(double[] noises, double somersD)
    {
        var variance = 0.0;
        foreach (var (row, one) in _table.Entries.Index())
        {
            for (var column = 0; column < row; column++)
            {
                var (pairs, net) = _table.Pair(one, _table.Entries[column]);
                var change = (net - somersD * pairs) * noises[row] * noises[column];
                variance += change * change;
            }
        }
        return variance;
    }
}
