using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation;

/// <summary>The AUROC over patients, if each has one outcome for several rows, as with the tiles of a slide. It follows
/// a <see cref="PredictionEvaluationStage"/>, and ranks the patients' mean predictions with two more sums. They are no
/// longer than that stage's, and a job with one row for each patient has neither.</summary>
/// <param name="modelIn">Gives the model to evaluate.</param>
public sealed class PatientAurocStage(JobContext job, Func<AnalysisState, EvaluatedModel> modelIn) : IAnalysis
{
    /// <summary>Tells a reader why the figure is missing.</summary>
    internal const string MixedOutcomes =
        "At least one patient has rows with different outcomes, so there is no AUROC over patients.";

    private const int MixedOffset = 0, SumVectorOffset = 1;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 2);

    /// <inheritdoc cref="PredictionEvaluationStage.CountPatients"/>
    public Func<AnalysisState, long> CountPatients { get; init; } = _ => 0;

    public Step? NextStep(AnalysisState state)
    {
        if (state.Find<EvaluationSums>() is not { Measures: not null } rows)
            return null;
        var question = CreateQuestion(state);
        var outputs = question.Evaluator.RankedOutputs;
        if (outputs == 0 || rows.Histogram.Sum() <= outputs * rows.Patients)
            return null;
        if (state.Find<PatientSums>() is { Mixed: > 0 } or { Measures: not null })
            return null;
        return new SumStep("evaluate", job, question) { Patients = CountPatients(state) };
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var question = CreateQuestion(state);
        var totals = question.CreateVector().Read(sum.Totals.AsSpan()[SumVectorOffset..]);
        var measures = question.Histogram is null ? null : totals;
        return state.With(new PatientSums(sum.Totals[MixedOffset], question.Histogram ?? totals.Counts, measures));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<PatientSums>() is { Mixed: > 0 })
            return result.Explain($"{MixedOutcomes} The metrics count rows.");
        if (state.Find<PatientSums>() is not { Measures: { } measures } sums || result.Metrics is not { } metrics)
            return result;
        var evaluator = CreateQuestion(state).Evaluator;
        var ofPatients = evaluator.ReadMetrics(measures, evaluator.ReadRanks(sums.Histogram));
        return result.WithMetrics(metrics.WithPatientAuroc(ofPatients)).Explain(
            "All rows of each evaluated patient have the same outcome, so the patient AUROC ranks the patients by "
            + "their mean prediction. The other metrics count rows.");
    }

    private Question CreateQuestion(AnalysisState state)
    {
        var model = modelIn(state);
        return new Question(model.Predict, Evaluator.Create(model.Goal), state.Find<PatientSums>()?.Histogram);
    }

    /// <param name="Mixed">The hospitals at which a patient's rows have different outcomes.</param>
    /// <param name="Measures">Null before the second sum.</param>
    [StatePart("patient-sums")]
    private sealed record PatientSums(double Mixed, double[] Histogram, SumVector? Measures);

    /// <param name="Histogram">The first sum; null if this question requests it.</param>
    private sealed record Question(Predictor Predict, Evaluator Evaluator, double[]? Histogram) : ITableQuestion
    {
        public int Length => SumVectorOffset + CreateVector().Length;

        public SumVector CreateVector() => Histogram is null
            ? SumVector.Create(Evaluator.HistogramLength, 0)
            : SumVector.Create(0, RatioSums.Length * Evaluator.MetricRatios);

        public async ValueTask AnswerAsync(
            JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
        {
            var rows = await Predict.RepeatAsync(patients, cancellationToken);
            if (rows.Truth.Rows == 0)
                return;
            // A hospital with mixed outcomes still counts. Otherwise the sum could show a single other hospital.
            answer.Span[MixedOffset] = rows.HasOneOutcomePerPatient() ? 0 : 1;
            var means = rows.AveragePatients();
            var vector = CreateVector();
            if (Histogram is null)
                Evaluator.CountScores(means, vector.Counts);
            else
                Evaluator.AccumulateMetrics(means, Evaluator.Rank(means, Histogram), vector);
            vector.Write(answer.Span[SumVectorOffset..]);
        }
    }
}
