//  The paired difference of two predictions
//      Each patient adds the difference of their influences on the metric, so what both predictions share cancels. The
//      AUROC first needs a histogram of the second prediction, which ranks each row.
//  Source:   DeLong et al., Biometrics 1988;44:837; Kang et al., Stat. Med. 2015;34:685 (the C-index).

using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation.Comparison;

/// <summary>Compares a model with a second prediction, without differential privacy. It follows a
/// <see cref="PredictionEvaluationStage"/>.</summary>
/// <param name="outcome">Binary, Real or Survival.</param>
/// <param name="second">In the units of the model. It has a value for each row that the model predicts.</param>
public sealed class ComparisonStage(
    JobContext job, OutcomeKind outcome, Func<AnalysisState, EvaluatedModel> modelIn, Expression second) : IAnalysis
{
    public AnalysisLimits Limits { get; } = new(MaxRounds: outcome == OutcomeKind.Binary ? 2 : 1)
    {
        Sums = outcome == OutcomeKind.Binary
            ? ["counts of patients by outcome and by range of prediction", "sums of the errors of the predictions"]
            : ["sums of the errors of the predictions"],
    };

    public MaxVectorLengths MaxVectorLengths => EvaluationQuestion.GetMaxVectorLengths(new TargetPlan());

    private static SumVector EmptyRatio => SumVector.Create(0, RatioSums.Length);

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Limits.MaxRounds || state.Find<EvaluationSums>() is not { Failures: 0, Measures: not null })
            return null;
        var model = modelIn(state);
        var evaluator = Evaluator.Create(model.Goal);
        var length = NeedsHistogram(state) ? evaluator.HistogramLength : EmptyRatio.Length;
        return new SumStep("compare", job, new TableQuestion(length, async (patients, cancellationToken) =>
        {
            var answer = new double[length];
            var rows = await model.Predict.RepeatAsync(patients, cancellationToken);
            if (rows.Truth.Rows == 0)
                return answer;
            var values = rows.TableRows.ToArray().Select(second.Bind(patients.Train.Table)).ToArray();
            var others = new Predictions(values, rows.Truth);
            if (NeedsHistogram(state))
                evaluator.CountScores(others, answer);
            else
                AddDifferences(state, evaluator, rows, others).Write(answer);
            return answer;
        }));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => NeedsHistogram(state)
        ? state.With(new SecondHistogram([.. sum.Totals]))
        : state.With(new Differences(EmptyRatio.Read(sum.Totals.AsSpan())));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (result.Metrics is not { } metrics || state.Find<Differences>() is not { } differences)
            return result;
        var ratio = RatioSums.Read(differences.Sums, 0);
        if (outcome == OutcomeKind.Binary)
        {
            var other = new Ranks(state.Find<SecondHistogram>()!.Counts).Auroc;
            var own = new Ranks(state.Find<EvaluationSums>()!.Histogram).Auroc;
            return ComparisonRow.AddTo(result, own - other, ratio.StandardError);
        }
        // A pair counts for both rows, which doubles the error.
        if (outcome == OutcomeKind.Survival)
            return metrics.CIndex is null ? result : ComparisonRow.AddTo(result, ratio.Value, 2 * ratio.StandardError);
        var unit = modelIn(state).Goal.Target.Scale ?? 1;
        return ComparisonRow.AddTo(result, unit * unit * ratio.Value, unit * unit * ratio.StandardError);
    }

    private static Func<int, double> BindInfluence(Evaluator evaluator, Predictions rows, double[] histogram)
    {
        var ranking = evaluator.Rank(rows, histogram);
        var ranks = ranking.Ranks[0];
        return row => (ranks.Positives + ranks.Negatives)
            * ranks.GetInfluence(ranking.FindBin(row, 0), rows.IsPositive(row, 0));
    }

    private static double SquareError(Predictions rows, int row)
    {
        var error = rows.GetValue(row, 0) - rows.Truth.Labels[row];
        return error * error;
    }

    private bool NeedsHistogram(AnalysisState state) => outcome == OutcomeKind.Binary && state.Sums == 0;

    private SumVector AddDifferences(AnalysisState state, Evaluator evaluator, Predictions rows, Predictions others)
    {
        var vector = EmptyRatio;
        if (outcome == OutcomeKind.Binary)
        {
            var own = BindInfluence(evaluator, rows, state.Find<EvaluationSums>()!.Histogram);
            var other = BindInfluence(evaluator, others, state.Find<SecondHistogram>()!.Counts);
            RatioSums.AddMean(vector, 0, rows, row => own(row) - other(row));
        }
        else if (outcome == OutcomeKind.Survival)
        {
            var own = new Concordance(rows.Values.Span, rows.Truth);
            var other = new Concordance(others.Values.Span, rows.Truth);
            RatioSums.Add(
                vector, 0, rows, row => own.ConcordantPairs[row] - other.ConcordantPairs[row], row => own.Pairs[row]);
        }
        else
            RatioSums.AddMean(vector, 0, rows, row => SquareError(rows, row) - SquareError(others, row));
        return vector;
    }

    [StatePart("compared-histogram")]
    private sealed record SecondHistogram(double[] Counts);

    [StatePart("compared-differences")]
    private sealed record Differences(SumVector Sums);
}
