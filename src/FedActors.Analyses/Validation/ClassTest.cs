using System.Collections.Immutable;
using FedActors.Analyses.Groups;
using FedActors.Core.Evaluation;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Validation;

/// <summary>Tests probabilities of several classes. Each class has a histogram against the others.</summary>
internal sealed class ClassTest(ImmutableArray<string> names) : ModelTest
{
    private const int Influence = 0, Accuracy = 1, Loss = 2;

    // Nobody reads a larger table of confusions.
    private const int MostTabulated = 30;

    private readonly int _classes = names.Length;
    private readonly int _bins = Math.Clamp(8 * Bins / names.Length, 128, Bins);

    internal override int HistogramLength => 2 * _bins * _classes;

    internal override Tally CreateTally() =>
        Tally.Create(_classes <= MostTabulated ? _classes * _classes : 0, 3 * RatioSums.Length);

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
        var ranks = RankClasses(histogram);
        var truth = Array.ConvertAll(rows.Truth.Labels.ToArray(), label => (int)label);
        int[] said = [.. rows.Answers.ToArray().Chunk(_classes).Select(own => Array.IndexOf(own, own.Max()))];
        RatioSums.AddMean(tally, Influence, rows, row =>
            ranks.Select((rank, k) => rank.GetInfluence(FindBin(rows, row, k), truth[row] == k)).Sum());
        RatioSums.AddShare(tally, Accuracy, rows, row => said[row] == truth[row], _ => true);
        RatioSums.AddMean(tally, Loss, rows, row => ComputeLoss(rows.Answers.Span[row * _classes + truth[row]]));
        if (_classes > MostTabulated)
            return;
        // A patient counts once in each cell.
        var cells = truth.Select((label, row) => (Patient: rows.PatientsOf(row + 1), At: label * _classes + said[row]));
        foreach (var cell in cells.Distinct())
            tally.Counts[cell.At]++;
    }

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        var ranks = RankClasses(histogram).FindAll(rank => double.IsFinite(rank.Auroc));
        if (ranks.Count == 0)
            return result;
        var accuracy = RatioSums.Read(tally, Accuracy);
        var auroc = ranks.Average(rank => rank.Auroc);
        var error = accuracy.Denominator * RatioSums.Read(tally, Influence).Error / ranks.Count;
        var smallestClass = ranks.Min(rank => rank.Positives) * accuracy.Patients / accuracy.Denominator;
        result = result with
        {
            Metrics = new TestedMetrics
            {
                N = (long)accuracy.Denominator,
                MacroAuroc = auroc,
                MacroAurocInterval = RatioEstimate.BoundPairs(auroc, error, smallestClass * (ranks.Count - 1)),
                Accuracy = accuracy.Value,
                AccuracyInterval = accuracy.BoundShare(),
                LogLoss = RatioSums.Read(tally, Loss).Value,
            },
        };
        if (_classes > MostTabulated)
            return result;
        var cells = new SmallCounts(result.MinimumCount).HideParts(tally.Counts);
        var rows = cells.Chunk(_classes).Select((counts, k) => new ResultRow([names[k]], counts));
        return result.Add(new ResultTable("confusion", ["truth", .. names], [.. rows]));
    }

    private List<Ranks> RankClasses(double[] histogram) =>
        [.. histogram.Chunk(2 * _bins).Select(own => new Ranks(own))];

    private int FindBin(Predictions rows, int row, int k) =>
        FindBin(Logit(rows.Answers.Span[row * _classes + k]) - Logit(1.0 / _classes), _bins);
}
