using Akka.Actor;

namespace FedActors.Hub.Cluster;

/// <summary>
/// The cluster singleton that makes its node the hub's leader. When the cluster asks it to stop, it first waits for the
/// node to resign. Parent: the singleton manager. Children: none.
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
