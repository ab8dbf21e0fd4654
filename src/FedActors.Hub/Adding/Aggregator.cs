using Akka.Actor;
using FedActors.Protocol.Machines;
using FedActors.Runtime.Actors;

namespace FedActors.Hub.Adding;

/// <summary>Hosts the machine that adds the updates of one attempt. It has no journal. Parent: RoundSupervisor, which
/// journals for it. Children: none.</summary>
public abstract class Aggregator(StateMachine machine, HubServices hub) : UntypedActor, IWithTimers
{
    /// <summary>For work that takes much processor time.</summary>
    protected const string Dispatcher = "fedactors.aggregation-dispatcher";

    private readonly MachineHost _host = new(Context, hub);

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void OnReceive(object message)
    {
        var (input, sender) = _host.Translate(message);
        foreach (var effect in machine.Handle(input, sender, hub.Clock.GetUtcNow()).Effects)
            _host.CarryOut(effect, Timers);
    }

    protected override void PostStop() => machine.Dispose();
}
