using Akka.Actor;
using FedActors.Infrastructure.Actors;

namespace FedActors.Hub.SecureAggregators;

/// <summary>The actor that adds the masked updates of one attempt at a round. <see cref="AggregatorMachine"/> does the
/// work. It is not persistent. Parent: RoundSupervisor, or a proxy for it on another node of the cluster. Children:
/// none.</summary>
internal sealed class SecureAggregator()
    : MachineActor(new AggregatorMachine(), TimeProvider.System, new MachineHost(Context))
{
    /// <summary>The actor has its own dispatcher, because large sums take much processor time.</summary>
    public static Props Props() =>
        Akka.Actor.Props.Create<SecureAggregator>().WithDispatcher("fedactors.aggregation-dispatcher");
}
