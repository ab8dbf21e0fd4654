using System.Collections.Immutable;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Profiles;

/// <summary>The bins of a profile. They follow from the public dictionary alone, so hospitals share them.</summary>
public static class HistogramBins
{
    private const int MaxEqualBins = 16;
    private const int MaxValues = 50;

    // 1, 2 and 5 times each power of ten from 0.000001 to 1,000,000,000.
    private static readonly ImmutableArray<double> RoundNumbers =
    [
        .. from exponent in Enumerable.Range(-6, 16)
           from digit in new[] { 1, 2, 5 }
           select NumberText.Round(digit * Math.Pow(10, exponent), 1),
    ];

    /// <summary>The column's histogram, without counts. A file, or a category with many values, has a single bin.
    /// </summary>
    public static ProfileHistogram Choose(DeclaredColumn column)
    {
        var edges = column.Type == ColumnType.Number ? ChooseEdges(column) : [];
        ImmutableArray<string> bins = column switch
        {
            { Type: ColumnType.Boolean } => ["no", "yes"],
            { Type: ColumnType.Category, Values.Length: > 0 and <= MaxValues } => column.Values,
            _ when edges.IsEmpty => ["(any value)"],
            _ => NameRanges(edges),
        };
        return new ProfileHistogram(column.Name, bins, edges, Counts: [], Missing: 0);
    }

    private static ImmutableArray<double> ChooseEdges(DeclaredColumn column)
    {
        var min = column.Minimum ?? double.NegativeInfinity;
        var max = column.Maximum ?? double.PositiveInfinity;
        var finest = column.Step ?? 0;
        var width = RoundNumbers.FirstOrDefault(round => round >= Math.Max((max - min) / MaxEqualBins, finest));
        var edges = width > 0 ? ListEqualEdges(min, width, finest) : ListGrowingEdges();
        // A score's highest value gets a bin of its own.
        return [.. edges.Where(edge => edge > min && (edge < max || edge == max && width == finest)).Distinct()];
    }

    // A generous maximum would put all patients into the first bin, whatever their unit. So that bin is divided too.
    private static IEnumerable<double> ListEqualEdges(double min, double width, double finest)
    {
        var first = Math.Floor(min / width);
        var equal = Enumerable.Range(1, MaxEqualBins + 1).Select(bin => NumberText.Round((first + bin) * width, 12));
        var small = RoundNumbers.Where(round => round < width && round >= Math.Max(width / 100, finest));
        return first == 0 ? small.Concat(equal) : equal;
    }

    private static IEnumerable<double> ListGrowingEdges() =>
        [-100, -10, -1, 0, .. RoundNumbers.Where(round => round is >= 0.1 and <= 10_000), 100_000];

    private static ImmutableArray<string> NameRanges(ImmutableArray<double> edges) =>
    [
        $"below {NumberText.Of(edges[0])}",
        .. edges.Zip(edges.Skip(1), (from, to) => $"{NumberText.Of(from)} to <{NumberText.Of(to)}"),
        $"{NumberText.Of(edges[^1])} or more",
    ];
}
