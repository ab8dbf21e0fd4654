using Akka.Actor;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Actors;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Machines;

namespace FedActors.Hub.Gateway;

/// <summary>
/// The actor that exchanges messages with hospitals on other nodes; see <see cref="GatewayMachine"/>. Parent: the hub.
/// Children: none.
/// </summary>
public sealed class HospitalGateway(HubIdentity identity, TimeProvider clock, HospitalFiles files)
    : MachineActor(new GatewayMachine(identity), clock, new MachineHost(Context))
{
    public static Props Props(HubIdentity identity, TimeProvider clock, HospitalFiles files) =>
        Akka.Actor.Props.Create<HospitalGateway>(identity, clock, files);

    protected override void OnReceive(object message)
    {
        if (message is MembersFileWatcher.Changed changed)
            message = new GatewayMachine.MembersLeft(changed.Left);
        base.OnReceive(message);
    }

    // A restart would forget that this node leads, and so shut out all hospitals. No effect may cause one.
    protected override void CarryOut(Effect effect)
    {
        try
        {
            CarryOutOrThrow(effect);
        }
        catch (Exception e)
        {
            OnReceive(new GatewayMachine.EffectFailed(effect, e));
        }
    }

    private void CarryOutOrThrow(Effect effect)
    {
        switch (effect)
        {
            case GatewayMachine.Watch watch:
                Context.Watch(Host.Find(watch.Requester));
                break;
            case GatewayMachine.OpenFiles open:
                files.Open();
                (open.Hospitals as RemoteHospitals)?.Files = files;
                break;
            case GatewayMachine.CloseFiles:
                files.Close();
                break;
            case GatewayMachine.CloseJobFiles close:
                files.CloseJob(close.Job);
                break;
            case GatewayMachine.CloseHospitalFiles close:
                files.CloseHospital(close.Hospital);
                break;
            case AllowFiles allowed:
                files.AllowUploads(allowed.Job, allowed.MaxBytes);
                break;
            case GatewayMachine.OfferFile offer:
                files.Offer(offer.Hospital, offer.Message);
                break;
            case GatewayMachine.AwaitFile file:
                var replyTo = Host.Find(file.ReplyTo);
                var isAllowed = files.TryExpectUpload(file.Hospital, file.Message,
                    whole => replyTo.Tell(whole, ActorRefs.NoSender), directAttemptId: file.IsDirect
                        ? file.Conversation
                        : null);
                OnReceive(new GatewayMachine.FileAwaited(file, isAllowed));
                break;
            case GatewayMachine.KeepOnlyNodes keep:
                HubCluster.DownRevokedHospitals(
                    keep.Readers.Select(peer => Host.Find(peer).Path.Address), Context.System);
                break;
            default:
                base.CarryOut(effect);
                break;
        }
    }
}
