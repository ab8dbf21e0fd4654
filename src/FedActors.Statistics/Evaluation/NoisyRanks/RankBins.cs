using System.Collections.Immutable;

namespace FedActors.Statistics.Evaluation.NoisyRanks;

/// <summary>Ranges of a value that hold about equally many patients. Each includes its upper end.</summary>
internal sealed class RankBins
{
    private readonly RankScale _scale;
    private readonly ImmutableArray<double> _ranks;

    /// <param name="count">The number of bins without the cuts.</param>
    /// <param name="cuts">Each must end a bin. It replaces an end that is near it.</param>
    public RankBins(RankScale scale, int count, params ImmutableArray<double> cuts)
    {
        _scale = scale;
        var quantiles = Enumerable.Range(1, count - 1).Select(bin => (double)bin / count)
            .Where(rank => !cuts.Any(cut => Math.Abs(scale.FindRank(cut) - rank) < 0.5 / count));
        Ends = [.. quantiles.Select(scale.FindValue).Concat(cuts).Order()];
        _ranks = [0, .. Ends.Select(scale.FindRank), 1];
    }

    /// <summary>The upper end of each bin but the last.</summary>
    public ImmutableArray<double> Ends { get; }

    public int Count => Ends.Length + 1;

    public int FindBin(double value)
    {
        var bin = 0;
        foreach (var end in Ends)
            bin += value > end ? 1 : 0;
        return bin;
    }

    /// <summary>Where a value ranks within its bin, from -1 to 1.</summary>
    public double FindPosition(int bin, double value) =>
        Math.Clamp(2 * (_scale.FindRank(value) - _ranks[bin]) / GetWidth(bin) - 1, -1, 1);

    /// <summary>The mean value in a bin. Its patients are taken to spread evenly around their mean position, as far as
    /// the bin allows.</summary>
    public double EstimateMean(int bin, double meanPosition)
    {
        const int Points = 16;
        var centre = Math.Clamp(meanPosition, -1, 1);
        return Enumerable.Range(0, Points)
            .Average(point => FindValue(bin, centre + (1 - Math.Abs(centre)) * ((2 * point + 1.0) / Points - 1)));
    }

    /// <summary>The share of a bin's pairs that have equal values, if all values are multiples of a step.</summary>
    public double EstimateTies(int bin, double step)
    {
        var middle = FindValue(bin, position: 0);
        return Math.Min(1, (_scale.FindRank(middle + step / 2) - _scale.FindRank(middle - step / 2)) / GetWidth(bin));
    }

    private double FindValue(int bin, double position) =>
        _scale.FindValue(_ranks[bin] + GetWidth(bin) * (1 + position) / 2);

    private double GetWidth(int bin) => Math.Max(1e-12, _ranks[bin + 1] - _ranks[bin]);
}
