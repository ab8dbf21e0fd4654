using System.Numerics.Tensors;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Continuous;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.Inference;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation;

//  The evaluation of predictions
//      Each metric is a ratio of sums over patients. The AUROC also needs each row's rank among all rows.
//  In one place:  the rows are ranked exactly. A simulation and a hospital's own page do so.
//  Interim:       one sum between two rounds of training, with the histogram and the ratios. It gives no intervals.
//  At the end:    two sums. A histogram ranks each row. Then follow the ratios with their variances, and the outcomes
//                 in groups of similar scores.
//  With DP:       each patient adds a vector of length at most 1 to each sum. See NoisyEvaluationSums.
//  Bins:     equal parts of z / (1 + |z|), where z is the score's distance from a typical score. 1,024 bins are 0.002
//            wide at z = 0, and 0.03 at z = 3.
//  Error:    rows in one bin count as tied. The AUROC is off by at most half the share of such pairs.

/// <summary>Computes the metrics of predictions, for one kind of outcome.</summary>
public abstract class Evaluator
{
    private protected const int Bins = 1024, MaxGroups = 10;

    private const int RowsInGroup = 20;

    /// <summary>The length of the first sum at the end of a job.</summary>
    internal abstract int HistogramLength { get; }

    /// <summary>The outputs whose scores are ranked for an AUROC.</summary>
    internal virtual int RankedOutputs => 0;

    /// <summary>The ratios of <see cref="AccumulateMetrics"/>. They are the first ones of each sum vector.</summary>
    internal abstract int MetricRatios { get; }

    /// <exception cref="ArgumentException">The target has no predictions.</exception>
    public static Evaluator Create(EvaluationGoal goal) => goal.Target.Kind switch
    {
        // A network whose target is still open learns yes or no.
        OutcomeKind.Binary or null => new BinaryEvaluator(goal),
        OutcomeKind.Class => new ClassEvaluator(goal),
        OutcomeKind.Labels => new LabelEvaluator(goal.Target.Classes),
        OutcomeKind.Real => new NumberEvaluator(goal),
        OutcomeKind.Survival => new SurvivalEvaluator(goal),
        _ => throw new ArgumentException("This outcome has no predictions.", nameof(goal)),
    };

    /// <summary>Minus the log partial likelihood of predicted log hazards, per row, in nats.</summary>
    public static double ComputePartialLogLoss(Predictions rows) =>
        SurvivalEvaluator.ComputeNegativeLogPartialLikelihood(rows) / rows.Truth.Rows;

    /// <summary>The metrics of <see cref="Estimate"/>, without their intervals.</summary>
    /// <inheritdoc cref="Estimate"/>
    public static Metrics Score(Predictions rows, double threshold = 0.5) => Estimate(rows, threshold).ToPlain();

    /// <summary>The metrics of rows that are all available locally, with intervals over patients. No count is
    /// hidden.</summary>
    /// <param name="threshold">For yes or no: the probability from which a case counts as positive.</param>
    /// <exception cref="ArgumentException">There are no cases, or a prediction is not a probability.</exception>
    /// <exception cref="FaultException">FA-4004: a prediction is not finite. Large weights can cause that
    /// too.</exception>
    public static EvaluatedMetrics Estimate(Predictions rows, double threshold = 0.5)
    {
        if (rows.Truth.Rows == 0)
            throw new ArgumentException("There are no cases to evaluate a model on.", nameof(rows));
        RequireFinite(rows);

        var evaluator = Create(EvaluationGoal.Describe(rows.Truth) with { Threshold = threshold });
        evaluator.CheckPredictions(rows);
        var ranking = Ranking.RankExactly(rows, evaluator.RankedOutputs);
        var vector = SumVector.Create(0, RatioSums.Length * evaluator.MetricRatios);
        evaluator.AccumulateMetrics(rows, ranking, vector);
        var metrics = evaluator.WithCounts(evaluator.ReadMetrics(vector, ranking.Ranks), vector);
        var hasRepeats = rows.CountPatients(rows.Truth.Rows) < rows.Truth.Rows;
        if (evaluator.RankedOutputs == 0 || !hasRepeats || !rows.HasOneOutcomePerPatient())
            return metrics;
        return metrics.WithPatientAuroc(Estimate(rows.AveragePatients()));
    }

    /// <summary>Both sums of a job's end, for rows that are all available locally. A simulation does so for patients of
    /// no hospital.</summary>
    /// <returns>The result with the metrics, tables and curves.</returns>
    public JobResult Report(Predictions rows, JobResult result)
    {
        var histogram = new double[HistogramLength];
        CountScores(rows, histogram);
        var vector = CreateSumVector();
        Accumulate(rows, histogram, vector);
        return Publish(histogram, vector, result);
    }

    /// <summary>The shape of the one sum of an evaluation between two rounds of training.</summary>
    public SumVector CreateInterimSumVector() => SumVector.Create(HistogramLength, RatioSums.Length * MetricRatios);

    /// <summary>A hospital's part of that sum.</summary>
    /// <inheritdoc cref="Estimate" path="/exception"/>
    public SumVector ComputeInterimSums(Predictions rows)
    {
        RequireFinite(rows);
        var vector = CreateInterimSumVector();
        CountScores(rows, vector.Counts);
        AccumulateMetrics(rows, Rank(rows, vector.Counts), vector);
        return vector;
    }

    /// <summary>The metrics from the totals of <see cref="ComputeInterimSums"/>.</summary>
    public Metrics ReadInterim(ReadOnlySpan<double> totals)
    {
        var vector = CreateInterimSumVector().Read(totals);
        return ReadRound(vector, ReadRanks(vector.Counts));
    }

