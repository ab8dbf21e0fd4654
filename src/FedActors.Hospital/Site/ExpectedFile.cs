using FedActors.Core.Quantization;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Site;

/// <summary>
/// Tells the hospital's connection that an approved job is waiting for the file named in this message, so that it
/// downloads the file and redelivers the message. The aggregation party sends it, and a hospital downloads no other
/// files.
/// </summary>
/// <param name="Length">The party has derived or checked it.</param>
internal sealed record ExpectedFile(ICarriesPayload Message, int Length)
{
    /// <summary>Has the memory for the file; null for new memory.</summary>
    public JobBuffers? Buffers { get; init; }
}
