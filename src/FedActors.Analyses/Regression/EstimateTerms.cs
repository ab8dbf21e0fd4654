using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Regression;

/// <summary>
/// Publishes the coefficients of a trained regression. After local steps, one sum checks how far the best fit is; an
/// <see cref="ExactFit"/> knows this already. If patients have several rows, one more sum gives robust errors.
/// </summary>
/// <param name="planIn">The job with its inputs decided.</param>
public sealed class EstimateTerms(JobPlan job, Func<State, JobPlan> planIn) : IAnalysis
{
    // Epsilon does not cover exact sums. A robust rule expects faulty hospitals, which could forge them.
    private readonly bool _mayAsk = job is { Privacy.Mode: PrivacyMode.Off, Training.Robust: null };

    public Disclosure Limits => _mayAsk ? new(Checks + 1) { Sums = [FitQuestion.Sums] } : new(MostRounds: 0);

    private int Checks => job.IsExactFit ? 0 : 1;

    public Step? NextStep(State state)
    {
        if (state.Sums >= Limits.MostRounds)
            return null;
        if (state.Sums < Checks)
            return new SumStep("check", planIn(state), Ask(state));
        if (state.Find<Precision>() is { Counts.IsClustered: true, Errors.Length: > 0 })
            return new SumStep("errors", planIn(state), Ask(state));
        return null;
    }

    public State Fold(State state, OpenSum sum)
    {
        var question = Ask(state);
        if (question.Read(sum) is not { } sums)
            return state;
        var model = question.Plan.Model;
        var objective = new Objective(model.Layout, job.Training.L2);
        var aliased = state.Find<Precision>()?.Aliased ?? objective.FindAliased(sums.Derivatives);
        return state.With(Precision.Estimate(objective, Contrast.List(model), question.Point, sums, aliased));
    }

    public JobResult Finish(State state, JobResult result) =>
        new FitReport(planIn(state), ReadPoint(state), state.Find<Search>(), state.Find<Precision>()).AddTo(result);

    private FitQuestion Ask(State state) =>
        new(planIn(state), ReadPoint(state)) { AsksForClusters = state.Sums == Checks };

    private double[] ReadPoint(State state) =>
        state.Find<Search>()?.Point ?? [.. state.Weights.As(planIn(state).Model.Layout).Parameters];
}
