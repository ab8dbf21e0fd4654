using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Transport;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>Holds back a node that starts before the office has admitted it. The node then goes on by itself.</summary>
internal static class AdmissionWait
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <exception cref="FaultException">Waiting cannot help, for example because the invitation is used.</exception>
    public static async Task WaitAsync(NodePlan plan, TimeProvider clock, ILogger log, CancellationToken stop)
    {
        var folder = new IdentityFolder(plan.Identity);
        Fault? logged = null;
        while (await FindObstacleAsync(plan, folder, clock, stop) is { } obstacle)
        {
            if (obstacle != logged)
                log.LogWarning("The node waits for its admission. {Fault}", obstacle);
            logged = obstacle;
            await Task.Delay(Interval, clock, stop);
        }
    }

    private static async Task<Fault?> FindObstacleAsync(
        NodePlan plan, IdentityFolder folder, TimeProvider clock, CancellationToken stop)
    {
        if (!folder.IsWaiting)
            return null;
        if (folder.ReadMembers() is { } members)
            folder.FinishJoining(members);
        try
        {
            if (plan.Hospital is { } hospital)
                await MembershipClient.JoinAsync(folder, hospital.Hubs, hospital.Proxy, clock, stop);
        }
        catch (FaultException away) when (away.Faults[0].Number == RuntimeFaults.HubUnreachable)
        {
            return away.Faults[0];
        }
        return folder.IsWaiting ? MemberIdentity.ExplainWaiting(folder) : null;
    }
}
