using Akka.Actor;
using FedActors.Hospital.Agent;
using FedActors.Infrastructure.Actors;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Randomness;

namespace FedActors.Hospital.Connection;

/// <summary>
/// The actor that manages a hospital's connection to its hub; see <see cref="ConnectionMachine"/>. Parent: the site.
/// Child: the <see cref="HubInbox"/>.
/// </summary>
public sealed class HubConnection(HubConnection.ConnectionSettings settings, IActorRef agent)
    : MachineActor(CreateMachine(settings), settings.Clock, new MachineHost(Context))
{
    /// <summary>The settings of a connection.</summary>
    /// <param name="Roster">The current list of members.</param>
    /// <param name="Hub">How the hub is reached.</param>
    public sealed record ConnectionSettings(
        HospitalId Hospital, SigningKey Key, Func<Roster> Roster, IHubClient Hub, IRandomSource Random,
        TimeProvider Clock)
    {
        /// <summary>Learns whether the hub answers; null if nobody asks for that.</summary>
        public HubConnectivity? Connectivity { get; init; }

        /// <summary>Fetches and accepts the hub's members file. It throws <see cref="FaultException"/> if it cannot.
        /// </summary>
        public Func<CancellationToken, Task> FetchMembers { get; init; } = _ => Task.CompletedTask;

        /// <summary>Returns a fault if the members file has expired. The hospital then takes no message.</summary>
        public Func<Fault?> CheckExpiry { get; init; } = () => null;

        /// <summary>Receives the hub's time whenever the hub answers, also if the clocks differ.</summary>
        public Action<DateTimeOffset> ReportTime { get; init; } = _ => { };
    }

    private readonly CancellationTokenSource _stopped = new();
    private readonly MailboxBackpressure _backlog = new(settings.Clock);
    private readonly long _started = settings.Clock.GetTimestamp();

    private TimeSpan Uptime => settings.Clock.GetElapsedTime(_started);

    public static Props Props(ConnectionSettings settings, IActorRef agent) =>
        Akka.Actor.Props.Create<HubConnection>(settings, agent);

    protected override void PreStart() => OnReceive(new ConnectionMachine.StartConnection());

    protected override void PostStop()
    {
        _stopped.Cancel();
        base.PostStop();
    }

    protected override SupervisorStrategy SupervisorStrategy() => Akka.Actor.SupervisorStrategy.DefaultStrategy;

    protected override void OnReceive(object message)
    {
        if (message is MembersFileWatcher.Changed)
            message = new ConnectionMachine.MembersChanged();
        base.OnReceive(message);
        settings.Connectivity?.RecordProblem(((ConnectionMachine)Machine).Problem);
    }

    protected override void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case ConnectionMachine.AskHub ask:
                settings.Hub.AskAsync(ask.Question, ask.Timeout, _stopped.Token).PipeTo(Self,
                    success: reply => new ConnectionMachine.HubAnswered(ask.Question, reply, Uptime),
                    failure: e => new ConnectionMachine.HubAnswered(ask.Question, Describe(e), Uptime));
                break;
            case ConnectionMachine.FetchMembers fetch:
                settings.FetchMembers(_stopped.Token).PipeTo(Self,
                    success: () => EndFetch(fetch, failure: null),
                    failure: e => EndFetch(fetch, e.GetBaseException().Message));
                break;
            case ConnectionMachine.StartHubInbox start:
                Host.Start(start.Child, Akka.Actor.Props.Create<HubInbox>(settings, agent, _backlog));
                break;
            case ConnectionMachine.ReportHubTime hub:
                settings.ReportTime(hub.At);
                break;
            case ConnectionMachine.MarkHeard heard:
                settings.Connectivity?.RecordContact(heard.At);
                break;
            default:
                base.CarryOut(effect);
                break;
        }
    }

    private static ConnectionMachine CreateMachine(ConnectionSettings settings) =>
        new(settings.Hospital, settings.Key, settings.Roster, settings.Random, settings.CheckExpiry);

    private static ConnectionMachine.NoAnswer Describe(Exception failure)
    {
        if (failure is HubException known)
            return new(known.Fault, known.WasCut);
        var what = $"The hub is not responding: {failure.Message.TrimEnd('.')}.";
        return new(new Fault(InfrastructureFaults.HubUnreachable, what, "", "Wait."), WasCut: false);
    }

    private ConnectionMachine.Fetched EndFetch(ConnectionMachine.FetchMembers fetch, string? failure) =>
        new(fetch.Waiting with { Uptime = Uptime }, failure);
}
