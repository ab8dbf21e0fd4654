using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Simulation.Tests.FaultSimulator;

/// <summary>
/// Carries the messages between hub and hospitals as bytes. Without faults, each direction keeps its order. With
/// faults, it is worse than the real connection: it loses messages, and a delayed or repeated message lets later ones
/// pass.
/// </summary>
internal sealed class Network(FaultSimulator world)
{
    private readonly Dictionary<(Node From, Node To), TimeSpan> _lastArrival = [];
    private readonly OrderedDictionary<(Mailbox Asker, HospitalNode Hospital), IWireMessage> _lastQuestions = [];

    private Timeline Time => world.Time;

    public void SendDown(Mailbox asker, HospitalNode hospital, IWireMessage message)
    {
        world.Invariants.CheckHubMessage(message);
        _lastQuestions[(asker, hospital)] = message;
        var hub = (HubNode)asker.Node;
        Carry(hub, hospital, world.Liar.Change(hospital.Id, message), copy =>
        {
            if (hub.Epoch < hospital.Epoch || hospital.Root is not { } agent)
                return;
            hospital.Epoch = hub.Epoch;
            agent.Post(copy, asker);
        });
    }

    public void SendUp(HospitalNode hospital, Mailbox asker, IWireMessage message)
    {
        world.Invariants.CheckHospitalMessage(message, hospital);
        var agent = hospital.Root;
        Carry(hospital, asker.Node, message, copy => asker.Post(copy, agent));
    }

    /// <summary>As the hub's gateway does for a hospital that returns: repeats the last message of each conversation.
    /// </summary>
    public void RepeatQuestions(HospitalNode hospital)
    {
        foreach (var ((asker, asked), message) in _lastQuestions.ToArray())
        {
            if (!asker.IsAlive)
                _lastQuestions.Remove((asker, asked));
            else if (asked == hospital)
                SendDown(asker, hospital, message);
        }
    }

    private void Carry(Node from, Node to, IWireMessage message, Action<IWireMessage> deliver)
    {
        var sent = RealFormats.WriteMessage(message);
        var name = message.GetType().Name;
        world.Invariants.HubView.Note(sent.Bytes);
        var isEnd = message is RoundProtocol.AttemptClosed or RoundProtocol.JobClosed;
        if (world.Strikes(isEnd && world.Scenario.LosesEnds ? 1 : world.Faults.Loss))
        {
            Time.Note($"FAULT: {name} from {from} to {to} is lost");
            return;
        }
        var arrival = Time.Elapsed + Time.UpTo(0.02);
        if (world.Strikes(world.Faults.Delay))
            arrival += Time.UpTo(Time.Choose(0.3, 0.3, 3, 15));
        else
        {
            var last = _lastArrival.GetValueOrDefault((from, to));
            arrival = _lastArrival[(from, to)] = arrival > last ? arrival : last;
        }
        Time.After(arrival - Time.Elapsed, Deliver);
        if (world.Strikes(world.Faults.Repeat))
            Time.After(arrival - Time.Elapsed + Time.UpTo(Time.Choose(0.05, 0.5, 5)), Deliver);

        void Deliver() => deliver(RealFormats.ReadMessage(sent));
    }
}
