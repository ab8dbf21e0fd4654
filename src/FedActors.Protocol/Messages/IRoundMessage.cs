using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Messages;

/// <summary>
/// A message that belongs to one attempt at a round. An extra attempt after the last round collects the result.
/// </summary>
public interface IRoundMessage : IWireMessage
{
    RoundId Id { get; }
}

/// <summary>A hospital's answer within an attempt.</summary>
public interface IRoundAnswer : IRoundMessage, IFromHospital;
