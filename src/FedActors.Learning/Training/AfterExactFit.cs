using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Identity;
using FedActors.Statistics.Fits;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Training;

/// <summary>A part of a training that applies the weights of an exact fit. Sums have chosen these weights, so the
/// <see cref="Tripwire"/> judges them before each answer.</summary>
internal sealed class AfterExactFit(TrainedRegression regression, Func<State, TrainingJob> jobIn, IAnalysis part)
    : IAnalysis
{
    public Disclosure Limits => part.Limits;

    public VectorLengths Longest => part.Longest;

    public State Start(State before) => part.Start(before);

    public Step? NextStep(State state)
    {
        if (part.NextStep(state) is not SumStep step)
            return null;
        var judged = new JudgedQuestion(regression, state, (ITableQuestion)step.Question);
        return jobIn(state).Ask(step.Name, judged) with { IsAboutFit = step.IsAboutFit };
    }

    public State Update(State state, OpenSum sum) => part.Update(state, sum);

    public JobResult Finish(State state, JobResult result) => part.Finish(state, result);

    public JobResult Review(State state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        part.Review(state, result, rounds);

    private sealed record JudgedQuestion(TrainedRegression Regression, State State, ITableQuestion Inner)
        : ITableQuestion
    {
        public int Length => Inner.Length;

        public IQuestion For(HospitalId hospital) => this with { Inner = (ITableQuestion)Inner.For(hospital) };

        public Readiness Check(JobPatients patients) => Inner.Check(patients);

        public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
        {
            Regression.Judge(State, patients);
            return Inner.AnswerAsync(patients, answer, stop);
        }
    }
}
