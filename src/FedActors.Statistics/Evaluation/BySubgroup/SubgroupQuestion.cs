using System.Collections.Immutable;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation.BySubgroup;

/// <summary>The sums of an <see cref="Evaluator"/>, once for each level of each subgroup.</summary>
/// <param name="levels">For each variable: its levels without the small ones. Empty if it is left out.</param>
/// <param name="histogram">The first sum of the test of all patients.</param>
internal sealed class SubgroupQuestion(
    EvaluatedModel model, Evaluator evaluator, EvaluationSubgroups subgroups,
    ImmutableArray<ImmutableArray<EvaluatedLevel>> levels, double[] histogram)
{
    // All rounds of a job are padded to its longest answer. So many levels get fewer bins.
    private const int DefaultLength = 1 << 17, MinBins = 64;

    private readonly int _outputs = evaluator.RankedOutputs;
    private readonly int _bins = ChooseBins(evaluator, subgroups);
    private readonly int _groups = levels.Sum(own => own.Length);

    private int HistogramLength => 2 * _bins * _outputs;

    private int Reals => CountReals(evaluator);

    /// <summary>The longer of both answers, if all levels are tested.</summary>
    public static long GetMaxVectorLength(Evaluator evaluator, EvaluationSubgroups subgroups)
    {
        // A target with fewer classes than declared gets more bins.
        var defaultValue = Math.Min(DefaultLength, (long)subgroups.Levels * evaluator.HistogramLength);
        var histograms = Math.Max(defaultValue, 2L * MinBins * evaluator.RankedOutputs * subgroups.Levels);
        var measures = (long)subgroups.Levels * SumVector.Create(1, CountReals(evaluator)).Length;
        return Math.Max(histograms, measures);
    }

    /// <summary>Asks for the histogram of the scores in each group.</summary>
    public TableQuestion CreateHistogramQuestion() =>
        new(_groups * HistogramLength, async (patients, cancellationToken) =>
    {
        var answer = new double[_groups * HistogramLength];
        foreach (var (group, rows) in await SplitByGroupAsync(patients, cancellationToken))
        {
            var own = new double[HistogramLength];
            Ranking.Count(rows, BindBins(rows), _bins, own);
            own.CopyTo(answer, group * HistogramLength);
        }
        return answer;
    });

    /// <summary>Asks for the patients and the ratios of each group.</summary>
    /// <param name="ranks">The totals of <see cref="CreateHistogramQuestion"/>.</param>
    public TableQuestion CreateMetricsQuestion(double[] ranks) =>
        new(CreateSumVector().Length, async (patients, cancellationToken) =>
    {
        var all = CreateSumVector();
        foreach (var (group, rows) in await SplitByGroupAsync(patients, cancellationToken))
        {
            var own = SumVector.Create(0, Reals);
            var ranking = new Ranking(ReadRanks(ranks, group), BindBins(rows));
            evaluator.AccumulateMetrics(rows, ranking, own);
            OutputSums.Accumulate(rows, ranking, model.Goal.Threshold, own, evaluator.MetricRatios);
            all.Counts[group] = rows.CountPatients(rows.Truth.Rows);
            own.Reals.CopyTo(all.Reals, group * Reals);
        }
        var answer = new double[all.Length];
        all.Write(answer);
        return answer;
    });

    /// <summary>Has the shape of the answer to <see cref="CreateMetricsQuestion"/>.</summary>
    public SumVector CreateSumVector() => SumVector.Create(_groups, _groups * Reals);

    /// <summary>The groups of one variable.</summary>
    public IEnumerable<EvaluatedGroup> Read(int variable, double[] ranks, SumVector measures)
    {
        foreach (var (index, level) in levels[variable].Index())
        {
            var group = LocateFirst(variable) + index;
            var vector = new SumVector([], measures.Reals[(group * Reals)..((group + 1) * Reals)]);
            var own = ReadRanks(ranks, group);
            var metrics = evaluator.WithCounts(evaluator.ReadMetrics(vector, own), vector);
            var outputs = OutputSums.Read(own, vector, evaluator.MetricRatios);
            yield return new EvaluatedGroup(level.Name, measures.Counts[group], metrics, outputs);
        }
    }

    private static int CountReals(Evaluator evaluator) =>
        RatioSums.Length * (evaluator.MetricRatios + OutputSums.Ratios * evaluator.RankedOutputs);

    private static int ChooseBins(Evaluator evaluator, EvaluationSubgroups subgroups)
    {
        var histograms = 2 * evaluator.RankedOutputs;
        if (histograms == 0)
            return 0;
        var affordable = DefaultLength / (histograms * subgroups.Levels);
        return Math.Clamp(affordable, MinBins, evaluator.HistogramLength / histograms);
    }

    private int LocateFirst(int variable) => levels.Take(variable).Sum(own => own.Length);

    private double[] FindHistogram(double[] ranks, int group) =>
        ranks[(group * HistogramLength)..((group + 1) * HistogramLength)];

    private Ranks[] ReadRanks(double[] ranks, int group) =>
        _outputs == 0 ? [] : Ranking.Read(FindHistogram(ranks, group), _bins);

    private Func<int, int, int> BindBins(Predictions rows) => evaluator.CreateQuantileBinner(rows, histogram, _bins);

    // The groups that have a case at this hospital.
    private async ValueTask<List<GroupRows>> SplitByGroupAsync(
        JobPatients patients, CancellationToken cancellationToken)
    {
        var rows = await model.Predict.RepeatAsync(patients, cancellationToken);
        var groups = new List<GroupRows>();
        foreach (var (variable, assigned) in subgroups.Assign(rows, patients.Train.Table).Index())
        {
            var cases = Enumerable.Range(0, assigned.Length).ToLookup(row => assigned[row]);
            foreach (var (index, level) in levels[variable].Index())
            {
                int[] own = [.. cases[level.Index]];
                if (own.Length > 0)
                    groups.Add(new GroupRows(LocateFirst(variable) + index, rows.Select(own)));
            }
        }
        return groups;
    }

    private sealed record GroupRows(int Group, Predictions Rows);
}
