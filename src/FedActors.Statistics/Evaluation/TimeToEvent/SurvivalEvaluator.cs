using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.Fits;

namespace FedActors.Statistics.Evaluation.TimeToEvent;

/// <summary>Evaluates relative hazards: the C-index, and a Kaplan-Meier curve for each third of the risks. With a
/// baseline, it also compares predicted and observed risks.</summary>
internal sealed class SurvivalEvaluator(EvaluationGoal goal) : Evaluator
{
    private const int Pairs = 0, Events = 1, Loss = 2;

    // In nats for each row. Hazards that lie very far apart can make the loss infinite.
    private const double MaxLoss = 35;
    private const int Steps = 200;

    internal static readonly string[] TertileNames = ["low", "middle", "high"];

    private readonly RiskCalibration? _calibration =
        goal.Baseline is { } baseline ? new RiskCalibration(baseline, TertileNames, first: Loss + 1) : null;

    internal override int HistogramLength => Bins;

    internal override int MetricRatios => Loss + 1;

    public override NoisyEvaluation CreateNoisyEvaluation(NoisyOutcome outcome) =>
        new NoisySurvivalEvaluation(outcome, goal.Baseline);

    // For each third and each step of time: the rows at risk, and their events.
    internal override SumVector CreateSumVector() =>
        SumVector.Create(
            2 * Steps * TertileNames.Length, (MetricRatios + (_calibration?.Ratios ?? 0)) * RatioSums.Length);

    internal override void CountScores(Predictions rows, double[] histogram)
    {
        foreach (var hazard in rows.Values.Span)
            histogram[FindHazardBin(hazard)]++;
    }

    internal override void Accumulate(Predictions rows, double[] histogram, SumVector vector)
    {
        var truth = rows.Truth;
        AccumulateMetrics(rows, Ranking.None, vector);
        var thirds = AssignQuantileGroups(histogram, TertileNames.Length);
        _calibration?.Accumulate(rows, FindThird, vector);
        var width = ChooseWidth();
        for (var row = 0; row < truth.Rows; row++)
        {
            var counts = vector.Counts.AsSpan(2 * Steps * FindThird(row), 2 * Steps);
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

        int FindThird(int row) => thirds[FindHazardBin(rows.Values.Span[row])];

        int RoundUp(double time) => (int)Math.Clamp(Math.Ceiling(time / width - 1e-9), 0, Steps + 1);
    }

    internal override JobResult Publish(double[] histogram, SumVector vector, JobResult result)
    {
        if (RatioSums.Read(vector, Events).Patients == 0)
            return result;
        foreach (var (third, counts) in TertileNames.Zip(vector.Counts.Chunk(2 * Steps)))
        {
            var points = TraceSurvival(atRisk: counts[..Steps], events: counts[Steps..], result.SmallCounts);
            result = result.Add(RiskGroupPoint.GetCurve(third).Write(points));
        }
        result = result.WithMetrics(ReadMetrics(vector, []));
        result = _calibration?.Publish(vector, RatioSums.Read(vector, Loss).Patients, result) ?? result;
        return result.Explain("The C-index compares patients at the same hospital. "
            + Invariant($"For the survival curves, times were rounded up to multiples of {ChooseWidth():G3}."));
    }

    // Rows are compared only with those at the same place.
    internal override void AccumulateMetrics(Predictions rows, Ranking ranking, SumVector vector)
    {
        var meanLoss = ComputeNegativeLogPartialLikelihood(rows) / rows.Truth.Rows;
        var cutLoss = double.IsFinite(meanLoss) ? Math.Clamp(meanLoss, 0, MaxLoss) : MaxLoss;
        RatioSums.AddMean(vector, Loss, rows, _ => cutLoss);

        var concordance = new Concordance(rows.Values.Span, rows.Truth);
        RatioSums.Add(vector, Pairs, rows, row => concordance.ConcordantPairs[row], row => concordance.Pairs[row]);
        RatioSums.AddProportion(vector, Events, rows, _ => true, row => rows.Truth.Labels[row] == 1);
    }

    internal override EvaluatedMetrics ReadMetrics(SumVector vector, Ranks[] ranks)
    {
        var rows = (long)RatioSums.Read(vector, Loss).Denominator;
        return Concordance.ReadMetrics(rows, RatioSums.Read(vector, Pairs), RatioSums.Read(vector, Events).Patients);
    }

    internal override EvaluatedMetrics WithCounts(EvaluatedMetrics metrics, SumVector vector) =>
        metrics with { Events = RatioSums.Read(vector, Events).Denominator };

    internal override Metrics ReadRound(SumVector vector, Ranks[] ranks)
    {
        var metrics = WithCounts(ReadMetrics(vector, ranks), vector).ToPlain();
        return metrics with { PartialLogLoss = RatioSums.Read(vector, Loss).Value };
    }

    private int FindHazardBin(double score) => FindBin(score - (goal.Logits?.Mean ?? 0));

    // Minus the log partial likelihood.
    internal static double ComputeNegativeLogPartialLikelihood(Predictions rows) =>
        RiskSets.Split(rows.Truth)
            .Sum(stratum =>
                stratum.ComputePartialLikelihood(Array.ConvertAll(stratum.Rows, row => rows.Values.Span[row])).Loss);

    // The curve ends where only a tenth of its patients are left. It falls by at least minimum-count events.
    private IEnumerable<RiskGroupPoint> TraceSurvival(double[] atRisk, double[] events, SmallCounts small)
    {
        if (small.IsSmall(atRisk.Max()))
            yield break;
        var min = Math.Max(1, atRisk.Max() / 10);
        var last = Array.FindLastIndex(atRisk, count => count >= min);
        var width = ChooseWidth();
        var survival = 1.0;
        var undrawn = 0.0;
        for (var step = 0; step <= last; step++)
        {
            survival *= 1 - events[step] / Math.Max(1, atRisk[step]);
            undrawn += events[step];
            if (small.IsSmall(undrawn))
                continue;
            undrawn = 0;
            yield return new RiskGroupPoint(Math.Round((step + 1) * width, 9), survival, small.Round(atRisk[step]));
        }
    }

    // The smallest round width with which the grid covers nearly all times.
    private double ChooseWidth()
    {
        var min = (goal.Outcome.Mean + 2 * goal.Outcome.Deviation) / Steps;
        for (var power = 1L; power < 1e18; power *= 10)
        {
            foreach (var digit in (int[])[1, 2, 5])
            {
                if (digit * power / 1e6 >= min)
                    return digit * power / 1e6;
            }
        }
        return 1;
    }
}
