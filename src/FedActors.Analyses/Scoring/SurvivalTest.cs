using FedActors.Analyses.Groups;
using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;
using FedActors.Core.Results;

namespace FedActors.Analyses.Scoring;

/// <summary>Tests relative hazards: the C-index, and a Kaplan-Meier curve for each third of the risks.</summary>
/// <param name="times">Of the times of observation. They decide the grid of the curves.</param>
internal sealed class SurvivalTest(Spread times) : ModelTest
{
    /// <summary>The number of ratios that <see cref="MeasurePairs"/> adds.</summary>
    internal const int PairRatios = 2;

    private const int Pairs = 0, Events = 1;
    private const int Steps = 200;

    private static readonly string[] Thirds = ["low", "middle", "high"];

    internal override int HistogramLength => Bins;

    // For each third and each step of time: the rows at risk, and their events.
    internal override Tally CreateTally() => Tally.Create(2 * Steps * Thirds.Length, PairRatios * RatioSums.Length);

    internal override void CountScores(Predictions rows, double[] histogram)
    {
        foreach (var hazard in rows.Answers.Span)
            histogram[FindBin(hazard)]++;
    }

    internal override void Measure(Predictions rows, double[] histogram, Tally tally)
    {
        var truth = rows.Truth;
        MeasurePairs(rows, tally);
        var thirds = Divide(histogram, Thirds.Length);
        var width = ChooseWidth();
        for (var row = 0; row < truth.Rows; row++)
        {
            var counts = tally.Counts.AsSpan(2 * Steps * thirds[FindBin(rows.Answers.Span[row])], 2 * Steps);
            var first = RoundUp(Concordance.GetEntry(truth, row));
            var last = Math.Max(0, RoundUp(truth.Times[row]) - 1);
            if (truth.Labels[row] == 1 && last < Steps)
            {
                counts[Steps + last]++;
                first = Math.Min(first, last);
            }
            for (var step = first; step <= last && step < Steps; step++)
                counts[step]++;
        }

        int RoundUp(double time) => (int)Math.Clamp(Math.Ceiling(time / width - 1e-9), 0, Steps + 1);
    }

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        if (RatioSums.Read(tally, Events).Patients < result.MinimumCount)
            return result;
        var metrics = ReadPairs(tally, (long)histogram.Sum());
        foreach (var (third, counts) in Thirds.Zip(tally.Counts.Chunk(2 * Steps)))
        {
            var points = TraceSurvival(counts, new SmallCounts(result.MinimumCount));
            result = result.Add(RiskGroupPoint.GetCurve(third).Write(points));
        }
        return result.WithMetrics(metrics).Explain("The C-index compares patients of the same hospital. "
            + $"The survival curves round times up to multiples of {ChooseWidth():G3}.");
    }

    /// <summary>Compares these rows with each other, and counts their events.</summary>
    internal static void MeasurePairs(Predictions rows, Tally tally)
    {
        var concordance = new Concordance(rows.Answers.Span, rows.Truth);
        RatioSums.Add(tally, Pairs, rows, row => concordance.Right[row], row => concordance.Pairs[row]);
        RatioSums.AddShare(tally, Events, rows, _ => true, row => rows.Truth.Labels[row] == 1);
    }

    internal static TestedMetrics ReadPairs(Tally tally, long rows)
    {
        var pairs = RatioSums.Read(tally, Pairs);
        // A pair counts for both rows, which doubles the error.
        var interval = Interval.OfPairs(pairs.Value, 2 * pairs.Error, RatioSums.Read(tally, Events).Patients);
        return new TestedMetrics { N = rows, CIndex = pairs.Value, CIndexInterval = interval };
    }

    // The curve ends where too few are left.
    private IEnumerable<RiskGroupPoint> TraceSurvival(double[] counts, SmallCounts small)
    {
        var atRisk = counts[..Steps];
        var fewest = Math.Max(small.Minimum, atRisk.Max() / 10);
        var last = Array.FindLastIndex(atRisk, count => count >= fewest);
        var width = ChooseWidth();
        var survival = 1.0;
        for (var step = 0; step <= last; step++)
        {
            survival *= 1 - counts[Steps + step] / Math.Max(1, atRisk[step]);
            yield return new RiskGroupPoint(Math.Round((step + 1) * width, 9), survival, small.Hide(atRisk[step]));
        }
    }

    // The smallest round width with which the grid covers nearly all times.
    private double ChooseWidth()
    {
        var least = (times.Mean + 2 * times.Deviation) / Steps;
        for (var power = 1L; power < 1e18; power *= 10)
        {
            foreach (var digit in (int[])[1, 2, 5])
            {
                if (digit * power / 1e6 >= least)
                    return digit * power / 1e6;
            }
        }
        return 1;
    }
}
