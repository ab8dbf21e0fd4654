using Akka.Actor;
using Akka.Event;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// Stops a node that no longer leads its hub. The database rejects all of its writes even if its cluster still regards
/// it as the leader, and if it kept running, hospitals would stay connected to it instead of moving to the new leader.
/// </summary>
public static class LeaderFencing
{
    /// <summary>Stops the node if a write was refused for this reason. The service manager restarts it.</summary>
    public static void StopNodeIfFenced(Exception refusal, ActorSystem system)
    {
        if (PostgresDatabase.IsStaleTermError(refusal))
            StopNode(system);
    }

    /// <summary>Stops the node. The service manager restarts it.</summary>
    public static void StopNode(ActorSystem system)
    {
        system.Log.Error("Another node now leads this hub. This node is shutting down and must be restarted");
        // Abort without leaving the cluster: the node would wait for a cluster that it no longer belongs to.
        ((ExtendedActorSystem)system).Abort();
    }
}
