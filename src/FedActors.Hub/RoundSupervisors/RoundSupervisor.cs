using Akka.Actor;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Actors;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>
/// The actor that runs one attempt at one round of secure aggregation. <see cref="SupervisorMachine"/> makes its
/// decisions. It is persistent only if the attempt has dropout recovery (<see cref="RoundOffer.IsGuarded"/>). Parent:
/// Coordinator. Children: the attempt's aggregator. Persistence id: <see cref="SupervisorMachine.NameJournal"/>.
/// </summary>
internal sealed class RoundSupervisor : JournalingActor
{
    private readonly SupervisorMachine _machine;
    private readonly PhaseMeter _meter;

    public RoundSupervisor(RoundOffer offer, bool isMeasured, HubServices hub)
        : this(new SupervisorMachine(hub.Context), isMeasured, hub) =>
        PersistenceId = SupervisorMachine.NameJournal(offer);

    private RoundSupervisor(SupervisorMachine machine, bool isMeasured, HubServices hub)
        : base(machine, hub.Clock, new HubMachineHost(Context, hub))
    {
        _machine = machine;
        _meter = new PhaseMeter(hub.Clock, isMeasured);
        JournalPluginId = hub.Journal;
    }

    public override string PersistenceId { get; } = "";

    /// <summary>An attempt without dropout recovery records no event. So its actor has no journal, and need not wait
    /// for a replay.</summary>
    /// <param name="isMeasured">Whether the node's metrics show its phases.</param>
    public static Props Props(RoundOffer offer, bool isMeasured, HubServices hub) => offer.IsGuarded
        ? Akka.Actor.Props.Create<RoundSupervisor>(offer, isMeasured, hub)
        : Akka.Actor.Props.Create<Transient>(new SupervisorMachine(hub.Context), isMeasured, hub);

    protected override SupervisorStrategy SupervisorStrategy() => Host.CreateStopAndNotifyStrategy();

    protected override void OnCommand(object message)
    {
        base.OnCommand(message);
        _meter.Enter(_machine.Phase);
    }

    protected override void PostStop()
    {
        _meter.Enter(RoundPhase.Closed);
        base.PostStop();
    }

    private sealed class Transient : MachineActor
    {
        private readonly SupervisorMachine _machine;
        private readonly PhaseMeter _meter;

        public Transient(SupervisorMachine machine, bool isMeasured, HubServices hub)
            : base(machine, hub.Clock, new HubMachineHost(Context, hub))
        {
            _machine = machine;
            _meter = new PhaseMeter(hub.Clock, isMeasured);
        }

        protected override void OnReceive(object message)
        {
            base.OnReceive(message);
            _meter.Enter(_machine.Phase);
        }

        protected override void PostStop()
        {
            _meter.Enter(RoundPhase.Closed);
            base.PostStop();
        }
    }

    /// <summary>Reports the duration of each phase to the node's metrics.</summary>
    private sealed class PhaseMeter(TimeProvider clock, bool isMeasured)
    {
        private RoundPhase _phase;
        private DateTimeOffset _began;

        public void Enter(RoundPhase phase)
        {
            if (phase == _phase || !isMeasured)
                return;
            var now = clock.GetUtcNow();
            NodeMetrics.RecordPhaseChange(phase, _phase, now - _began);
            _phase = phase;
            _began = now;
        }
    }
}
