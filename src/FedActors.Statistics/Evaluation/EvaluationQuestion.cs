using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation;

/// <summary>Applies a model to a hospital's patients.</summary>
/// <returns>Null if the hospital cannot apply it. Without patients: no cases.</returns>
public delegate ValueTask<Predictions?> Predictor(JobPatients patients, CancellationToken cancellationToken);

/// <summary>Extensions for the stages that follow an evaluation.</summary>
internal static class Predictors
{
    /// <summary>The predictions that this hospital has given before.</summary>
    /// <exception cref="InvalidOperationException">The hospital can no longer apply the model.</exception>
    public static async ValueTask<Predictions> RepeatAsync(
        this Predictor predict, JobPatients patients, CancellationToken cancellationToken) =>
        await predict(patients, cancellationToken)
            ?? throw new InvalidOperationException("The model gives no predictions now.");
}

/// <summary>A hospital applies a model, and answers one of the two sums of a <see cref="Evaluator"/>.</summary>
/// <param name="Histogram">The first sum; null if this question requests it.</param>
public sealed record EvaluationQuestion(Predictor Predict, Evaluator Evaluator, double[]? Histogram) : ITableQuestion
{
    private const int PatientsOffset =
        0, FailuresOffset = 1, OtherOutcomesOffset = 2, ContradictionsOffset = 3, CheckedContradictionsOffset = 4;
    private const int SumVectorOffset = 5;

    /// <inheritdoc cref="EvaluationGoal.Threshold"/>
    public double Threshold { get; init; } = 0.5;

    /// <summary>The name of the target; empty if the prediction has none.</summary>
    public string Outcome { get; init; } = "";

    public int Length => ByOutputOffset + (Histogram is null ? 0 : CreateOutputSumVector(Evaluator).Length);

    private int ByOutputOffset => SumVectorOffset + CreateSumVector().Length;

    /// <summary>The lengths of both sums. Sums can decide whether a target is a number, or yes or no.</summary>
    /// <param name="decisions">As in <see cref="EvaluationGoal.Decisions"/>.</param>
    public static MaxVectorLengths GetMaxVectorLengths(TargetPlan target, params ImmutableArray<double> decisions)
    {
        // The histogram of yes or no is longer than each sum for numbers.
        var isDecided = target.Kind is OutcomeKind.Class or OutcomeKind.Labels or OutcomeKind.Survival;
        var evaluated = isDecided ? target : new TargetPlan();
        var longest = new BaselineHazard([.. new double[BaselineHazard.MaxTimes]], CumulativeHazard: [], Centre: 0);
        var evaluator = Evaluator.Create(new EvaluationGoal(evaluated) { Decisions = decisions, Baseline = longest });
        var histogram = SumVector.Create(evaluator.HistogramLength, 0);
        var measures = evaluator.CreateSumVector().Length + CreateOutputSumVector(evaluator).Length;
        return new MaxVectorLengths(SumVectorOffset + Math.Max(histogram.Length, measures));
    }

    public SumVector CreateSumVector() =>
        Histogram is null ? SumVector.Create(Evaluator.HistogramLength, 0) : Evaluator.CreateSumVector();

    /// <summary>The totals of this sum, and of the one before it.</summary>
    public EvaluationSums Read(DecryptedSum sum)
    {
        var vector = CreateSumVector().Read(sum.Totals.AsSpan()[SumVectorOffset..]);
        var sums = new EvaluationSums(
            sum.Totals[PatientsOffset], sum.Totals[FailuresOffset], sum.Totals[OtherOutcomesOffset], vector.Counts);
        if (Histogram is null)
            return sums;
        return sums with
        {
            Histogram = Histogram,
            Measures = vector,
            ByOutput = CreateOutputSumVector(Evaluator).Read(sum.Totals.AsSpan()[ByOutputOffset..]),
            Contradictions = sum.Totals[ContradictionsOffset],
            CheckedContradictions = sum.Totals[CheckedContradictionsOffset],
        };
    }

    public async ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
    {
        if (await Predict(patients, cancellationToken) is not { } rows)
        {
            answer.Span[FailuresOffset] = 1;
            return;
        }
        if (rows.Truth.Rows == 0)
            return;
        var vector = CreateSumVector();
        if (Histogram is null)
            Evaluator.CountScores(rows, vector.Counts);
        else
            Evaluator.Accumulate(rows, Histogram, vector);
        answer.Span[PatientsOffset] = rows.CountPatients(rows.Truth.Rows);
        answer.Span[OtherOutcomesOffset] = rows.Match == OutcomeMatch.OtherValues ? 1 : 0;
        if (Histogram is not null && InvertedScoreCheck.Run(rows, patients, Outcome) is { } finding)
            answer.Span[patients.IsChecked(finding) ? CheckedContradictionsOffset : ContradictionsOffset] = 1;
        vector.Write(answer.Span[SumVectorOffset..]);
        if (Histogram is not null)
            ComputeOutputSums(rows, Histogram).Write(answer.Span[ByOutputOffset..]);
    }

    /// <summary>The pairs within hospitals, from both sums.</summary>
    internal WithinHospitals ReadPairs(EvaluationSums sums) =>
        new(sums.ByOutput!, OutputSums.Ratios * Evaluator.RankedOutputs, Evaluator.RankedOutputs);

    private static SumVector CreateOutputSumVector(Evaluator evaluator) =>
        SumVector.Create(0, RatioSums.Length * (OutputSums.Ratios + WithinHospitals.Ratios) * evaluator.RankedOutputs);

    private SumVector ComputeOutputSums(Predictions rows, double[] histogram)
    {
        var vector = CreateOutputSumVector(Evaluator);
        var outputs = Evaluator.RankedOutputs;
        OutputSums.Accumulate(rows, Evaluator.Rank(rows, histogram), Threshold, vector, first: 0);
        WithinHospitals.Accumulate(rows, outputs, vector, first: OutputSums.Ratios * outputs);
        return vector;
    }
}

/// <summary>The totals of the two secure sums of an <see cref="Evaluator"/>.</summary>
/// <param name="Failures">The hospitals that could not apply the model.</param>
/// <param name="OtherOutcomes">The hospitals whose script sent other outcomes than the target's.</param>
[StatePart("evaluation-sums")]
public sealed record EvaluationSums(double Patients, double Failures, double OtherOutcomes, double[] Histogram)
{
    /// <summary>Null before the second sum.</summary>
    public SumVector? Measures { get; init; }

    /// <summary>The sums of each class or label, then its pairs within hospitals. Null before the second sum.
    /// </summary>
    public SumVector? ByOutput { get; init; }

    /// <summary>The hospitals whose outcomes contradict the model.</summary>
    public double Contradictions { get; init; }

    /// <summary>Further such hospitals, whose officers have marked the finding as checked.</summary>
    public double CheckedContradictions { get; init; }
}
