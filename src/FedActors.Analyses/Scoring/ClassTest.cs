using System.Collections.Immutable;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Models;
using FedActors.Core.Results;

namespace FedActors.Analyses.Scoring;

/// <summary>Tests probabilities of several classes. Each class has a histogram against the others.</summary>
internal sealed class ClassTest(ImmutableArray<string> names) : ModelTest
{
    // Nobody reads a larger table of confusions.
    private const int MostTabulated = 30;

    private readonly int _classes = names.Length;
    private readonly int _bins = Math.Clamp(8 * Bins / names.Length, 128, Bins);

    internal override int HistogramLength => 2 * _bins * _classes;

    internal override Tally CreateTally() =>
        Tally.Create(_classes <= MostTabulated ? _classes * _classes : 0, RiskRatios.Count * RatioSums.Length);

    internal override void CountScores(Predictions rows, double[] histogram)
    {
        for (var row = 0; row < rows.Truth.Rows; row++)
        {
            for (var k = 0; k < _classes; k++)
            {
                var side = rows.Truth.Labels[row] == k ? 1 : 0;
                histogram[(2 * k + side) * _bins + FindBin(rows, row, k)]++;
            }
        }
    }

    internal override void Measure(Predictions rows, double[] histogram, Tally tally)
    {
        RiskRatios.Measure(rows, RankClasses(histogram), (row, k) => FindBin(rows, row, k), tally);
        if (_classes > MostTabulated)
            return;
        // A patient counts once in each cell.
        var cells = Enumerable.Range(0, rows.Truth.Rows).Select(row => (
            Patient: rows.PatientsOf(row + 1),
            At: (int)rows.Truth.Labels[row] * _classes + rows.FindMostProbable(row)));
        foreach (var cell in cells.Distinct())
            tally.Counts[cell.At]++;
    }

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        var ranks = RankClasses(histogram).FindAll(rank => double.IsFinite(rank.Auroc));
        if (ranks.Count == 0)
            return result;
        var accuracy = RiskRatios.ReadAccuracy(tally);
        var smallestClass = ranks.Min(rank => rank.Positives) * accuracy.Patients / accuracy.Denominator;
        result = result.WithMetrics(RiskRatios.ReadSeveral(tally, ranks, smallestClass));
        if (_classes > MostTabulated)
            return result;
        var cells = new SmallCounts(result.MinimumCount).HideParts(tally.Counts);
        var rows = names.Zip(cells.Chunk(_classes), (truth, counts) =>
            new ConfusionRow(truth, [.. names.Zip(counts, (name, count) => new NamedValue(name, count))]));
        return result.Add(ConfusionRow.Table.Write(rows));
    }

    private List<Ranks> RankClasses(double[] histogram) =>
        [.. histogram.Chunk(2 * _bins).Select(own => new Ranks(own))];

    private int FindBin(Predictions rows, int row, int k) =>
        FindBin(Logit(rows.GetAnswer(row, k)) - Logit(1.0 / _classes), _bins);
}
