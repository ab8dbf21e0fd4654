using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Services;

/// <summary>
/// Sends messages to a hospital's agent by hospital id, whichever process it runs in, so that messages never contain
/// addresses.
/// </summary>
public interface IHospitalDirectory : IHospitalView
{
    /// <summary>Sends the message. Returns false if the hospital is not attached.</summary>
    bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender);

    /// <inheritdoc cref="Services.AllowFiles"/>
    void AllowFiles(string job, long maxBytes)
    {
    }

    /// <summary>From now on, <see cref="IHospitalView.Suspended"/> holds exactly these hospitals.</summary>
    void Suspend(ImmutableHashSet<HospitalId> hospitals) { }
}
