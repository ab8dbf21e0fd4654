//  Differentially private estimation of a centre and a scale
//      A mean is only as precise as the bound on its rows. So each pass measures the mean within the last radius, and
//      then the radius around the new mean. A column whose spread is small beside the others is widened.
//  Source:   Biswas, Dong, Kamath, Ullman, "CoinPress", NeurIPS 2020.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Learning.Evaluation;

namespace FedActors.Learning.DpAuto;

/// <summary>The next sum that a <see cref="LocationScale"/> needs.</summary>
internal enum LocationStage { Mean, Radius, Spreads, Done }

/// <summary>A centre and a scale for rows of numbers. Distances are measured in (row - centre) * gains.</summary>
/// <param name="Gains">One factor for each column. A column with the gain 0 takes no part.</param>
/// <param name="MayWiden">For each column, whether a later sum may raise its gain.</param>
internal sealed record LocationScale(
    ImmutableArray<double> Centre, ImmutableArray<double> Gains, ImmutableArray<bool> MayWiden)
{
    /// <summary>Enough passes for columns whose ranges are declared.</summary>
    public const int UsualPasses = 3;

    /// <summary>The most sums that measure the spreads.</summary>
    public const int MaxWidenings = 3;

    // The centre is good enough if its error is below this share of the radius.
    private const double MaxRelativeError = 0.25;

    // A mean clips rows at this many radii.
    private const double ClipRadii = 1.2;

    // The noise or a wrong centre can hide a column's true spread. So a column is measured again if it has gained this
    // much and lies this many spreads from its origin. Nearer to that, the histogram of magnitudes has found its size.
    private const double LargeGain = 4, FarSpreads = 4;

    // A column is widened to this share of the widest one, by at most MaxGain. Smaller gains are not worth a pass.
    private const double MinRelativeSpread = 1;
    private const double MaxGain = 30;
    private const double MinGain = 1.5;

    // Rows that are all equal must not give huge weights.
    private const double MinRadius = 1e-3;

    public LocationStage Stage { get; init; }

    /// <summary>The mean distance of the rows from the centre.</summary>
    public double Radius { get; init; } = 1 / ClipRadii;

    /// <summary>The expected distance of the centre from the true mean.</summary>
    public double Error { get; init; } = 1;

    public int Passes { get; init; }

    public int MaxPasses { get; init; } = UsualPasses;

    /// <summary>For each column that may widen, the value that stands for 0 or for the end of its range nearest to 0.
    /// </summary>
    public ImmutableArray<double> Origins { get; init; } = [];

    /// <summary>How many more sums may measure the spreads.</summary>
    public int Widenings { get; init; } = 1;

    /// <summary>Whether the columns that may not widen, which are the indicators, keep up with the others. That is
    /// needed if no declared range limits the widest column.</summary>
    public bool WidensIndicators { get; init; }

    /// <summary>For each column, the share of the rows with a value. The others lie at the centre.</summary>
    public ImmutableArray<double> Known { get; init; } = [];

    /// <summary>The numbers in the next sum.</summary>
    public int Length => Stage == LocationStage.Radius ? 1 : Centre.Length;

    /// <summary>The columns that take part.</summary>
    public int UsedColumns => Gains.Count(gain => gain > 0);

    // The distance that has the length 1 in the next sum. Few rows lie further than ClipRadii from any centre.
    private double Bound =>
        Stage == LocationStage.Radius ? Math.Min(2 * Radius, Math.Max(ClipRadii, Radius)) : ClipRadii * Radius;

    /// <summary>The most sums of one location: two in each pass, and those for the spreads.</summary>
    public static int CountMaxSums(int passes) => 2 * passes + MaxWidenings;

    /// <summary>Nothing is known but the longest length of a row.</summary>
    public static LocationScale Begin(double longestRow, ImmutableArray<bool> mayWiden) =>
        new([.. new double[mayWiden.Length]], [.. mayWiden.Select(_ => 1 / longestRow)], mayWiden)
        {
            Known = [.. mayWiden.Select(_ => 1.0)],
        };

    /// <summary>Multiplies each centred column for a layer of neurons. A typical column then has the deviation 0.6.
    /// </summary>
    public ImmutableArray<double> FindLayerGains()
    {
        var factor = 0.6 * Math.Sqrt(UsedColumns) / Radius;
        return [.. Gains.Select(gain => factor * gain)];
    }

    /// <summary>Writes what a patient with this row adds to the next sum, before the clip.</summary>
    /// <param name="row">Overwritten.</param>
    public void WriteContribution(Span<double> row, Span<double> vector)
    {
        TensorPrimitives.Subtract(row, Centre.AsSpan(), row);
        TensorPrimitives.Multiply(row, Gains.AsSpan(), row);
        TensorPrimitives.Divide(row, Bound, row);
        if (Stage == LocationStage.Radius)
            vector[0] = Math.Sqrt(DeterministicSum.Dot(row, row));
        else if (Stage == LocationStage.Spreads)
            TensorPrimitives.Abs(row, vector);
        else
            row.CopyTo(vector);
    }

    /// <summary>The location after its next sum.</summary>
    /// <param name="countError">The noise of the number of patients, as a share of that number.</param>
    public LocationScale Update(NoisyMeans means, double countError) => Stage switch
    {
        LocationStage.Mean => MoveCentre(means, countError),
        LocationStage.Radius => UpdateRadius(means),
        _ => Widen(means),
    };

    // The old centre and the new mean are weighted by their precision.
    private LocationScale MoveCentre(NoisyMeans means, double countError)
    {
        var noise = Bound * means.Noise;
        var variance = UsedColumns * noise * noise;
        var weight = Error * Error / (Error * Error + variance);
        var shift = KeepUsed(means.Values.Zip(Known, (mean, known) => weight * Bound * mean / known));
        var moves = KeepUsed(shift.Zip(Gains, (distance, gain) => distance / gain));
        var countVariance = DeterministicSum.Dot(shift, shift) * countError * countError;
        return this with
        {
            Centre = [.. Centre.Zip(moves, (centre, move) => centre + move)],
            Error = Math.Sqrt(weight * variance + countVariance),
            Passes = Passes + 1,
            Stage = LocationStage.Radius,
        };
    }

    private LocationScale UpdateRadius(NoisyMeans means)
    {
        var resized = this with { Radius = Math.Max(MinRadius, Bound * means.ReadProportion(0)) };
        var next = resized.ChooseNextStage();
        var isLastChance = next == LocationStage.Done || Passes == MaxPasses - 1;
        return resized with { Stage = isLastChance && MayWiden.Contains(true) ? LocationStage.Spreads : next };
    }

    // The noise is added to each spread, so that no column is widened by chance.
    private LocationScale Widen(NoisyMeans means)
    {
        var spreads = KeepUsed(means.Values.Select(mean => Math.Max(0, mean) + 2 * means.Noise));
        var targetSpread = MinRelativeSpread * spreads.Max();
        var factors = KeepUsed(spreads.Select((spread, column) => ChooseGain(column, spread, targetSpread)));
        if (factors.Max() < MinGain)
            return this with { MayWiden = [.. new bool[Centre.Length]], Stage = ChooseNextStage() };

        var mayRepeat = Widenings > 1 && Passes + 1 < MaxPasses;
        double[] widened = [.. spreads.Zip(factors, (spread, factor) => spread * factor)];
        return this with
        {
            MayWiden = [.. MayWiden.Select((mayWiden, column) => mayRepeat && mayWiden && MayBeNarrower(column))],
            Widenings = Widenings - 1,
            WidensIndicators = false,
            Gains = [.. Gains.Zip(factors, (gain, factor) => gain * factor)],
            Radius =
                Radius * Math.Sqrt(DeterministicSum.Dot(widened, widened) / DeterministicSum.Dot(spreads, spreads)),
            Error = Error * Math.Sqrt(DeterministicSum.Dot(factors, factors) / UsedColumns),
            Stage = LocationStage.Mean,
        };

        bool MayBeNarrower(int column) => factors[column] >= LargeGain
            && Math.Abs(Centre[column] - Origins[column]) * Gains[column] / Bound > FarSpreads * spreads[column];
    }

    // An indicator counts as balanced, because widening a rare one would only make its few patients' rows long.
    private double ChooseGain(int column, double spread, double targetSpread)
    {
        if (MayWiden[column])
            return Math.Clamp(targetSpread / spread, 1, MaxGain);
        var balancedSpread = 0.5 * Gains[column] / Bound;
        return WidensIndicators ? Math.Clamp(targetSpread / balancedSpread, 1, MaxGain) : 1;
    }

    private double[] KeepUsed(IEnumerable<double> values) =>
        [.. values.Zip(Gains, (value, gain) => gain > 0 ? value : 0)];

    private LocationStage ChooseNextStage() =>
        Error < MaxRelativeError * Radius || Passes == MaxPasses ? LocationStage.Done : LocationStage.Mean;
}
