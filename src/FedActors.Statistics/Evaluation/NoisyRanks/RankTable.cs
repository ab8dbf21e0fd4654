//  The AUROC and Harrell's C from one noisy table
//      A patient belongs to one cell: a bin of the score, an interval of time, and whether they had the event. They add
//      1 to the cell, and their positions within the bin and the interval. Yes or no has one interval, whose times tie.
//  Pairs:    patients in different bins have a known order. Within a bin, the chance that one ranks above the other is
//            1/2 plus half the difference of their positions. That is exact for evenly spread and for equal scores, so
//            a few bins suffice. Intervals of time work the same way.
//  Sensitivity:  the positions lie between -1 and 1, and the squares of the three weights add up to at most 1. All
//            other cells get 0. So a row's vector is at most as long as its weight, whatever the bins are.
//  Noise:    negative counts stay in all sums, so that the noise has the mean 0.

using System.Collections.Immutable;

namespace FedActors.Statistics.Evaluation.NoisyRanks;

/// <summary>What a number of a <see cref="RankTable"/> adds up.</summary>
internal enum RankSum
{
    Patients = 0,
    ScorePositions = 1,
    TimePositions = 2,
}

/// <summary>One number of a <see cref="RankTable"/>.</summary>
internal readonly record struct RankEntry(int Bin, int Interval, bool IsEvent, RankSum Sum);

/// <summary>The layout of the table. It depends only on the job and on earlier noisy sums.</summary>
internal sealed class RankTable
{
    /// <summary>The longest table for yes or no.</summary>
    public const int MaxRiskLength = (MaxRiskBins + 1) * 2 * 2;

    /// <summary>The longest table for survival.</summary>
    public const int MaxSurvivalLength = MaxScoreBins * (MaxIntervals + TimeToEvent.BaselineHazard.MaxTimes) * 2 * 3;

    private const int MinRiskBins = 4, MaxRiskBins = 30;
    private const int MinScoreBins = 6, MaxScoreBins = 15;
    private const int MinIntervals = 2, MaxIntervals = 16;

    // One for each RankSum.
    private readonly ImmutableArray<double> _weights;

    // For each interval: the share of its pairs with equal times.
    private readonly ImmutableArray<double> _ties;

    private RankTable(RankBins scores, RankBins? times, ImmutableArray<double> ties, ImmutableArray<double> weights)
    {
        Scores = scores;
        Times = times;
        _ties = ties;
        _weights = weights;
        Entries =
        [
            .. from bin in Enumerable.Range(0, scores.Count)
               from interval in Enumerable.Range(0, ties.Length)
               from isEvent in (bool[])[false, true]
               from sum in Enum.GetValues<RankSum>().Take(weights.Length)
               select new RankEntry(bin, interval, isEvent, sum),
        ];
    }

    public RankBins Scores { get; }

    /// <summary>Null for yes or no.</summary>
    public RankBins? Times { get; }

    /// <summary>In the order of the vector.</summary>
    public ImmutableArray<RankEntry> Entries { get; }

    public int Length => Entries.Length;

    /// <summary>The bins grow with the root of the signal, so both their error and their noise vanish.</summary>
    /// <param name="signal">The patients with the rarer outcome, divided by the noise of a total.</param>
    public static RankTable ForRisks(RankScale risks, double signal, params ImmutableArray<double> cuts)
    {
        var bins = (int)Math.Clamp(TakeRoot(signal) / 2, MinRiskBins, MaxRiskBins);
        // This share of the squared weights gives a typical AUROC the least noise.
        var ofPositions = 1 / (1 + 0.7 * bins);
        ImmutableArray<double> weights = [Math.Sqrt(1 - ofPositions), Math.Sqrt(ofPositions)];
        return new RankTable(new RankBins(risks, bins, cuts), times: null, ties: [1], weights);
    }

    /// <summary>The number of its bins is a multiple of 3.</summary>
    /// <param name="signal">The events, divided by the noise of a total.</param>
    /// <param name="timeStep">All times are multiples of it; 0 if it is unknown.</param>
    public static RankTable ForSurvival(
        RankScale scores, RankScale times, double signal, double timeStep, params ImmutableArray<double> cuts)
    {
        var bins = Math.Clamp(3 * (int)Math.Min(MaxScoreBins, TakeRoot(signal) / 7), MinScoreBins, MaxScoreBins);
        var intervals = new RankBins(times, (int)Math.Clamp(TakeRoot(signal) / 4, MinIntervals, MaxIntervals), cuts);
        var ties = Enumerable.Range(0, intervals.Count).Select(interval => intervals.EstimateTies(interval, timeStep));
        return new RankTable(new RankBins(scores, bins), intervals, [.. ties], weights: [0.89, 0.37, 0.26]);
    }

