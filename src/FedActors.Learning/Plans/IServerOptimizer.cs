using FedActors.Protocol.Faults;

namespace FedActors.Learning.Plans;

/// <summary>The sum of a round's updates. It never contains a single hospital's update.</summary>
/// <param name="Mean">Mean of the updates, weighted by patients.</param>
/// <param name="Weight">Number of patients in the mean.</param>
/// <param name="Hospitals">Number of hospitals in the mean.</param>
public sealed record AggregatedUpdate(ReadOnlyMemory<double> Mean, long Weight, int Hospitals)
{
    /// <summary>If the mean covers only a block of the model: the index of the block's first parameter.</summary>
    public int Offset { get; init; }
}

/// <summary>Calculates the next model from a round's model and the sum of its updates. It never sees single updates.
/// </summary>
/// <remarks>The object itself has no changing state. The state from earlier rounds is a vector that is stored with the
/// model. Unless its caller arranges otherwise, a strategy gets a model block by block, and so must treat each
/// coordinate alone.</remarks>
public interface IServerOptimizer
{
    /// <summary>
    /// The state before the first round: momentum or second moments. Empty for most strategies.
    /// It consists of vectors of d equal numbers.
    /// </summary>
    /// <param name="parameters">d: the number of the model's parameters.</param>
    double[] CreateInitialState(int parameters) => [];

    /// <summary>Calculates the next model.</summary>
    /// <param name="parameters">The model that the hospitals trained on.</param>
    /// <param name="state">The same length as <see cref="CreateInitialState"/>. Overwritten with the state for the next
    /// round.</param>
    /// <returns>A new vector with the length of <paramref name="parameters"/>. All numbers are finite.</returns>
    /// <exception cref="ArgumentException">A length is wrong.</exception>
    /// <exception cref="FaultException">FA-4004: the sum or the next model is not finite.</exception>
    double[] Apply(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum);

    /// <summary>As <see cref="Apply"/>, but overwrites the parameters. The caller checks that they are finite. A
    /// strategy can implement this without a new vector.</summary>
    void ApplyInPlace(Span<double> parameters, Span<double> state, AggregatedUpdate sum) =>
        Apply(parameters, state, sum).CopyTo(parameters);
}
