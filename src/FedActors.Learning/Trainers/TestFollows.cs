using FedActors.Core.Privacy;
using FedActors.Core.Steps;

namespace FedActors.Learning.Trainers;

/// <summary>The finding that the held-out patients are enough for a test with noise. Only the job and their noisy
/// count decide this.</summary>
[StatePart("test-follows")]
internal sealed record TestFollows(bool IsSo)
{
    public static bool Read(State state) => state.Find<TestFollows>() is { IsSo: true };

    /// <summary>The patients that the sums of a training with noise read.</summary>
    public static PatientSets ChooseTraining(TrainingJob job, State state) =>
        job.Evaluation.AlwaysHoldOut || Read(state) ? PatientSets.Training : PatientSets.All;
}
