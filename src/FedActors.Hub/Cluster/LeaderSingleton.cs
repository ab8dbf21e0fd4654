using Akka.Actor;

namespace FedActors.Hub.Cluster;

/// <summary>
/// A cluster singleton: it runs on one node of the hub at a time and gives that node the lead. When the cluster asks it
/// to stop, it first waits until the node has resigned. Parent: the singleton's manager. Children: none.
/// </summary>
public sealed class LeaderSingleton : ReceiveActor
{
    private readonly IActorRef _leader;

    /// <param name="leader">This node's <see cref="HubLeader"/>.</param>
    public LeaderSingleton(IActorRef leader)
    {
        _leader = leader;
        Receive<LeaderProtocol.Resign>(leader.Tell);
        Receive<LeaderProtocol.Resigned>(_ => Context.Stop(Self));
    }

    public static Props Props(IActorRef leader) => Akka.Actor.Props.Create<LeaderSingleton>(leader);

    protected override void PreStart() => _leader.Tell(new LeaderProtocol.Lead());
}
