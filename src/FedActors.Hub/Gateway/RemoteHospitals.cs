using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Gateway;

/// <summary>
/// Reaches hospitals on other nodes through the <see cref="HospitalGateway"/>. Messages to a hospital that is briefly
/// offline are held until it returns.
/// </summary>
/// <param name="members">The hospitals of the federation at this moment, sorted.</param>
/// <param name="timeout">How long a hospital may be away.</param>
internal sealed class RemoteHospitals(Func<ImmutableArray<HospitalId>> members, TimeSpan timeout, TimeProvider clock)
    : HospitalPresence(members, timeout, clock), IHospitalDirectory
{
    private IActorRef _gateway = ActorRefs.Nobody;

    /// <summary>The files of the gateway; null until the gateway serves these hospitals.</summary>
    internal HospitalFiles? Files { get; set; }

    /// <summary>Set once, before the first round.</summary>
    public void Open(IActorRef gateway) => _gateway = gateway;

    public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
    {
        if (IsGone(hospital))
            return false;
        _gateway.Tell(new GatewayMachine.SendToHospital(hospital, message), sender);
        return true;
    }

    public long CountBytesMoved(string job) => Files?.CountTransferredBytes(job) ?? 0;

    // The gateway closes a job's files in the order of the job's messages. So it must open them in that order too.
    public void AllowFiles(string job, long maxBytes) => _gateway.Tell(new AllowFiles(job, maxBytes));
}
