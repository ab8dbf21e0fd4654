using System.Net;
using System.Net.Sockets;
using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Diagnostics;

/// <summary>Checks that a stopped node's ports are free, and that a running node answers on its management port.
/// </summary>
internal sealed class PortDiagnostics(DoctorReport report, bool isRunning)
{
    public void CheckHub(NodeOptions options, HubNodeOptions hub, MemberIdentity? identity)
    {
        if (hub.Cluster is { } cluster)
            CheckCluster(cluster);
        if (identity is null)
            return;
        var address = hub.Address ?? identity.HubAddress;
        // A node that is only an aggregator has no hospitals' port, but it has a management port.
        if (hub.Cluster is null || hub.Cluster.Roles.Contains(ClusterRole.Coordinating))
        {
            if (hub.FindPortConflict(address, options.File) is { } taken)
                report.Fail("ports", taken);
            CheckPort("hospitals' port", hub.Listen, address, "node.hub.listen to an address of this machine");
        }
        if (hub.Management is { } management)
            CheckManagement(management.Listen, hub.GetManagementPort(address), "node.hub");
    }

    public void CheckHospital(HospitalOptions hospital)
    {
        if (hospital.Cluster is { } cluster)
            CheckCluster(cluster);
        if (hospital.Management is { } management)
            CheckManagement(management.Listen, management.Port!.Value, "node.hospital");
        if (hospital.Console.Intranet is { } intranet)
            CheckPort("console port", intranet.Listen, intranet.Address, "node.hospital.console.intranet.address");
    }

    /// <param name="orElse">The setting that the advice names, if the port is in use.</param>
    public void CheckPort(string check, IPAddress listen, int port, string orElse) =>
        CheckPort(check, $"{listen}", new HostPort("", port), orElse);

    private void CheckPort(string check, string listen, HostPort called, string orElse) => report.Check(check, () =>
    {
        try
        {
            var endpoint = new IPEndPoint(ListenAddress.Choose(listen, called.Host), called.Port);
            var reach = IPAddress.IsLoopback(endpoint.Address) ? ", for this machine only" : "";
            if (isRunning)
                return $"{endpoint}{reach}: not checked while the node runs";
            using var listener = new TcpListener(endpoint);
            listener.Start();
            return $"{endpoint} is free{reach}";
        }
        catch (SocketException e)
        {
            var host = listen.Length > 0 ? listen : called.Host;
            throw new FaultException(new Fault(NodeFaults.PortInUse,
                $"This node cannot listen on {host}:{called.Port}: {e.Message.TrimEnd('.')}.",
                $"port {called.Port}", $"Stop the program that uses the port, or set {orElse}."));
        }
    });

    private void CheckCluster(HubClusterOptions cluster) =>
        CheckPort("cluster port", cluster.Listen, cluster.Self, "cluster.listen to an address of this machine");

    // A frozen node still holds its folder, and the system still accepts connections for it.
    private void CheckManagement(IPAddress listen, int port, string section)
    {
        if (!isRunning)
        {
            CheckPort("management port", listen, port, $"{section}.management.port to another port");
            return;
        }
        var endpoint = new IPEndPoint(listen, port);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            Timeout = TimeSpan.FromSeconds(15),
        };
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{endpoint}/livez");
        try
        {
            http.Send(request).Dispose();
            report.Add("management port", $"{port}: the node answers");
        }
        catch (HttpRequestException)
        {
            // The node is still starting, or it was started with another file.
            report.Add("management port", $"{port}: the running node is not listening here yet");
        }
        catch (TaskCanceledException)
        {
            report.Add("management port", Health.Fail, $"The node is running, but is not responding on {endpoint}.",
                InfrastructureFaults.EndpointUnreachable,
                "Read the node's log. If the node is frozen, restart it.");
        }
    }
}
