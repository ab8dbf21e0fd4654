using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Describe;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Training;

/// <summary>One sum after the fit of a Cox model gives its <see cref="Baseline"/>, which predicts risks.</summary>
/// <param name="jobIn">The job with its inputs decided.</param>
public sealed class CoxBaseline(Func<State, TrainingJob> jobIn) : IAnalysis
{
    public Disclosure Limits { get; } = new(MostRounds: 1)
    {
        Sums = ["counts of events and sums of times at risk, in intervals of time"],
    };

    public VectorLengths Longest => new(new BaselineQuestion(ShortForm.None, Weights: []).Length);

    public Step? NextStep(State state) =>
        state.Sums > 0 ? null : jobIn(state).Ask("baseline", new Questionnaire([Ask(state)]));

    public State Update(State state, OpenSum sum) => state.With(Ask(state).Read(sum.Totals.AsSpan()));

    public JobResult Finish(State state, JobResult result) =>
        result.AddToModel("baseline", state.Find<Baseline>()!.ToJson());

    private BaselineQuestion Ask(State state)
    {
        var job = jobIn(state);
        var weights = state.Weights.As(job.Model.Layout).Parameters;
        return new BaselineQuestion(job.Model.Form, [.. weights]) { Wanted = job.Evaluation.Horizon };
    }
}
