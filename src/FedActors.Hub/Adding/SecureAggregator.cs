using Akka.Actor;
using FedActors.Protocol.Machines;

namespace FedActors.Hub.Adding;

/// <summary>Runs the secure session of one attempt: see <see cref="SecureSumMachine"/>. It has no journal. Parent:
/// RoundSupervisor, which journals for it. Children: none.</summary>
public sealed class SecureAggregator(HubServices hub) : UntypedActor, IWithTimers
{
    private readonly StateMachine _machine = hub.CreateAggregator(hub.ToContext());
    private readonly HubMachineHost _host = new(Context, hub);

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The actor has its own dispatcher, because unmasking after dropouts takes much processor time.</summary>
    public static Props Props(HubServices hub) =>
        Akka.Actor.Props.Create<SecureAggregator>(hub).WithDispatcher("fedactors.aggregation-dispatcher");

    protected override void OnReceive(object message)
    {
        var (input, sender) = _host.Translate(message);
        foreach (var effect in _machine.Handle(input, sender, hub.Clock.GetUtcNow()).Effects)
            _host.CarryOut(effect, Timers);
    }

    protected override void PostStop() => _machine.Dispose();
}
