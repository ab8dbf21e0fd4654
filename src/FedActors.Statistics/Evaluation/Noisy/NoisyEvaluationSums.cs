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

    /// <summary>The mean of the counts of <see cref="NoisyPatientAuroc"/>; null if no sum has them.</summary>
    public NoisyTotals? SeveralRows { get; init; }

    /// <summary>The scale of the patients' mean risks; null if no sum has found it.</summary>
    public RankScale? PatientScale { get; init; }

    /// <summary>The mean of the sums that rank these risks; null before the first one.</summary>
    public NoisyTotals? PatientRanks { get; init; }

    public static EvaluationProgress Read(AnalysisState state) => state.Find<EvaluationProgress>() ?? new();
}

/// <summary>The sums of a <see cref="PrivateEvaluation"/>. The first one or two find the quantiles of the predictions.
/// The next ones repeat the question for the metrics, so that the reserve for a crash must pay for only one of them. If
/// the job compares two predictions, the last two add their differences. If outcomes belong to patients, half of
/// the sums serve <see cref="NoisyPatientAuroc"/>. Otherwise, the last third may add the patients' influences on a
/// noisy AUROC or C-index.</summary>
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

    // The patients' quantiles, the metrics of the rows, and the patients' ranks.
    private const int MinSumsForPatients = 3;

    // If one cell holds more of the patients, the next sum looks into it.
    private const double MaxShareOfCell = 0.4;

    private enum Purpose
    {
        Quantiles,
        Metrics,
        Differences,
        Influences,
        PatientQuantiles,
        PatientRanks,
    }

    public AnalysisLimits Limits => field ??= limits();

    public MaxVectorLengths MaxVectorLengths { get; init; }

    public Step? NextStep(AnalysisState state) =>
        state.Sums < Limits.MaxRounds ? ask(state, () => CreateRequest(state)) : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var test = plan(state);
        var progress = EvaluationProgress.Read(state);
        var totals = new NoisyTotals([.. sum.Totals], sum.Noise);
        return state.With(ChoosePurpose(state, test) switch
        {
            Purpose.Quantiles => CorrectScales(test, progress, sum),
            Purpose.PatientQuantiles => progress with { PatientScale = test.ByPatient!.CorrectScale(totals) },
            Purpose.PatientRanks => progress with { PatientRanks = Average(progress.PatientRanks, totals) },
            Purpose.Metrics => progress with { Metrics = Average(progress.Metrics, totals) },
            Purpose.Influences => progress with { Influences = Average(progress.Influences, totals) },
            _ => progress with { Differences = Average(progress.Differences, totals) },
        });
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static EvaluationProgress CorrectScales(PrivateEvaluation test, EvaluationProgress before, DecryptedSum sum)
    {
        var shares = sum.Totals.Chunk(RankScale.Cells).Take(test.Scales.Length)
            .Select(cells => RankScale.ReadShares(cells, sum.Noise)).ToList();
        var counts = new NoisyTotals([.. sum.Totals.TakeLast(NoisyPatientAuroc.CountsLength)], sum.Noise);
        return new EvaluationProgress
        {
            Scales = [.. test.Scales.Zip(shares, (scale, own) => scale.Correct(own))],
            IsLocated = shares.Take(test.Predictions).All(own => own.Max() <= MaxShareOfCell),
            SeveralRows = test.ByPatient is null ? null : Average(before.SeveralRows, counts),
        };
    }

    // Each sum counts with the inverse of its variance.
    private static NoisyTotals Average(NoisyTotals? before, NoisyTotals sum)
    {
        if (before is null)
            return sum;
        var share = before.Noise * before.Noise / (before.Noise * before.Noise + sum.Noise * sum.Noise);
        double[] values = [.. before.Values.Zip(sum.Values, (earlier, next) => earlier + share * (next - earlier))];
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
            Purpose.PatientQuantiles => test.ByPatient!.RequestQuantiles(),
            Purpose.PatientRanks => test.ByPatient!.RequestRanks(),
            _ => test.RequestDifferences(),
        };
    }

    private Purpose ChoosePurpose(AnalysisState state, PrivateEvaluation test)
    {
        var progress = EvaluationProgress.Read(state);
        var needsQuantiles = !test.Scales.IsEmpty && !progress.IsLocated;
        if (needsQuantiles && state.Sums < Math.Min(MaxQuantileSums, Limits.MaxRounds / 3))
            return Purpose.Quantiles;
        var left = Limits.MaxRounds - state.Sums;
        if (test.Predictions > 1)
            return left <= DifferenceSums ? Purpose.Differences : Purpose.Metrics;
        var hasServedRows = progress.Metrics is not null && left <= (Limits.MaxRounds - 1) / 2;
        if (progress.PatientScale is not null)
            return hasServedRows ? Purpose.PatientRanks : Purpose.Metrics;
        if (test.ByPatient is { IsNeeded: true } && left >= MinSumsForPatients)
            return Purpose.PatientQuantiles;
        return left <= Limits.MaxRounds / 3 && test.NeedsInfluences ? Purpose.Influences : Purpose.Metrics;
    }
}
