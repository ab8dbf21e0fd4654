using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation.NoisyRanks;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>One sum of a <see cref="PrivateEvaluation"/>, for any way of predicting.</summary>
public sealed record EvaluationRequest(int Length, Func<IRowPredictor, IPatientQuery> CreateQuery);

/// <summary>What the sums of a <see cref="PrivateEvaluation"/> have found so far.</summary>
[StatePart("noisy-evaluation")]
public sealed record EvaluationProgress
{
    /// <summary>As <see cref="NoisyOutcome.Scales"/>; empty before the first sum.</summary>
    public ImmutableArray<RankScale> Scales { get; init; } = [];

    /// <summary>Whether the scales need no further correction.</summary>
    public bool IsLocated { get; init; }

    /// <summary>The mean of the sums that give the metrics; null before the first one.</summary>
    public NoisyTotals? Metrics { get; init; }

    /// <summary>The mean of the sums of paired differences; null before the first one.</summary>
    public NoisyTotals? Differences { get; init; }

    /// <summary>The mean of the sums that refine the AUROC or the C-index; null before the first one.</summary>
    public NoisyTotals? Influences { get; init; }

    public static EvaluationProgress Read(AnalysisState state) => state.Find<EvaluationProgress>() ?? new();
}

/// <summary>The sums of a <see cref="PrivateEvaluation"/>. The first one or two find the quantiles of the predictions.
/// The next ones repeat the question for the metrics, so that the reserve for a crash must pay for only one of them. If
/// the job compares two predictions, the last two add their differences. Otherwise, the last third may add the
/// patients' influences on a noisy AUROC or C-index.</summary>
/// <param name="limits">Its most rounds are the sums.</param>
/// <param name="plan">Gives the evaluation, with the state's <see cref="EvaluationProgress"/>.</param>
/// <param name="ask">Gives null if the job skips the sums. It can then not call its second argument.</param>
public sealed class NoisyEvaluationSums(
    Func<AnalysisLimits> limits, Func<AnalysisState, PrivateEvaluation> plan,
    Func<AnalysisState, Func<EvaluationRequest>, Step?> ask) : IAnalysis
{
    /// <summary>The most sums that find quantiles.</summary>
    public const int MaxQuantileSums = 2;

    private const int DifferenceSums = 2;

    // If one cell holds more of the patients, the next sum looks into it.
    private const double MaxShareOfCell = 0.4;

    private enum Purpose
    {
        Quantiles,
        Metrics,
        Differences,
        Influences,
    }

    public AnalysisLimits Limits => field ??= limits();

    public MaxVectorLengths MaxVectorLengths { get; init; }

    public Step? NextStep(AnalysisState state) =>
        state.Sums < Limits.MaxRounds ? ask(state, () => CreateRequest(state)) : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var test = plan(state);
        var progress = EvaluationProgress.Read(state);
        return state.With(ChoosePurpose(state, test) switch
        {
            Purpose.Quantiles => CorrectScales(test, sum),
            Purpose.Metrics => progress with { Metrics = Average(progress.Metrics, sum) },
            Purpose.Influences => progress with { Influences = Average(progress.Influences, sum) },
            _ => progress with { Differences = Average(progress.Differences, sum) },
        });
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static EvaluationProgress CorrectScales(PrivateEvaluation test, DecryptedSum sum)
    {
        var shares = sum.Totals.Chunk(RankScale.Cells).Select(cells => RankScale.ReadShares(cells, sum.Noise)).ToList();
        return new EvaluationProgress
        {
            Scales = [.. test.Scales.Zip(shares, (scale, own) => scale.Correct(own))],
            IsLocated = shares.Take(test.Predictions).All(own => own.Max() <= MaxShareOfCell),
        };
    }

    // Each sum counts with the inverse of its variance.
    private static NoisyTotals Average(NoisyTotals? before, DecryptedSum sum)
    {
        if (before is null)
            return new NoisyTotals([.. sum.Totals], sum.Noise);
        var share = before.Noise * before.Noise / (before.Noise * before.Noise + sum.Noise * sum.Noise);
        double[] values = [.. before.Values.Zip(sum.Totals, (earlier, next) => earlier + share * (next - earlier))];
        return new NoisyTotals(values, sum.Noise * Math.Sqrt(share));
    }

    private EvaluationRequest CreateRequest(AnalysisState state)
    {
        var test = plan(state);
        return ChoosePurpose(state, test) switch
        {
            Purpose.Quantiles => test.RequestQuantiles(),
            Purpose.Metrics => test.RequestMetrics(),
            Purpose.Influences => test.RequestInfluences(),
            _ => test.RequestDifferences(),
        };
    }

    private Purpose ChoosePurpose(AnalysisState state, PrivateEvaluation test)
    {
        var needsQuantiles = !test.Scales.IsEmpty && !EvaluationProgress.Read(state).IsLocated;
        if (needsQuantiles && state.Sums < Math.Min(MaxQuantileSums, Limits.MaxRounds / 3))
            return Purpose.Quantiles;
        var left = Limits.MaxRounds - state.Sums;
        if (test.Predictions > 1)
            return left <= DifferenceSums ? Purpose.Differences : Purpose.Metrics;
        return left <= Limits.MaxRounds / 3 && test.NeedsInfluences ? Purpose.Influences : Purpose.Metrics;
    }
}
