using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation.Continuous;

/// <summary>Where outcomes and predictions lie.</summary>
/// <param name="Logits">Of the predicted risks, or the logs of the relative hazards. Other outcomes have none.</param>
[StatePart("outcome-ranges")]
public sealed record OutcomeRanges(MeanAndSd Outcome, MeanAndSd Logits);

/// <summary>One sum finds the <see cref="OutcomeRanges"/>. They place the bins of a test.</summary>
public sealed class OutcomeRangeStage(JobContext job, Func<AnalysisState, Predictor> predictorIn) : IAnalysis
{
    // A risk of 0 or 1 has no logit.
    private const double MaxLogit = 20;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 1)
    {
        Sums = ["the sums of the outcomes and of the predictions, and of their squares"],
    };

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0)
            return null;
        var predict = predictorIn(state);
        var question = TableQuestion.AskForReals(
            5, async (patients, cancellationToken) => Sum(await predict(patients, cancellationToken)));
        return new SumStep("outcome", job, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var totals = MultiWordEncoding.Read(sum.Totals.AsSpan()) ?? throw Minimiser.CreateScaleFault("large");
        return state.With(new OutcomeRanges(ReadSpread(index: 1), ReadSpread(index: 3)));

        MeanAndSd ReadSpread(int index)
        {
            var rows = Math.Max(1, totals[0]);
            var mean = totals[index] / rows;
            return new MeanAndSd(mean, Math.Sqrt(Math.Max(0, totals[index + 1] / rows - mean * mean)));
        }
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    // The test itself counts the hospitals that cannot apply the model.
    private static double[] Sum(Predictions? rows)
    {
        var truth = rows?.Truth ?? Outcomes.None(0);
        var values = (truth.Kind == OutcomeKind.Survival ? truth.Times : truth.Labels).ToArray();
        var risks = truth.Kind == OutcomeKind.Binary ? rows!.Values.ToArray() : [];
        var logits = Array.ConvertAll(risks, risk => Math.Clamp(Evaluator.Logit(risk), -MaxLogit, MaxLogit));
        if (truth.Kind == OutcomeKind.Survival)
            logits = rows!.Values.ToArray();
        return [values.Length, values.Sum(), values.Sum(x => x * x), logits.Sum(), logits.Sum(x => x * x)];
    }
}
