using Akka.Actor;
using FedActors.Hub.SecureAggregators;
using FedActors.Infrastructure.Actors;
using FedActors.Protocol.Machines;

namespace FedActors.Hub.Services;

/// <summary>Starts the aggregator for an attempt.</summary>
/// <param name="MayBeRemote">Whether it runs on the hub's aggregator node, if there is one.</param>
internal sealed record StartAggregator(Peer.Child Child, bool MayBeRemote) : Effect.StartChild(Child);

/// <summary>Allows a job's hospitals to upload files up to this length, from now until the job closes.</summary>
internal sealed record AllowFiles(string Job, long MaxBytes) : Effect;

/// <summary>
/// Connects one of the hub's state machines to Akka, and also gives it access to the blob store and the hospitals.
/// </summary>
internal sealed class HubMachineHost(IActorContext context, HubServices hub) : MachineHost(context)
{
    private readonly IActorRef _self = context.Self;

    public override IActorRef Find(Peer peer) => peer == Peer.Blobs ? hub.Blobs : base.Find(peer);

    public override void CarryOut(Effect effect, ITimerScheduler timers)
    {
        switch (effect)
        {
            case Effect.TellHospital told:
                if (!hub.Hospitals.TryTell(told.Hospital, told.Message, _self))
                    _self.Tell(new Signal.Undelivered(told.Hospital, told.Message));
                break;
            case StartAggregator { MayBeRemote: true } start when hub.Aggregator() is { } node:
                Start(start.Child, node.CreateProxy(hub.Context.Identity.Key));
                break;
            case StartAggregator start:
                Start(start.Child, SecureAggregator.Props());
                break;
            case AllowFiles allowed:
                hub.Hospitals.AllowFiles(allowed.Job, allowed.MaxBytes);
                break;
            default:
                base.CarryOut(effect, timers);
                break;
        }
    }
}
