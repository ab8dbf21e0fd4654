using FedActors.Core.Privacy;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Trainers;

/// <summary>A script that gives one gradient for each patient, and leaves the clip and the noise to the node.
/// </summary>
public interface IPatientGradients : ITrainer
{
    /// <summary>The number of training patients.</summary>
    int Patients { get; }

    /// <summary>Whether the trainer can apply a model. <see cref="CheckAsync"/> finds this out.</summary>
    bool CanPredict => true;

    /// <summary>A trainer with only these patients. It takes the place of this one, and must be prepared again.
    /// </summary>
    ITrainer Admit(Records train, Records heldOut, Records validation) =>
        throw new NotSupportedException("This trainer cannot train with noise.");

    /// <summary>Tests with made-up patients that a patient's gradient depends on no other patient.</summary>
    /// <param name="weights">Where the job's training is.</param>
    /// <returns>Why the trainer must not see real patients; null if it may. The hub reads the fault.</returns>
    ValueTask<Fault?> CheckAsync(ReadOnlyMemory<double> weights, CancellationToken stop) => new(result: null);

    /// <summary>The gradient of each training patient, computed when the sum asks for it.</summary>
    /// <param name="weights">They stay unchanged until the sum is complete.</param>
    IPatientVectors SplitGradients(ReadOnlyMemory<double> weights);
}
