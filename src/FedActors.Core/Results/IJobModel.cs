using FedActors.Core.Quantization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Results;

/// <summary>
/// What the federation needs to know about a job's weights to store them, pass them to a later job and let hospitals
/// recognise them. Only the analysis knows what they mean.
/// </summary>
public interface IJobModel : IWarmStart
{
    /// <summary>Whether no sum has to decide the model's inputs first.</summary>
    bool IsDecided { get; }

    /// <summary>The size of the weights; 0 if sums must decide it first.</summary>
    long Bytes { get; }

    /// <summary>The most rounds that improve the weights; 0 if the job only applies them.</summary>
    int Rounds { get; }

    /// <summary>Whether the job has noise and lacks its number of patients. The hub then adds
    /// <see cref="JobStart.NominalPatients"/>.</summary>
    bool NeedsNominalPatients { get; }

    /// <summary>A JSON object that says what the weights mean. It is what an export shows, and what
    /// a later job inherits.</summary>
    string Description { get; }

    /// <summary>Identifies these weights together with their meaning.</summary>
    /// <param name="parameters">As <see cref="GlobalModel.ParametersHash"/>.</param>
    Digest ComputeHash(Digest parameters);

    /// <summary>The weights of stored bytes, without the state of an optimiser.</summary>
    /// <exception cref="ArgumentException">The bytes are too few.</exception>
    GlobalModel ReadParameters(GlobalModel stored);
}
