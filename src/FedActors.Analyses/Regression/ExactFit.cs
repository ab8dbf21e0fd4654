using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Regression;

/// <summary>
/// Fits a regression as if all rows were in one place. Each round adds the hospitals' derivatives, and the
/// <see cref="Minimiser"/> chooses the next point. See ExactFit.md.
/// </summary>
/// <param name="planIn">The job with its inputs decided.</param>
public sealed class ExactFit(JobPlan job, Func<State, JobPlan> planIn) : IAnalysis
{
    public Disclosure Limits { get; } = new(job.Training.Rounds) { IsExact = true, Sums = [FitQuestion.Sums] };

    public State Start(State before) => Keep(before, Search.Begin(planIn(before).Model.Layout.Length));

    public Step? NextStep(State state)
    {
        if (state.Find<Search>()!.Status != FitStatus.Running)
            return null;
        return new SumStep("fit", planIn(state), Ask(state)) { Iteration = state.Sums + 1 };
    }

    public State Fold(State state, OpenSum sum)
    {
        var question = Ask(state);
        var model = question.Plan.Model;
        var sums = question.Read(sum);
        if (sums is { Counts: { Overlapping: > 0, Recurring: 0 } } && FitReport.LacksEntryTimes(model))
            throw new FaultException(FitReport.EntryTimesMissing);
        var objective = new Objective(model.Layout, job.Training.L2);
        var search = new Minimiser(objective, job.Training.Rounds).Advance(state.Find<Search>()!, sums?.Derivatives);
        if (search.Status is FitStatus.Converged or FitStatus.Separated)
        {
            var terms = Contrast.List(model);
            state = state.With(Precision.Estimate(objective, terms, question.Point, sums!, search.Aliased));
        }
        return Keep(state, search) with { Loss = search.MeanLoss };
    }

    public JobResult Finish(State state, JobResult result) => result.WithWeights(state.Weights);

    private FitQuestion Ask(State state) =>
        new(planIn(state), state.Find<Search>()!.Propose()) { GivesAdvice = state.Sums == 0 };

    private State Keep(State state, Search search) =>
        state.With(search) with { Weights = GlobalModel.Of(search.Point, element: job.Model.Element) };
}
