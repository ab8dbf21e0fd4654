using Akka.Actor;
using FedActors.Protocol.Machines;

namespace FedActors.Infrastructure.Actors;

/// <summary>Hosts a <see cref="StateMachine"/> that persists no events.</summary>
public abstract class MachineActor(StateMachine machine, TimeProvider clock, MachineHost host)
    : UntypedActor, IWithTimers
{
    public ITimerScheduler Timers { get; set; } = null!;

    protected MachineHost Host => host;

    protected StateMachine Machine => machine;

    /// <summary>Carries out one effect. Override this for the machine's own effects.</summary>
    protected virtual void CarryOut(Effect effect) => host.CarryOut(effect, Timers);

    protected override void OnReceive(object message)
    {
        var (input, sender) = host.Translate(message);
        var reaction = machine.Handle(input, sender, clock.GetUtcNow());
        if (!reaction.Events.IsEmpty)
            throw new InvalidOperationException("This actor has no journal.");
        foreach (var effect in reaction.Effects)
            CarryOut(effect);
    }

    protected override SupervisorStrategy SupervisorStrategy() => host.CreateStopAndNotifyStrategy();

    protected override void PostStop() => machine.Dispose();
}
