using FedActors.Hub.Gateway;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Payloads;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>Hosts a <see cref="GatewayMachine"/>. Every file is allowed, and stays until the lead ends.</summary>
internal sealed class SimulatedGateway(HubNode hub) : SimulatedActor(
    hub, "gateway", parent: null,
    () => new GatewayMachine(hub.World.Identity), journal: null)
{
    private long _conversations;

    /// <summary>Null while the gateway is closed.</summary>
    public Lead? Lead { get; private set; }

    private FaultSimulator World => hub.World;

    /// <summary>A hospital's upload has ended.</summary>
    public void TakeFile(HospitalId hospital, Payload file)
    {
        World.Invariants.HubView.Note(file.Bytes.Span);
        if (Lead!.Awaited.Remove((hospital, file.FileHash!.Value), out var awaited))
            World.Network.PassUp(World.Hospitals[hospital], Find(awaited.ReplyTo)!, awaited.Message.With(file));
    }

    protected override bool IsRoutine(object message) =>
        message is not (GatewayMachine.Open or GatewayMachine.CloseGateway or GatewayMachine.Disconnected);

    protected override void Receive(object message, Mailbox? sender)
    {
        if (message is GatewayMachine.SendToHospital say)
            Lead!.Down[say.Hospital].NoteSent(sender!, say.Message);
        base.Receive(message, sender);
    }

    protected override void Send(Mailbox receiver, object message, Mailbox? replyTo)
    {
        if (message is SessionProtocol.Challenge or SessionProtocol.Mail or SessionProtocol.Acknowledged)
            Invariants.Require(hub.HasTurn, "A node answers a hospital after it has resigned.");
        if (message is not IFromHospital answer)
        {
            base.Send(receiver, message, replyTo);
            return;
        }
        Lead!.Up[answer.Hospital].CheckArrival(receiver, (IWireMessage)message);
        World.Network.PassUp(World.Hospitals[answer.Hospital], receiver, (IWireMessage)message);
    }

    protected override void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case GatewayMachine.Watch watch:
                var asker = Find(watch.Requester)!;
                Lead!.Askers[++_conversations] = asker;
                asker.AddWatcher(this);
                break;
            case GatewayMachine.OpenFiles open:
                Lead = (Lead)open.Hospitals;
                break;
            case GatewayMachine.CloseFiles:
                Lead = null;
                break;
            case GatewayMachine.OfferFile offer:
                var payload = offer.Message.GetPayload();
                if (Lead!.Offered.TryAdd(payload.FileHash!.Value, payload))
                    World.Invariants.HubView.Note(payload.Bytes.Span);
                break;
            case GatewayMachine.AwaitFile file:
                Lead!.Up[file.Hospital].CheckArrival(Find(file.ReplyTo)!, file.Message);
                Lead.Awaited[(file.Hospital, file.Message.GetPayload().FileHash!.Value)] = file;
                Lead.Down[file.Hospital].NoteSent(Find(file.ReplyTo)!, new SessionProtocol.FileRequested(default));
                AnswerAtOnce(new GatewayMachine.FileAwaited(file, IsAllowed: true));
                break;
            case not (GatewayMachine.CloseJobFiles or GatewayMachine.CloseHospitalFiles
                or GatewayMachine.KeepOnlyNodes):
                base.CarryOut(effect);
                break;
        }
    }
}
