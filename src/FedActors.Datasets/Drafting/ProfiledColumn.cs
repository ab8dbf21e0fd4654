using FedActors.Core.Profiles;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Datasets.Drafting;

/// <summary>Draws synthetic values from a column's histogram over all hospitals.</summary>
/// <param name="weights">One for each bin, and then one for the missing values.</param>
internal sealed class ProfiledColumn(DeclaredColumn column, ProfileHistogram histogram, double[] weights)
{
    /// <summary>Null if the profiles show nothing about this column but noise.</summary>
    public static ProfiledColumn? Pool(DeclaredColumn column, IReadOnlyList<DatasetProfile> profiles)
    {
        var bins = HistogramBins.Choose(column);
        var alike = profiles.Where(profile => profile.Find(column.Name)?.HasSameBins(bins) == true).ToList();
        if (bins.Bins.Length == 1 || alike.Count == 0)
            return null;
        var histograms = alike.ConvertAll(profile => profile.Find(column.Name)!);
        var totals = Enumerable.Range(0, bins.Bins.Length).Select(bin => histograms.Sum(one => (double)one.Counts[bin]))
            .Append(histograms.Sum(one => (double)one.Missing));
        // Otherwise noise would put patients into ranges where there are none.
        var noise = 1.5 * Math.Sqrt(alike.Sum(profile => profile.CountMargin * profile.CountMargin));
        double[] weights = [.. totals.Select(total => total > noise ? total : 0)];
        return weights.SkipLast(1).Sum() > 0 ? new ProfiledColumn(column, bins, weights) : null;
    }

    /// <summary>The index of the weight in which a position from 0 to 1 falls.</summary>
    public static int Choose(double[] weights, double position)
    {
        var rest = position * weights.Sum();
        var index = 0;
        while (index < weights.Length - 1 && rest >= weights[index])
            rest -= weights[index++];
        return index;
    }

    public string Draw(SplitMix64 random)
    {
        var bin = Choose(weights, random.NextUniform());
        if (bin == histogram.Bins.Length)
            return column.Missing.FirstOrDefault("");
        return column.Type switch
        {
            ColumnType.Category => column.Values[bin],
            ColumnType.Boolean => Invariant($"{bin}"),
            _ => Invariant($"{DrawNumber(bin, random.NextUniform()):R}"),
        };
    }

    private double DrawNumber(int bin, double position)
    {
        var edges = histogram.Edges;
        var low = bin > 0 ? edges[bin - 1] : column.Minimum ?? edges[0] - Math.Max(1, Math.Abs(edges[0]));
        var high = bin < edges.Length ? edges[bin] : column.Maximum ?? edges[^1] + Math.Max(1, Math.Abs(edges[^1]));
        var number = low + (high - low) * position;
        var rounded = column.Step % 1 == 0 && high - low >= 1 ? Math.Floor(number) : NumberText.Round(number, 4);
        return Math.Clamp(rounded, low, high);
    }
}