    /// <summary>The factor with which the vector holds a sum.</summary>
    public double GetWeight(RankSum sum) => _weights[(int)sum];

    /// <param name="prediction">Begins with the score. For survival, it ends with the time.</param>
    public void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector)
    {
        Span<double> values = stackalloc double[_weights.Length];
        var first = Place(prediction, outcome, values);
        for (var k = 0; k < values.Length; k++)
            vector[first + k] += weight * _weights[k] * values[k];
    }

    /// <summary>The sum of a row's values, each times the factor of its entry.</summary>
    /// <inheritdoc cref="Add" path="/param"/>
    public double Combine(ReadOnlySpan<double> prediction, double outcome, ImmutableArray<double> factors)
    {
        Span<double> values = stackalloc double[_weights.Length];
        var first = Place(prediction, outcome, values);
        var sum = 0.0;
        for (var k = 0; k < values.Length; k++)
            sum += factors[first + k] * values[k];
        return sum;
    }

    /// <summary>The furthest that <see cref="Combine"/> can be from 0.</summary>
    public double BoundCombination(ImmutableArray<double> factors) =>
        factors.Chunk(_weights.Length).Max(cell => cell.Sum(Math.Abs));

    /// <summary>The totals without their weights.</summary>
    public double[] Read(double[] totals) => [.. Entries.Select((entry, k) => totals[k] / GetWeight(entry.Sum))];

    /// <summary>Adds up the chosen entries of one kind.</summary>
    /// <param name="sums">From <see cref="Read"/>.</param>
    public double Total(double[] sums, RankSum sum, Func<RankEntry, bool> isChosen) =>
        sums.Where((_, k) => Entries[k].Sum == sum && isChosen(Entries[k])).Sum();

    /// <summary>What the product of two entries adds to the comparable pairs, and to the concordant less the discordant
    /// ones.</summary>
    public (double Pairs, double Net) Pair(RankEntry one, RankEntry other)
    {
        if (!(one.IsEvent || other.IsEvent) || !CanOrder(one, other) || !CanOrder(other, one))
            return (0, 0);
        var forwards = Precede(one, other);
        var backwards = Precede(other, one);
        var positions = Count(one, RankSum.ScorePositions) + Count(other, RankSum.ScorePositions);
        return (positions == 0 ? forwards + backwards : 0, (forwards - backwards) * Outrank(one, other));
    }

    private static double TakeRoot(double signal) => Math.Sqrt(Math.Max(0, signal));

    private static int Count(RankEntry entry, RankSum sum) => entry.Sum == sum ? 1 : 0;

    // A position orders only the patients of its own bin or interval. So most pairs of entries add nothing.
    private static bool CanOrder(RankEntry one, RankEntry other) => one.Sum switch
    {
        RankSum.Patients => true,
        RankSum.ScorePositions => other.Sum == RankSum.Patients && one.Bin == other.Bin,
        _ => other.Sum == RankSum.Patients && one.Interval == other.Interval,
    };

    // The chance that the first score is higher, less the chance that it is lower.
    private static double Outrank(RankEntry one, RankEntry other)
    {
        var own = Count(one, RankSum.ScorePositions);
        var others = Count(other, RankSum.ScorePositions);
        if (one.Bin != other.Bin)
            return own + others == 0 ? Math.Sign(one.Bin - other.Bin) : 0;
        return own * Count(other, RankSum.Patients) - others * Count(one, RankSum.Patients);
    }

    // The chance that the first patient has the event while the other one is at risk and has none.
    private double Precede(RankEntry one, RankEntry other)
    {
        if (!one.IsEvent || one.Interval > other.Interval)
            return 0;
        var own = Count(one, RankSum.TimePositions);
        var others = Count(other, RankSum.TimePositions);
        if (one.Interval < other.Interval)
            return own + others == 0 ? 1 : 0;
        var ties = _ties[one.Interval];
        if (own + others > 0)
            return (others - own) * (1 - ties) / 2;
        return (1 - ties) / 2 + (other.IsEvent ? 0 : ties);
    }

    // Writes a row's values, and returns the entry of the first one.
    private int Place(ReadOnlySpan<double> prediction, double outcome, Span<double> values)
    {
        var bin = Scores.FindBin(prediction[0]);
        var interval = Times?.FindBin(prediction[^1]) ?? 0;
        values[(int)RankSum.Patients] = 1;
        values[(int)RankSum.ScorePositions] = Scores.FindPosition(bin, prediction[0]);
        if (Times is not null)
            values[(int)RankSum.TimePositions] = Times.FindPosition(interval, prediction[^1]);
        return (2 * (bin * _ties.Length + interval) + (outcome == 1 ? 1 : 0)) * values.Length;
    }
}
