using System.Net;
using System.Net.Sockets;
using FedActors.Hub.Rounds;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Node.Monitoring;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Membership;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace FedActors.Node.Management;

/// <summary>
/// Offers <c>/livez</c>, <c>/readyz</c>, and <c>/metrics</c> for Prometheus. A hub also offers the
/// <see cref="OperatorRoutes"/>. The endpoint has no login. So it listens only on loopback, behind the
/// <see cref="RequestGuard"/>.
/// </summary>
internal sealed class ManagementEndpoint
{
    // Prometheus waits only 10 s. A slower health check counts at the next scrape.
    private static readonly TimeSpan LongestCheck = TimeSpan.FromSeconds(5);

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
        services.AddSingleton(_ => CollectMetrics());
        services.AddSingleton<NodeGauges>().AddHostedService(provider => provider.GetRequiredService<NodeGauges>());
        OperatorRoutes.AddServices(services);
    }

    // Without .NET's own meter: at a hospital, processor time and memory depend on the number of patients.
    private static MeterProvider CollectMetrics() => Sdk.CreateMeterProviderBuilder().AddMeter(NodeMetrics.Name)
        .AddPrometheusExporter(prometheus =>
        {
            prometheus.ScopeInfoEnabled = false;
            prometheus.TargetInfoEnabled = false;
            prometheus.ScrapeResponseCacheDurationMilliseconds = 0;
        }).Build();

    private static void MapRoutes(IEndpointRouteBuilder routes)
    {
        // The process is alive if it answers. So /livez runs no check.
        routes.MapHealthChecks("/livez", new HealthCheckOptions { Predicate = _ => false, ResponseWriter = TellAsync });
        routes.MapHealthChecks("/readyz", new HealthCheckOptions { ResponseWriter = TellAsync });
        var metrics = routes.ServiceProvider.GetRequiredService<MeterProvider>();
        routes.MapPrometheusScrapingEndpoint("/metrics", metrics, scrape => scrape.Use(CheckFirstAsync), null);
        if (routes.ServiceProvider.GetService<HubRole>() is not { } hub)
            return;
        NodeMetrics.StartAtZero();
        new OperatorRoutes(routes, hub.Operators).AddAll();
    }

    // Some gauges show the result of the last health check.
    private static async Task CheckFirstAsync(HttpContext context, RequestDelegate next)
    {
        var health = context.RequestServices.GetRequiredService<NodeHealth>();
        var gauges = context.RequestServices.GetRequiredService<NodeGauges>();
        var checks = Task.WhenAll(health.CheckAsync(CancellationToken.None), gauges.LookAsync());
        await Task.WhenAny(checks, Task.Delay(LongestCheck));
        await next(context);
    }

    private static Task TellAsync(HttpContext context, HealthReport report)
    {
        var text = report.Status == HealthStatus.Healthy ? "ok" : string.Join('\n', NodeHealth.ListFaults(report));
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync($"{text}\n", context.RequestAborted);
    }
}
