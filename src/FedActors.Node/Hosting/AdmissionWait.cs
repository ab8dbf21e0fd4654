using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>Holds back a node that starts before the office has admitted it. The node then goes on by itself.</summary>
internal static class AdmissionWait
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <exception cref="FaultException">Waiting cannot help, for example because the invitation is used.</exception>
    public static async Task WaitAsync(
        NodeOptions options, TimeProvider clock, ILogger log, CancellationToken cancellationToken)
    {
        var folder = new IdentityFolder(options.Identity);
        Fault? logged = null;
        while (await FindObstacleAsync(options, folder, clock, cancellationToken) is { } obstacle)
        {
            if (obstacle != logged)
                log.LogWarning("The node is waiting for admission. {Fault}", obstacle);
            logged = obstacle;
            await Task.Delay(Interval, clock, cancellationToken);
        }
    }

    private static async Task<Fault?> FindObstacleAsync(
        NodeOptions options, IdentityFolder folder, TimeProvider clock, CancellationToken cancellationToken)
    {
        if (!folder.IsWaiting)
            return null;
        if (folder.ReadMembers() is { } members)
            folder.FinishJoining(members);
        try
        {
            if (options.Hospital is { } hospital)
                await MembershipClient.JoinAsync(folder, hospital.Hubs, hospital.Proxy, clock, cancellationToken);
        }
        catch (FaultException away) when (away.Faults[0].Number == InfrastructureFaults.HubUnreachable)
        {
            return away.Faults[0];
        }
        return folder.IsWaiting ? MemberIdentity.CreateNotAdmittedFault(folder) : null;
    }
}
