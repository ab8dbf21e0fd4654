using FedActors.Protocol.Faults;

namespace FedActors.Core.Steps;

/// <summary>What a hospital keeps for itself between the rounds of a job without differential privacy, such as a local
/// optimiser. It survives a restart, never leaves the hospital, and is deleted when the job closes.</summary>
/// <remarks>Both methods throw a <see cref="HospitalFailedException"/> if the disk is unusable.</remarks>
public interface ILocalState
{
    /// <summary>The state that the hospital had before it first answered this round; null if it had none. A repeated
    /// round therefore starts from the same state.</summary>
    byte[]? ReadBefore(int round);

    /// <summary>Stores the state after this round. Returns when it is durable.</summary>
    void Write(int round, ReadOnlyMemory<byte> state);
}
