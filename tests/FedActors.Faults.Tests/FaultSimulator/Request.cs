using FedActors.Hospital.Connection;
using FedActors.Hub.Gateway;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>
/// One question of a hospital, and its answer. It stands for the HTTPS client and the hub's port. On each way, it can
/// be cut, vanish, or come late. A question can also reach the hub a second time, long after its end.
/// </summary>
internal sealed class Request(SimulatedConnection connection, ConnectionMachine.AskHub ask)
{
    private enum Trouble
    {
        Cut,
        Loss,
        Delay,
        Replay,
    }

    private HubNode _hub = connection.Hub;
    private SimulatedGateway? _reached;
    private bool _isRedirected;

    public bool HasEnded { get; private set; }

    private FaultSimulator World => connection.Node.World;

    private Timeline Time => World.Time;

    public bool Joins(Node node) => node == _hub || node == connection.Node;

    public void Begin()
    {
        Time.After(ask.Timeout, () => Fail("The hub does not answer in time.", wasCut: false));
        if (ask.Question is SessionProtocol.Posted posted)
            Show(posted.Messages);
        Travel(ask.Question, Arrive);
    }

    /// <summary>Both ends notice that the connection has ended.</summary>
    public void Cut() => Fail("The connection has ended.", wasCut: true);

    private void Arrive()
    {
        if (!_hub.IsUp || connection.Hospital.Id == World.Accomplice.Revoked)
        {
            Fail("The hub refuses the connection.", wasCut: false);
            return;
        }
        var gateway = _reached = _hub.Gateway;
        gateway.Post(ask.Question, new Callback(_hub, "port", answer =>
        {
            var lead = gateway.Lead;
            var chosen = World.Cluster.Chosen;
            if (answer is SessionProtocol.Mail mail)
                Show(mail.Messages);
            Travel(answer, () => Return(answer, lead, chosen));
        }));
    }

    // A refusal starts a search, which finds the node that the cluster has chosen.
    private void Return(object answer, Lead? lead, HubNode? chosen)
    {
        if (HasEnded)
            return;
        _reached = null;
        if (answer is not SessionProtocol.NotLeading)
            End(answer, lead);
        else if (_isRedirected || chosen == _hub)
            Fail("This node does not lead the hub.", wasCut: false);
        else
        {
            _isRedirected = true;
            _hub = connection.Hub = World.Cluster.FindOther(_hub);
            Travel(ask.Question, Arrive);
        }
    }

    private void Fail(string reason, bool wasCut)
    {
        if (HasEnded)
            return;
        _reached?.Post(new GatewayMachine.Disconnected(connection.Hospital.Id, ask.Question), null);
        connection.Hub = World.Cluster.FindOther(_hub);
        End(new ConnectionMachine.NoAnswer(new Fault(InfrastructureFaults.HubUnreachable, reason, "", ""), wasCut),
            null);
    }

    private void End(object reply, Lead? lead)
    {
        HasEnded = true;
        var answered = new ConnectionMachine.HubAnswered(ask.Question, reply, Time.Elapsed);
        connection.Post(new SimulatedConnection.Reply(answered, lead), null);
    }

    private void Travel(object message, Action arrive)
    {
        if (!World.Strikes(World.Faults.Cut))
        {
            Time.After(Time.UpTo(0.01), arrive);
            return;
        }
        var trouble = Time.Choose(Trouble.Cut, Trouble.Cut, Trouble.Loss, Trouble.Delay, Trouble.Replay);
        Time.Note($"FAULT: {trouble} of {message.GetType().Name} between {connection.Node} and {_hub}");
        switch (trouble)
        {
            case Trouble.Cut:
                Time.After(Time.UpTo(0.01), Cut);
                break;
            case Trouble.Delay:
                Time.After(Time.UpTo(Time.Choose(0.3, 3, 15)), arrive);
                break;
            case Trouble.Replay:
                Time.After(Time.UpTo(0.01), arrive);
                Time.After(Time.UpTo(Time.Choose(0.3, 3, 15)), Replay);
                break;
        }
    }

    // Nobody reads the answer.
    private void Replay()
    {
        if (_hub.IsUp && connection.Hospital.Id != World.Accomplice.Revoked)
            _hub.Gateway.Post(ask.Question, null);
    }

    private void Show(IEnumerable<SessionProtocol.Envelope> pieces)
    {
        foreach (var piece in pieces)
            World.Invariants.HubView.Note(piece.Bytes.Span);
    }
}
