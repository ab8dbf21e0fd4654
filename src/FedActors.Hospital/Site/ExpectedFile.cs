using FedActors.Core.Quantization;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Site;

/// <summary>Party → the hospital's own connection. An approved job expects the file that this message names. Fetch
/// it, and deliver the message again. A hospital fetches no other file.</summary>
/// <param name="Length">The party has derived or checked it.</param>
internal sealed record ExpectedFile(ICarriesPayload Message, int Length)
{
    /// <summary>Has the memory for the file; null for new memory.</summary>
    public JobBuffers? Buffers { get; init; }
}
