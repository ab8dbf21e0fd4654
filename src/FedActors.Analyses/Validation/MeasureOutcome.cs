using FedActors.Analyses.Numerics;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Tables;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Validation;

/// <summary>One sum finds the <see cref="Spread"/> of the outcome. It places the ranges of a test.</summary>
internal sealed class MeasureOutcome(JobPlan job, Func<State, Predictor> predictorIn) : IAnalysis
{
    public Disclosure Limits { get; } = new(MostRounds: 1) { Sums = ["the sum of the outcomes, and of their squares"] };

    public Step? NextStep(State state)
    {
        if (state.Sums > 0)
            return null;
        var predict = predictorIn(state);
        return new SumStep("outcome", job, TableQuestion.AskForReals(3, async (patients, stop) => Sum(await predict(patients, stop))));
    }

    public State Fold(State state, OpenSum sum)
    {
        var totals = WideNumbers.Read(sum.Totals.AsSpan()) ?? throw Minimiser.RefuseScale("large");
        var rows = Math.Max(1, totals[0]);
        var mean = totals[1] / rows;
        return state.With(new Spread(mean, Math.Sqrt(Math.Max(0, totals[2] / rows - mean * mean))));
    }

    public JobResult Finish(State state, JobResult result) => result;

    // The test itself counts the hospitals that cannot apply the model.
    private static double[] Sum(Predictions? rows)
    {
        var truth = rows?.Truth ?? Outcomes.None(0);
        var values = (truth.Kind == OutcomeKind.Survival ? truth.Times : truth.Labels).ToArray();
        return [values.Length, values.Sum(), values.Sum(value => value * value)];
    }
}
