using Akka.Actor;
using FedActors.Hub.Adding;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Actors;

namespace FedActors.Hub.Rounds;

/// <summary>
/// Owns one attempt at one round: see <see cref="SupervisorMachine"/>. Parent: Coordinator. Children: the attempt's
/// aggregator. Persistence id: <c>round-{job}-{round}-{attempt}</c>.
/// </summary>
public sealed class RoundSupervisor : JournalingActor
{
    private readonly SupervisorMachine _machine;
    private readonly HubServices _hub;
    private RoundPhase _phase;                                                  // as last told to the metrics
    private DateTimeOffset _phaseBegan;

    public RoundSupervisor(RoundId id, CohortRules rules, HubServices hub)
        : this(new SupervisorMachine(id, rules, hub.ToContext()), hub) =>
        PersistenceId = SupervisorMachine.NameJournal(id);

    private RoundSupervisor(SupervisorMachine machine, HubServices hub)
        : base(machine, hub.Clock, new HubMachineHost(Context, hub))
    {
        _machine = machine;
        _hub = hub;
        JournalPluginId = hub.Journal;
    }

    public override string PersistenceId { get; } = "";

    public static Props Props(RoundId id, CohortRules rules, HubServices hub) =>
        Akka.Actor.Props.Create<RoundSupervisor>(id, rules, hub);

    protected override SupervisorStrategy SupervisorStrategy() => Host.StopAndTell();

    protected override void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case StartAggregator { MayBeRemote: true } start when _hub.Aggregator() is { } node:
                Host.Start(start.Child, node.AggregatorOf(_hub, start.Task));
                break;
            case StartAggregator start:
                Host.Start(start.Child, SecureAggregator.Props(_hub)).Tell(start.Task);
                break;
            default:
                base.CarryOut(effect);
                break;
        }
    }

    protected override void OnCommand(object message)
    {
        base.OnCommand(message);
        Measure(_machine.Phase);
    }

    protected override void PostStop()
    {
        Measure(RoundPhase.Closed);
        base.PostStop();
    }

    private void Measure(RoundPhase phase)
    {
        if (phase == _phase)
            return;
        var now = _hub.Clock.GetUtcNow();
        NodeMetrics.Enter(phase, _phase, now - _phaseBegan);
        _phase = phase;
        _phaseBegan = now;
    }
}