    internal static double Logit(double probability) => Math.Log(probability / (1 - probability));

    /// <exception cref="ArgumentException">No model of this outcome can give these finite predictions.</exception>
    internal virtual void CheckPredictions(Predictions rows)
    {
    }

    /// <summary>Adds the ratios that are the metrics.</summary>
    internal abstract void AccumulateMetrics(Predictions rows, Ranking ranking, SumVector vector);

    /// <param name="ranks">One for each of the <see cref="RankedOutputs"/>.</param>
    internal abstract EvaluatedMetrics ReadMetrics(SumVector vector, Ranks[] ranks);

    /// <summary>One for each of the <see cref="RankedOutputs"/>.</summary>
    /// <param name="histogram">The first sum of a job's end.</param>
    internal virtual Ranks[] ReadRanks(double[] histogram) => [];

    /// <inheritdoc cref="ReadRanks" path="/param"/>
    internal virtual Ranking Rank(Predictions rows, double[] histogram) => Ranking.None;

    /// <summary>Returns a function from a row and an output to a bin. The bins are quantiles of all evaluated
    /// rows.</summary>
    /// <inheritdoc cref="ReadRanks" path="/param"/>
    internal virtual Func<int, int, int> CreateQuantileBinner(Predictions rows, double[] histogram, int count) =>
        Ranking.None.FindBin;

    /// <summary>The metrics with counts of cases. A published result has none.</summary>
    internal virtual EvaluatedMetrics WithCounts(EvaluatedMetrics metrics, SumVector vector) => metrics;

    /// <summary>The metrics of a round. They give the same bits on every platform.</summary>
    internal virtual Metrics ReadRound(SumVector vector, Ranks[] ranks) => ReadMetrics(vector, ranks).ToPlain();

    /// <summary>A hospital's part of the first sum.</summary>
    internal abstract void CountScores(Predictions rows, double[] histogram);

    internal abstract SumVector CreateSumVector();

    /// <summary>A hospital's part of the second sum.</summary>
    /// <param name="histogram">The first sum.</param>
    internal abstract void Accumulate(Predictions rows, double[] histogram, SumVector vector);

    /// <summary>Adds metrics, tables and curves. Adds nothing if an outcome has no patient.</summary>
    internal abstract JobResult Publish(double[] histogram, SumVector vector, JobResult result);

    /// <summary>The one sum of an evaluation with differential privacy.</summary>
    /// <exception cref="NotSupportedException">No proof covers this outcome.</exception>
    public virtual NoisyEvaluation CreateNoisyEvaluation(NoisyOutcome outcome) =>
        throw new NotSupportedException("This outcome has no evaluation with differential privacy.");

    private protected static int FindBin(double distance, int bins = Bins)
    {
        var z = Math.Clamp(distance, -1e9, 1e9);
        return Math.Clamp((int)((1 + z / (1 + Math.Abs(z))) * bins / 2), 0, bins - 1);
    }

    /// <summary>The group of each bin. The groups have about the same number of rows.</summary>
    private protected static int[] AssignQuantileGroups(double[] counts, int groups) =>
        Array.ConvertAll(Ranks.ListMidranks(counts), rank => Math.Clamp((int)(rank * groups), 0, groups - 1));

    /// <summary>The group of each bin, for a calibration curve.</summary>
    /// <param name="counts">The rows of all hospitals in each bin.</param>
    private protected static int[] GroupBinsForCalibration(double[] counts) =>
        AssignQuantileGroups(counts, Math.Clamp((int)(counts.Sum() / RowsInGroup), 2, MaxGroups));

    /// <summary>Adds two ratios for each group of scores: the mean prediction and the mean label.</summary>
    /// <param name="bins">The bin of each row.</param>
    /// <param name="groups">The group of each bin.</param>
    private protected static void AccumulateCalibration(
        Predictions rows, int[] bins, int[] groups, SumVector vector, int first)
    {
        var predictions = rows.Values.ToArray();
        var labels = rows.Truth.Labels.ToArray();
        foreach (var group in groups.Distinct())
        {
            RatioSums.Add(vector, first + 2 * group, rows, row => Indicator(row) * predictions[row], Indicator);
            RatioSums.Add(vector, first + 2 * group + 1, rows, row => Indicator(row) * labels[row], Indicator);

            double Indicator(int row) => groups[bins[row]] == group ? 1 : 0;
        }
    }

    /// <summary>The groups of <see cref="AccumulateCalibration"/> that are neither empty nor small, from the lowest
    /// scores on.</summary>
    private protected static List<ScoreGroup> ReadCalibration(SumVector vector, int first, SmallCounts smallCounts) =>
    [
        .. from at in Enumerable.Range(0, MaxGroups).Select(index => first + 2 * index)
           let observed = RatioSums.Read(vector, at + 1)
           where observed.Patients > 0 && !smallCounts.IsSmall(observed.Patients)
           select new ScoreGroup(RatioSums.Read(vector, at).Value, observed),
    ];

    private static void RequireFinite(Predictions rows)
    {
        if (!TensorPrimitives.IsFiniteAll(rows.Values.Span))
            throw new FaultException(new Fault(JobFaults.NotFinite, "The model's predictions are not "
                + "finite.", "job.model",
                "Its weights or inputs are too large. Check the scale of the inputs, and declare placeholders such as "
                    + "999999 as missing. If training diverged, take smaller steps."));
    }

    /// <param name="Predicted">The mean prediction.</param>
    /// <param name="Observed">The mean label.</param>
    private protected sealed record ScoreGroup(double Predicted, RatioSums Observed)
    {
        public CalibrationPoint ToPoint(Interval interval) =>
            new(Predicted, Observed.Value, interval.Low, interval.High);
    }
}
