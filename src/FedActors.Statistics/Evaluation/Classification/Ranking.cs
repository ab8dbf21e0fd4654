namespace FedActors.Statistics.Evaluation.Classification;

/// <summary>The place of each row among all rows, for each output of a model.</summary>
/// <param name="FindBin">Gives the bin of a row for an output.</param>
internal sealed record Ranking(Ranks[] Ranks, Func<int, int, int> FindBin)
{
    /// <summary>For an outcome without an AUROC.</summary>
    public static Ranking None { get; } = new([], (_, _) => 0);

    /// <summary>Each different score of these rows is a bin.</summary>
    public static Ranking RankExactly(Predictions rows, int outputs)
    {
        var ranks = new Ranks[outputs];
        var bins = new int[outputs][];
        foreach (var output in Enumerable.Range(0, outputs))
        {
            double[] scores = [.. Enumerable.Range(0, rows.Truth.Rows).Select(row => rows.GetValue(row, output))];
            ranks[output] =
                Classification.Ranks.RankExactly(scores, row => rows.IsPositive(row, output), out bins[output]);
        }
        return new Ranking(ranks, (row, output) => bins[output][row]);
    }

    /// <summary>Counts rows into a histogram. Each output has the bins of its negatives, then those of its positives.
    /// </summary>
    /// <param name="findBin">As <see cref="FindBin"/>.</param>
    public static void Count(Predictions rows, Func<int, int, int> findBin, int bins, double[] histogram)
    {
        var outputs = histogram.Length / (2 * bins);
        for (var row = 0; row < rows.Truth.Rows; row++)
        {
            for (var output = 0; output < outputs; output++)
            {
                var side = rows.IsPositive(row, output) ? 1 : 0;
                histogram[(2 * output + side) * bins + findBin(row, output)]++;
            }
        }
    }

    /// <summary>The ranks of each output, from <see cref="Count"/> or from a sum of such histograms.</summary>
    public static Ranks[] Read(double[] histogram, int bins) =>
        [.. histogram.Chunk(2 * bins).Select(own => new Ranks(own))];
}
