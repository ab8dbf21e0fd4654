using FedActors.Core.Privacy.Clipping;

namespace FedActors.Tables.PrivateQueries;

/// <summary>What a network computes for the rows of a <see cref="QueryTable"/>, before a query gets them. Epsilon
/// trusts it: a patient's outputs follow from their own rows, their own draws and public numbers alone.</summary>
public interface INetworkOutputs
{
    /// <summary>The length of the <see cref="Gradient"/>.</summary>
    int GradientLength { get; }

    /// <summary>The mean gradient of the last computed patient, which is valid until the next call. It is empty if
    /// the network only predicts.</summary>
    ReadOnlyMemory<float> Gradient { get; }

    /// <inheritdoc cref="IPatientVectors.Prefetch"/>
    void Prefetch(ReadOnlyMemory<int> drawn);

    /// <summary>One output for each row of the next expected patient. They are valid until the next call.</summary>
    /// <exception cref="IncidentException">The runner has failed.</exception>
    ValueTask<double[][]> ComputeAsync(int patient, CancellationToken cancellationToken);
}
