using Akka.Actor;

namespace FedActors.Hub.Adding;

/// <summary>Runs the secure session of one attempt: see <see cref="SecureSumMachine"/>. It has its own dispatcher,
/// because unmasking after dropouts takes much processor time.</summary>
public sealed class SecureAggregator(HubServices hub) : Aggregator(new SecureSumMachine(hub.ToContext()), hub)
{
    public static Props Props(HubServices hub) =>
        Akka.Actor.Props.Create<SecureAggregator>(hub).WithDispatcher(Dispatcher);
}
