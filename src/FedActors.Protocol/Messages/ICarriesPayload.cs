using FedActors.Protocol.Payloads;

namespace FedActors.Protocol.Messages;

/// <summary>A message that may carry one large <see cref="Payload"/>.</summary>
public interface ICarriesPayload : IRoundMessage
{
    Payload GetPayload();

    ICarriesPayload With(Payload payload);
}
