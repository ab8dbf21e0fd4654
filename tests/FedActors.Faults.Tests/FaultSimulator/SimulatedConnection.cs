using FedActors.Hospital.Connection;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using InboxMessage = FedActors.Hospital.Connection.ConnectionMachine.InboxMessage;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>Hosts a <see cref="ConnectionMachine"/>.</summary>
internal sealed class SimulatedConnection(HospitalNode hospital, Func<StateMachine> create)
    : SimulatedActor(hospital, "connection", parent: null, create, journal: null)
{
    /// <summary>The end of a question, as the network knows it.</summary>
    /// <param name="From">The lead that has answered; null if none has.</param>
    public sealed record Reply(ConnectionMachine.HubAnswered Answered, Lead? From);

    private sealed record Delivery(InboxMessage Letter, Lead From);

    // The reply that the machine handles now.
    private Reply? _reply;
    private long _newestTerm;

    public HospitalNode Hospital => hospital;

    /// <summary>The node that gets the next question.</summary>
    public HubNode Hub { get; set; } = hospital.World.Time.Choose(hospital.World.Cluster.Nodes);

    protected override bool IsRoutine(object message) =>
        message is not ConnectionMachine.HubAnswered { Reply: SessionProtocol.Broken or SessionProtocol.Challenge };

    protected override void Receive(object message, Mailbox? sender)
    {
        _reply = message as Reply;
        base.Receive(_reply?.Answered ?? message, sender);
    }

    protected override void Send(Mailbox receiver, object message, Mailbox? replyTo)
    {
        var letter = (InboxMessage)message;
        var lead = _reply!.From!;
        lead.Down[hospital.Id].CheckArrival(lead.Askers[letter.Conversation], letter.Message);
        base.Send(receiver, new Delivery(letter, lead), replyTo);
    }

    protected override void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case ConnectionMachine.AskHub ask:
                if (ask.Question is SessionProtocol.Posted && _reply?.Answered.Reply is SessionProtocol.Challenge)
                    CheckAttachment(_reply.From!);
                hospital.World.Network.Ask(this, ask);
                break;
            case ConnectionMachine.StartHubInbox start:
                Adopt(start.Child, new Inbox(hospital, start.Child.Name, this));
                break;
            case not (ConnectionMachine.ReportHubTime or ConnectionMachine.MarkHeard):
                base.CarryOut(effect);
                break;
        }
    }

    private void CheckAttachment(Lead lead)
    {
        Invariants.Require(lead.Term >= _newestTerm, $"{hospital} returns to a former leader.");
        _newestTerm = lead.Term;
    }

    // Stands for the HubInbox. A file arrives whole after a moment, unless its lead has ended.
    private sealed class Inbox(HospitalNode hospital, string name, SimulatedActor connection)
        : Mailbox(hospital, name, connection)
    {
        private readonly Dictionary<(Lead Lead, long Conversation), Callback> _relays = [];
        private readonly Dictionary<Digest, Payload> _uploads = [];

        protected override void Receive(object message, Mailbox? sender)
        {
            if (message is Delivery delivery)
                Route(delivery);
            else
                Parent!.Post(TakeOutFile((InboxMessage)message), this);
            Finish();
        }

        private void Route(Delivery delivery)
        {
            var lead = delivery.From;
            switch (delivery.Letter.Message)
            {
                case SessionProtocol.FileRequested wanted when _uploads.TryGetValue(wanted.File, out var file):
                    var hub = (HubNode)lead.Askers[delivery.Letter.Conversation].Node;
                    Transfer(lead, () => hub.Gateway.TakeFile(hospital.Id, Copy(file)));
                    break;
                case SessionProtocol.FileRequested:
                    break;
                case var message:
                    hospital.Root!.Post(message, Relay(delivery));
                    break;
            }
        }

        private static Payload.Downloaded Copy(Payload file) =>
            new Payload.Downloaded(file.Bytes.Span.ToArray(), file.FileHash!.Value);

        private void Transfer(Lead lead, Action end) => Later(Time.UpTo(0.05), () =>
        {
            if (lead.IsOpen)
                end();
        });

        private InboxMessage TakeOutFile(InboxMessage answer)
        {
            if (answer.Message is not ICarriesPayload carrier || !carrier.GetPayload().IsLarge)
                return answer;
            var file = carrier.GetPayload().WithHash();
            _uploads[file.FileHash!.Value] = file;
            return answer with { Message = carrier.With(file.WithoutBytes()) };
        }

        // Stands for the hub's actor at the hospital.
        private Callback Relay(Delivery delivery)
        {
            var lead = delivery.From;
            var conversation = delivery.Letter.Conversation;
            if (_relays.TryGetValue((lead, conversation), out var known))
                return known;
            var asker = lead.Askers[conversation];
            return _relays[(lead, conversation)] = new Callback(asker.Node, asker.Name, message =>
            {
                if (message is ExpectedFile file)
                    Transfer(lead, () => Download(file.Message, delivery));
                else
                    Answer((IWireMessage)message, lead, conversation);
            });
        }

        private void Download(ICarriesPayload message, Delivery delivery)
        {
            var file = delivery.From.Offered[message.GetPayload().FileHash!.Value];
            hospital.Root!.Post(message.With(Copy(file)), Relay(delivery));
        }

        private void Answer(IWireMessage answer, Lead lead, long conversation)
        {
            hospital.World.Invariants.CheckHospitalMessage(answer, hospital);
            lead.Up[hospital.Id].NoteSent(lead.Askers[conversation], answer);
            Post(new InboxMessage(conversation, answer), null);
        }
    }
}
