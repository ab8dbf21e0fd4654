using Akka.Actor;
using FedActors.Actors.Site;
using FedActors.Core.Hub;

namespace FedActors.Actors;

/// <summary>Adds the plain updates of one attempt: see <see cref="PlainSumMachine"/>.</summary>
public sealed class PlainAggregator(HubServices hub) : Aggregator(new PlainSumMachine(hub.ToContext()), hub)
{
    /// <param name="isRobust">Whether a robust rule compares the updates. This takes much processor time, so it runs on
    /// the dispatcher for secure sums.</param>
    public static Props Props(HubServices hub, bool isRobust = false)
    {
        var props = Akka.Actor.Props.Create<PlainAggregator>(hub);
        return isRobust ? props.WithDispatcher(Dispatcher) : props;
    }
}
