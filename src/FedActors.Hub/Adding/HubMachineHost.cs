using Akka.Actor;
using FedActors.Protocol.Machines;
using FedActors.Runtime.Actors;

namespace FedActors.Hub.Adding;

/// <summary>Connects a machine of the hub to Akka. Such a machine also reaches the blob store and the hospitals.
/// </summary>
public sealed class HubMachineHost(IActorContext context, HubServices hub) : MachineHost(context)
{
    private readonly IActorRef _self = context.Self;

    public override IActorRef Find(Peer peer) => peer == Peer.Blobs ? hub.Blobs : base.Find(peer);

    public override void CarryOut(Effect effect, ITimerScheduler timers)
    {
        if (effect is not Effect.TellHospital told)
            base.CarryOut(effect, timers);
        else if (!hub.Hospitals.TryTell(told.Hospital, told.Message, _self))
            _self.Tell(new Signal.Undelivered(told.Hospital, told.Message));
    }
}
