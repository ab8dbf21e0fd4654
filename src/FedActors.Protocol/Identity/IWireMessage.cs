namespace FedActors.Protocol.Identity;

/// <summary>A message that can be sent over a network.</summary>
public interface IWireMessage;

/// <summary>
/// A message from a hospital to the hub's actors. The hub accepts it only from the hospital given in
/// <see cref="Hospital"/>.
/// </summary>
public interface IFromHospital : IWireMessage
{
    HospitalId Hospital { get; }
}
