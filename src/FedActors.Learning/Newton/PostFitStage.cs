using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Identity;
using FedActors.Statistics.Fits;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Newton;

/// <summary>A part of a training that applies the weights of an exact fit. Sums have chosen these weights, so the
/// <see cref="Tripwire"/> judges them before each answer.</summary>
internal sealed class PostFitStage(
    TrainedRegression regression, Func<AnalysisState, TrainingPlan> jobIn, IAnalysis part)
    : IAnalysis
{
    public AnalysisLimits Limits => part.Limits;

    public MaxVectorLengths MaxVectorLengths => part.MaxVectorLengths;

    public AnalysisState Start(AnalysisState before) => part.Start(before);

    public Step? NextStep(AnalysisState state)
    {
        if (part.NextStep(state) is not SumStep step)
            return null;
        var judged = new JudgedQuestion(regression, state, (ITableQuestion)step.Question);
        return jobIn(state).CreateSumStep(step.Name, judged) with { IsAboutFit = step.IsAboutFit };
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => part.Update(state, sum);

    public JobResult Finish(AnalysisState state, JobResult result) => part.Finish(state, result);

    public JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        part.Review(state, result, rounds);

    private sealed record JudgedQuestion(TrainedRegression Regression, AnalysisState State, ITableQuestion Inner)
        : ITableQuestion
    {
        public int Length => Inner.Length;

        public IQuestion For(HospitalId hospital) => this with { Inner = (ITableQuestion)Inner.For(hospital) };

        public Readiness Check(JobPatients patients) => Inner.Check(patients);

        public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
        {
            Regression.CheckForManipulation(State, patients);
            return Inner.AnswerAsync(patients, answer, cancellationToken);
        }
    }
}
