using FedActors.Core.Steps;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation;

/// <summary>Applies a model to a hospital's patients.</summary>
/// <returns>Null if the hospital cannot apply it. Without patients: no cases.</returns>
public delegate ValueTask<Predictions?> Predictor(JobPatients patients, CancellationToken stop);

/// <summary>A hospital applies a model, and answers one of the two sums of a <see cref="Evaluator"/>.</summary>
/// <param name="Histogram">The first sum; null while it is asked for.</param>
public sealed record EvaluationQuestion(Predictor Predict, Evaluator Evaluator, double[]? Histogram) : ITableQuestion
{
    private const int PatientsAt = 0, FailuresAt = 1, OtherOutcomesAt = 2, ContradictionsAt = 3, TallyAt = 4;

    public int Length => TallyAt + CreateTally().Length;

    /// <summary>The lengths of both sums. Sums can decide whether a target is a number, or yes or no.</summary>
    public static VectorLengths MeasureLongest(TargetPlan target)
    {
        // The histogram of yes or no is longer than each sum for numbers or for survival, and than its own decisions.
        var hasClasses = target.Kind is OutcomeKind.Class or OutcomeKind.Labels;
        if (!hasClasses)
            return new VectorLengths(Measure(new TargetPlan()));
        // Small classes join. Eight classes get more bins than nine, and so have the longer histogram.
        var joined = target with { Classes = [.. target.Classes.Take(8)] };
        return new VectorLengths(Math.Max(Measure(target), Measure(joined)));

        static int Measure(TargetPlan evaluated)
        {
            var evaluator = Evaluator.Create(new EvaluationGoal(evaluated));
            var histogram = Tally.Create(evaluator.HistogramLength, 0);
            return TallyAt + Math.Max(histogram.Length, evaluator.CreateTally().Length);
        }
    }

    public Tally CreateTally() =>
        Histogram is null ? Tally.Create(Evaluator.HistogramLength, 0) : Evaluator.CreateTally();

    /// <summary>The totals of this sum, and of the one before it.</summary>
    public EvaluationSums Read(OpenSum sum)
    {
        var tally = CreateTally().Read(sum.Totals.AsSpan()[TallyAt..]);
        var sums = new EvaluationSums(
            sum.Totals[PatientsAt], sum.Totals[FailuresAt], sum.Totals[OtherOutcomesAt], tally.Counts);
        return Histogram is null
            ? sums
            : sums with { Histogram = Histogram, Measures = tally, Contradictions = sum.Totals[ContradictionsAt] };
    }

    public async ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        if (await Predict(patients, stop) is not { } rows)
        {
            answer.Span[FailuresAt] = 1;
            return;
        }
        if (rows.Truth.Rows == 0)
            return;
        var tally = CreateTally();
        if (Histogram is null)
            Evaluator.CountScores(rows, tally.Counts);
        else
            Evaluator.Measure(rows, Histogram, tally);
        answer.Span[PatientsAt] = rows.PatientsOf(rows.Truth.Rows);
        answer.Span[OtherOutcomesAt] = rows.Match == OutcomeMatch.OtherValues ? 1 : 0;
        answer.Span[ContradictionsAt] = Histogram is null ? 0 : ScoreCheck.Count(rows, patients);
        tally.Write(answer.Span[TallyAt..]);
    }
}

/// <summary>The finding of a <see cref="Evaluator"/>.</summary>
/// <param name="Failures">The hospitals that could not apply the model.</param>
/// <param name="OtherOutcomes">The hospitals whose program sent other outcomes than the target's.</param>
[StatePart("evaluation-sums")]
public sealed record EvaluationSums(double Patients, double Failures, double OtherOutcomes, double[] Histogram)
{
    /// <summary>Null before the second sum.</summary>
    public Tally? Measures { get; init; }

    /// <summary>The hospitals whose outcomes contradict the model.</summary>
    public double Contradictions { get; init; }
}
