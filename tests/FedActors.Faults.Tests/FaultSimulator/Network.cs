using FedActors.Hospital.Connection;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>
/// Everything between the hub's actors and a hospital's connection. Faults strike in two places:
/// <code>
///   hub's actor ◀── (1) ──▶ gateway ◀── (2) ──▶ connection ◀──▶ inbox ◀──▶ agent
/// </code>
/// At (1), messages are lost, delayed and repeated, so that later ones pass. Nothing repairs that. A dishonest hub can
/// do the same. At (2), each <see cref="Request"/> can fail, and the sessions must repair that.
/// </summary>
internal sealed class Network(FaultSimulator world)
{
    private readonly List<Request> _open = [];

    private Timeline Time => world.Time;

    public void PassDown(Mailbox asker, HospitalNode hospital, IWireMessage message)
    {
        world.Invariants.CheckHubMessage(message);
        var hub = (HubNode)asker.Node;
        var lead = hub.Lead;
        message = world.OldDisk.Hide(hospital.Id, message);
        var say = new GatewayMachine.SendToHospital(hospital.Id, world.Liar.Change(hospital.Id, message));
        Pass(hub, hospital, say.Message, () =>
        {
            if (hub.Lead == lead && hub.Root is not null)
                hub.Gateway.Post(say, asker);
        });
    }

    public void PassUp(HospitalNode hospital, Mailbox asker, IWireMessage message)
    {
        var agent = hospital.Root;
        Pass(hospital, asker.Node, message, () => asker.Post(message, agent));
    }

    public void Ask(SimulatedConnection connection, ConnectionMachine.AskHub ask)
    {
        _open.RemoveAll(request => request.HasEnded);
        _open.Add(new Request(connection, ask));
        _open[^1].Begin();
    }

    /// <summary>The peers of a dead node notice it at once, unless the network is bad.</summary>
    public void OnKilled(Node node)
    {
        var isSilent = world.Faults.Cut > 0 && Time.Chance(0.3);
        foreach (var request in _open.Where(request => request.Joins(node) && !isSilent).ToArray())
            request.Cut();
    }

    private void Pass(Node from, Node to, IWireMessage message, Action deliver)
    {
        var isEnd = message is RoundProtocol.AttemptClosed or RoundProtocol.JobClosed;
        if (world.Strikes(isEnd && world.Scenario.LosesEnds ? 1 : world.Faults.Loss))
        {
            Time.Note($"FAULT: {message.GetType().Name} from {from} to {to} is lost");
            return;
        }
        var delay = TimeSpan.Zero;
        if (world.Strikes(world.Faults.Delay))
        {
            delay = Time.UpTo(Time.Choose(0.3, 0.3, 3, 15));
            Time.After(delay, deliver);
        }
        else
            deliver();
        if (world.Strikes(world.Faults.Repeat))
            Time.After(delay + Time.UpTo(Time.Choose(0.05, 0.5, 5)), deliver);
    }
}
