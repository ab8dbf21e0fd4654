using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Trainers;

/// <summary>Gives the vector of each patient of a hospital, before the clip.</summary>
internal delegate ValueTask<IPatientVectors> PatientSplit(JobPatients patients, CancellationToken stop);

/// <summary>A question of a training that protects patients. Each patient adds one vector, which the node shortens to
/// the length 1. The hospital's trainer is ready for the job when the question is answered.</summary>
/// <param name="State">What the job's sums have found so far.</param>
internal sealed record NoisyQuestion(TrainingJob Job, State State, int Length, PatientSplit Split)
    : ITableQuestion
{
    /// <summary>The step that asks this question.</summary>
    /// <param name="parts">Its share of the job's budget.</param>
    /// <param name="sets">Null for the patients who train.</param>
    public SumStep ToStep(string name, int parts, PatientSets? sets = null) =>
        new(name, Job.Job, this, Job.Budget!.PlanNoise(parts, Length))
        {
            Model = Fills.Complete(Job, State),
            Sets = sets ?? TestFollows.ChooseTraining(Job, State),
        };

    public ValueTask<Readiness> PrepareAsync(IJobData data) =>
        PatientGradients.PrepareAsync(((ITrainingData)data).Trainer, Fills.Complete(Job, State), State.Weights);

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop) =>
        throw new NotSupportedException("This question has no answer without noise.");

    public ValueTask<IPatientVectors> SplitByPatientAsync(JobPatients patients, CancellationToken stop) =>
        Split(patients, stop);
}
