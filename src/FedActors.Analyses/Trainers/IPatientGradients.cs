using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Trainers;

/// <summary>Receives the gradient of one patient. It may change the numbers.</summary>
public delegate void GradientReader(Span<double> gradient);

/// <summary>A trainer that gives one gradient for each patient, and leaves the clip and the noise to the node.
/// </summary>
public interface IPatientGradients : ITrainer
{
    /// <summary>The number of training patients.</summary>
    int Patients { get; }

    /// <summary>Whether the trainer can apply a model. <see cref="CheckAsync"/> finds this out.</summary>
    bool CanPredict { get; }

    /// <summary>Tests with made-up patients that a patient's gradient depends on no other patient.</summary>
    /// <param name="weights">Where the job's training is.</param>
    /// <returns>Why the trainer must not see real patients; null if it may. The hub reads the fault.</returns>
    ValueTask<Fault?> CheckAsync(ReadOnlyMemory<double> weights, CancellationToken stop);

    /// <summary>Computes the gradients of some patients. One that has failed is all zeros.</summary>
    /// <param name="patients">Numbers below <see cref="Patients"/>.</param>
    /// <exception cref="FaultException">The trainer has failed as a whole.</exception>
    ValueTask ReadGradientsAsync(
        ReadOnlyMemory<double> weights, ReadOnlyMemory<int> patients, GradientReader read, CancellationToken stop);
}
