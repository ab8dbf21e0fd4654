using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Trainers;

/// <summary>A private question that a hospital's script helps to answer. Unlike all others, it gets the table of the
/// selected patients, and does no work for other patients.</summary>
/// <param name="Weights">The job's model so far; it may have none yet.</param>
/// <param name="Split">Gives a vector for each patient that the script can use.</param>
internal sealed record ScriptQuestion(
    TrainingJob Job, GlobalModel Weights, int Length,
    Func<JobPatients, CancellationToken, ValueTask<IPatientVectors>> Split) : IQuestion
{
    /// <summary>Asks for a vector that follows from each patient's gradient.</summary>
    /// <param name="point">Gives the weights at which the gradients are taken.</param>
    public static ScriptQuestion AboutGradients(
        TrainingJob job, State state, int length, Func<double[]> point, GradientMap map) =>
        new(job, state.Weights, length,
            (patients, _) => new(new PatientGradients((IPatientGradients)patients.Trainer, point(), map)));

    public ValueTask<Readiness> PrepareAsync(IJobData data) =>
        PatientGradients.PrepareAsync(((ITrainingData)data).Trainer, Job, Weights);

    public async ValueTask<IPatientVectors> SplitAsync(JobPatients patients, CancellationToken stop) =>
        new WithDropped(await Split(patients, stop), patients.Train.Count + patients.Test.Count);

    // The patients that the script cannot use come last.
    private sealed record WithDropped(IPatientVectors Usable, int Patients) : IPatientVectors
    {
        public PatientStatus GetStatus(int patient) =>
            patient < Usable.Patients ? PatientStatus.Used : PatientStatus.Dropped;

        public void Expect(ReadOnlyMemory<int> drawn) =>
            Usable.Expect(Array.FindAll(drawn.ToArray(), patient => patient < Usable.Patients));

        public ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken stop) =>
            patient < Usable.Patients ? Usable.WriteAsync(patient, vector, stop) : ValueTask.CompletedTask;
    }
}
