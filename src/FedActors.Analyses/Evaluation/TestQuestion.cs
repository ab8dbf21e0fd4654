using FedActors.Analyses.Checks;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Scoring;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Evaluation;

/// <summary>Applies a model to a hospital's patients.</summary>
/// <returns>Null if the hospital cannot apply it. Without patients: no cases.</returns>
internal delegate ValueTask<Predictions?> Predictor(JobPatients patients, CancellationToken stop);

/// <summary>A hospital applies a model, and answers one of the two sums of a <see cref="ModelTest"/>.</summary>
/// <param name="Histogram">The first sum; null while it is asked for.</param>
internal sealed record TestQuestion(Predictor Predict, ModelTest Test, double[]? Histogram) : ITableQuestion
{
    private const int PatientsAt = 0, FailuresAt = 1, OtherOutcomesAt = 2, ContradictionsAt = 3, TallyAt = 4;

    public int Length => TallyAt + CreateTally().Length;

    /// <summary>The lengths of both sums. Sums can decide whether a target is a number, or yes or no.</summary>
    /// <param name="model">Null if the outcome has no classes and no labels.</param>
    public static VectorLengths MeasureLongest(ModelPlan? model)
    {
        ModelTest test = model?.Outcome switch
        {
            OutcomeKind.Class => new ClassTest(model.Classes),
            OutcomeKind.Labels => new LabelTest(model.Classes),
            // Its histogram is longer than each sum of a test of numbers or of survival, and than its own decisions.
            _ => new BinaryTest(share: 0.5, threshold: 0.5, specificity: 0.5),
        };
        var histogram = Tally.Create(test.HistogramLength, 0);
        return new VectorLengths(TallyAt + Math.Max(histogram.Length, test.CreateTally().Length));
    }

    public Tally CreateTally() => Histogram is null ? Tally.Create(Test.HistogramLength, 0) : Test.CreateTally();

    /// <summary>The totals of this sum, and of the one before it.</summary>
    public TestSums Read(OpenSum sum)
    {
        var tally = CreateTally().Read(sum.Totals.AsSpan()[TallyAt..]);
        var sums = new TestSums(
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
            Test.CountScores(rows, tally.Counts);
        else
            Test.Measure(rows, Histogram, tally);
        answer.Span[PatientsAt] = rows.PatientsOf(rows.Truth.Rows);
        answer.Span[OtherOutcomesAt] = rows.Match == OutcomeMatch.OtherValues ? 1 : 0;
        answer.Span[ContradictionsAt] = Histogram is null ? 0 : ScoreCheck.Count(rows, patients);
        tally.Write(answer.Span[TallyAt..]);
    }
}

/// <summary>The finding of a <see cref="ModelTest"/>.</summary>
/// <param name="Failures">The hospitals that could not apply the model.</param>
/// <param name="OtherOutcomes">The hospitals whose program sent other outcomes than the target's.</param>
[StatePart("test-sums")]
internal sealed record TestSums(double Patients, double Failures, double OtherOutcomes, double[] Histogram)
{
    /// <summary>Null before the second sum.</summary>
    public Tally? Measures { get; init; }

    /// <summary>The hospitals whose outcomes contradict the model.</summary>
    public double Contradictions { get; init; }
}
