using System.Numerics.Tensors;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Classification;

/// <summary>Evaluates probabilities: of yes or no, of classes, or of several labels. Each output of the model is ranked
/// against the other rows.</summary>
/// <remarks>Source of the mean over classes: Hand, Till, Machine Learning 2001;45:171.</remarks>
/// <param name="bins">Of each histogram of a job's end.</param>
/// <param name="threshold">The probability from which a case counts as positive.</param>
internal abstract class RiskEvaluator(int outputs, int bins, double threshold = 0.5) : Evaluator
{
    /// <summary>The ratios that all probabilities have.</summary>
    protected const int CommonRatios = 3;

    private const int Influence = 0, Accuracy = 1, Loss = 2;

    internal sealed override int HistogramLength => 2 * bins * outputs;

    internal sealed override int RankedOutputs => outputs;

    internal override void CheckPredictions(Predictions rows)
    {
        if (TensorPrimitives.Min(rows.Values.Span) < 0 || TensorPrimitives.Max(rows.Values.Span) > 1)
            throw new ArgumentException("A score is not a probability.", nameof(rows));
    }

    internal override void AccumulateMetrics(Predictions rows, Ranking ranking, SumVector vector)
    {
        RatioSums.AddMean(vector, Influence, rows, SumInfluences);
        RatioSums.AddMean(vector, Accuracy, rows, row => rows.ComputeRowAccuracy(row, threshold));
        RatioSums.AddMean(vector, Loss, rows, rows.ComputeRowLoss);

        double SumInfluences(int row)
        {
            var sum = 0.0;
            for (var k = 0; k < outputs; k++)
                sum += ranking.Ranks[k].GetInfluence(ranking.FindBin(row, k), rows.IsPositive(row, k));
            return sum;
        }
    }

    internal sealed override Metrics ReadRound(SumVector vector, Ranks[] ranks)
    {
        var errors = ranks.Where(rank => double.IsFinite(rank.Auroc)).Select(item => item.LargestError);
        return base.ReadRound(vector, ranks) with { AurocError = errors.DefaultIfEmpty(double.NaN).Average() };
    }

    internal sealed override void CountScores(Predictions rows, double[] histogram) =>
        Ranking.Count(rows, BindBins(rows), bins, histogram);

    internal sealed override Ranks[] ReadRanks(double[] histogram) => Ranking.Read(histogram, bins);

    internal sealed override Ranking Rank(Predictions rows, double[] histogram) =>
        new(ReadRanks(histogram), BindBins(rows));

    internal sealed override Func<int, int, int> CreateQuantileBinner(Predictions rows, double[] histogram, int count)
    {
        var findBin = BindBins(rows);
        var equal = histogram.Chunk(2 * bins)
            .Select(own =>
                AssignQuantileGroups([.. own[..bins].Zip(own[bins..], (others, cases) => others + cases)], count))
            .ToList();
        return (row, output) => equal[output][findBin(row, output)];
    }

    /// <summary>How far a probability lies from a typical one.</summary>
    protected abstract double Standardize(double probability);

    /// <summary>Adds two ratios: the sensitivity and the specificity of an output at a threshold.</summary>
    protected static void AccumulateSensitivityAndSpecificity(
        Predictions rows, int output, double limit, SumVector vector, int first)
    {
        RatioSums.AddProportion(vector, first, rows, IsSaid, row => rows.IsPositive(row, output));
        RatioSums.AddProportion(vector, first + 1, rows, row => !IsSaid(row), row => !rows.IsPositive(row, output));

        bool IsSaid(int row) => rows.GetValue(row, output) >= limit;
    }

    /// <summary>The number of patients with the rarer outcome of a decision.</summary>
    protected static double CountSmallerGroup(SumVector vector, int decision) =>
        Math.Min(RatioSums.Read(vector, decision).Patients, RatioSums.Read(vector, decision + 1).Patients);

    /// <summary>The share of right answers. It also counts all rows and patients.</summary>
    protected static RatioSums ReadAccuracy(SumVector vector) => RatioSums.Read(vector, Accuracy);

    /// <summary>The standard error of the sum of the outputs' AUROCs.</summary>
    protected static double ReadAurocError(SumVector vector) =>
        ReadAccuracy(vector).Denominator * RatioSums.Read(vector, Influence).StandardError;

    /// <summary>For classes or labels. The macro AUROC leaves out those that no row or every row has.</summary>
    /// <param name="smallestGroup">The patients of the rarest outcome that counts.</param>
    protected static EvaluatedMetrics ReadMacroMetrics(SumVector vector, Ranks[] ranks, double smallestGroup)
    {
        var areas = ranks.Select(rank => rank.Auroc).Where(double.IsFinite).ToList();
        var auroc = areas.Sum() / areas.Count;

        // A small group makes only its own part of the mean unsure.
        var patients = smallestGroup * Math.Max(1, areas.Count - 1);
        return ReadAccuracyAndLoss(vector) with
        {
            MacroAuroc = auroc,
            MacroAurocInterval = Interval.ForConcordance(auroc, ReadAurocError(vector) / areas.Count, patients),
        };
    }

    protected static EvaluatedMetrics ReadAccuracyAndLoss(SumVector vector)
    {
        var accuracy = ReadAccuracy(vector);
        return new EvaluatedMetrics
        {
            N = (long)accuracy.Denominator,
            Accuracy = accuracy.Value,
            AccuracyInterval = accuracy.GetWilsonInterval(),
            LogLoss = RatioSums.Read(vector, Loss).Value,
        };
    }

    private Func<int, int, int> BindBins(Predictions rows) =>
        (row, output) => FindBin(Standardize(rows.GetValue(row, output)), bins);
}
