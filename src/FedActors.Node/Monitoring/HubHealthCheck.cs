using System.Collections.Immutable;
using System.Net.NetworkInformation;
using Akka.Actor;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Faults;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Node.Monitoring;

/// <summary>Checks a hub's port for hospitals, its database and its job scheduler.</summary>
internal sealed class HubHealthCheck(HubRole hub, ActorSystem system, TimeProvider clock) : FaultHealthCheck
{
    /// <summary>Whether each hospital was connected at the last check. Empty unless this node leads.</summary>
    public ImmutableDictionary<HospitalId, bool> Connections { get; private set; } = [];

    protected override async Task FindFaultsAsync(List<Fault> faults, CancellationToken cancellationToken)
    {
        if (hub.Address is { Port: var port } && !IsOpen(port))
            faults.Add(new Fault(JobFaults.HubNotReady, $"Hospitals cannot connect: port {port} is closed.", "",
                "Restart the node."));
        // Without its database, the job scheduler does not answer.
        if (await DatabaseProbe.FindFaultAsync(hub.Database, system, cancellationToken) is { } problem)
        {
            Connections = [];
            faults.Add(problem);
            return;
        }
        try
        {
            var view = await hub.Operators.AskAsync<SchedulerProtocol.View>(
                new SchedulerProtocol.ViewRequested(), cancellationToken);
            Connections =
                view.Hospitals.ToImmutableDictionary(
                    hospital => hospital.Hospital, hospitalView => IsConnected(hospitalView, view.Timeout));
        }
        catch (FaultException e)
        {
            Connections = [];
            // A node that could take over is ready while another node leads.
            if (e.Faults[0].Number != InfrastructureFaults.NodeNotLeading
                || !hub.Operators.Nodes().Any(node => node.IsLeader))
                faults.AddRange(e.Faults);
        }
    }

    private static bool IsOpen(int port) =>
        IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Any(listener => listener.Port == port);

    // A suspended hospital is not attached to any round, but it can be connected.
    private bool IsConnected(HospitalView hospital, TimeSpan timeout) => hospital.IsAttached
        || hospital.Suspended is not null && clock.GetUtcNow() - hospital.LastHeard <= timeout;
}
