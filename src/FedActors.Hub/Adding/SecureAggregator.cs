using Akka.Actor;
using FedActors.Runtime.Actors;

namespace FedActors.Hub.Adding;

/// <summary>Adds the vectors of one attempt: see <see cref="AggregatorMachine"/>. It has no journal. Parent:
/// RoundSupervisor, or a seat on another node. Children: none.</summary>
public sealed class SecureAggregator()
    : MachineActor(new AggregatorMachine(), TimeProvider.System, new MachineHost(Context))
{
    /// <summary>The actor has its own dispatcher, because large sums take much processor time.</summary>
    public static Props Props() =>
        Akka.Actor.Props.Create<SecureAggregator>().WithDispatcher("fedactors.aggregation-dispatcher");
}
