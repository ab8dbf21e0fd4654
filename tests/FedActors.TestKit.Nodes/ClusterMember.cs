using Akka.Cluster;
using FedActors.Node.Hosting;

namespace FedActors.TestKit;

/// <summary>Waits for a node to become a member of the hub's cluster.</summary>
public static class ClusterMember
{
    /// <summary>Completes when the node is up. A node that has only joined does not count towards a majority.</summary>
    internal static Task IsUp(NodeHost node)
    {
        var up = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Cluster.Get(node.System).RegisterOnMemberUp(() => up.TrySetResult());
        return up.Task.WaitAsync(TimeSpan.FromSeconds(120));
    }
}
