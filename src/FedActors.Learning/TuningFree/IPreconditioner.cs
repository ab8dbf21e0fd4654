using FedActors.Core.Steps;
using FedActors.Learning.Trainers;

namespace FedActors.Learning.TuningFree;

/// <summary>A linear map P that gives the gradients of a typical patient the length 1/2, and no dominant direction.
/// Hospitals clip and add P g. A step moves the weights by P' times the noisy sum. P follows from noisy sums alone.
/// </summary>
internal interface IPreconditioner
{
    /// <summary>Asks for P g / clip of each patient.</summary>
    /// <param name="point">Gives the weights at which the gradients are taken.</param>
    IQuestion CreateQuestion(TrainingJob job, State state, Func<double[]> point, double clip);

    /// <summary>Multiplies a vector by the transpose of P, in place.</summary>
    void MapBack(Span<double> vector);
}
