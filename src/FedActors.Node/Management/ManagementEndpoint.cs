using System.Net;
using System.Net.Sockets;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Membership;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Management;

/// <summary>
/// Offers the <see cref="ProbeRoutes"/>. A hub also offers the <see cref="OperatorRoutes"/>. The endpoint has no login.
/// So it listens only on loopback, behind the <see cref="RequestGuard"/>.
/// </summary>
internal sealed class ManagementEndpoint
{
    private readonly NodeRole _role;

    public ManagementEndpoint(NodePlan plan, ManagementPlan management, MemberIdentity identity)
    {
        _role = plan.Role;
        var port = management.Port ?? plan.Hub!.ManagementPortBeside(plan.Hub.Address ?? identity.HubAddress);
        Address = new IPEndPoint(management.Listen, port);
    }

    public IPEndPoint Address { get; }

    /// <summary>Adds the web server to a host. No environment variable can configure it.</summary>
    public static void AddTo(IHostBuilder host, ManagementPlan management) => host.ConfigureWebHost(
        web => web.UseKestrelCore().ConfigureKestrel(Listen)
            .ConfigureServices(services => AddServices(services, management))
            .Configure(app => app.UseRouting().UseMiddleware<RequestGuard>().UseEndpoints(MapRoutes)),
        options => options.SuppressEnvironmentConfiguration = true);

    /// <summary>Explains why the endpoint cannot listen.</summary>
    public FaultException Explain(SocketException cause) => new(new Fault(NodeFaults.PortInUse,
        $"The management endpoint cannot listen: {cause.Message.TrimEnd('.')}.", $"{Address}",
        $"Stop the program that uses the port, or set another one in node.{Names.Of(_role)}.management.port."));

    private static void Listen(KestrelServerOptions kestrel)
    {
        var endpoint = kestrel.ApplicationServices.GetRequiredService<ManagementEndpoint>();
        kestrel.AddServerHeader = false;
        kestrel.Limits.MaxRequestBodySize = OperatorRoutes.LongestBody;
        kestrel.Listen(endpoint.Address, options => options.Protocols = HttpProtocols.Http1);
    }

    private static void AddServices(IServiceCollection services, ManagementPlan management)
    {
        services.AddSingleton(management).AddSingleton<ManagementEndpoint>();
        ProbeRoutes.AddServices(services);
        OperatorRoutes.AddServices(services);
    }

    private static void MapRoutes(IEndpointRouteBuilder routes)
    {
        routes.ServiceProvider.GetRequiredService<ProbeRoutes>().AddTo(routes, fault => $"{fault}");
        if (routes.ServiceProvider.GetService<HubRole>() is { } hub)
            new OperatorRoutes(routes, hub.Operators).AddAll();
    }
}
