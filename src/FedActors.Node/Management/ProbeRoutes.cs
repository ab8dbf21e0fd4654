using FedActors.Hub.RoundSupervisors;
using FedActors.Node.Configuration;
using FedActors.Node.Monitoring;
using FedActors.Protocol.Faults;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace FedActors.Node.Management;

/// <summary><c>/livez</c>, <c>/readyz</c>, and <c>/metrics</c> for Prometheus. They only read.</summary>
internal sealed class ProbeRoutes(NodeOptions options, NodeHealth health, NodeGauges gauges, MeterProvider metrics)
{
    private const string PlainText = "text/plain; charset=utf-8";

    // Prometheus waits only 10 s. A slower health check counts at the next scrape.
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    private static readonly string[] Methods = [HttpMethods.Get, HttpMethods.Head];

    public static void AddServices(IServiceCollection services)
    {
        services.AddSingleton(_ => CollectMetrics());
        services.AddSingleton<NodeGauges>();
        services.AddSingleton<ProbeRoutes>();
        services.AddHostedService(provider => provider.GetRequiredService<NodeGauges>());
    }

    public static bool Includes(PathString path) => path.Value?.TrimEnd('/') is "/livez" or "/readyz" or "/metrics";

    /// <param name="describe">Writes a fault's line in the answer of <c>/readyz</c>.</param>
    public void AddTo(IEndpointRouteBuilder routes, Func<Fault, string> describe)
    {
        // The process is alive if it answers. So /livez runs no check.
        routes.MapMethods("/livez", Methods, () => TypedResults.Text("ok\n", PlainText));
        routes.MapMethods("/readyz", Methods, async (CancellationToken cancellationToken) =>
        {
            var faults = await health.CheckAsync(cancellationToken);
            if (faults.IsEmpty)
                return TypedResults.Text("ok\n", PlainText);
            var reasons = string.Concat(faults.Select(fault => $"{describe(fault)}\n"));
            return TypedResults.Text(reasons, PlainText, statusCode: StatusCodes.Status503ServiceUnavailable);
        });
        routes.MapPrometheusScrapingEndpoint("/metrics", metrics, scrape => scrape.Use(CheckFirstAsync), null);
        if (options.Role == NodeRole.Hub)
            NodeMetrics.StartAtZero();
    }

    // Without .NET's own meter: at a hospital, processor time and memory depend on the number of patients.
    private static MeterProvider CollectMetrics() => Sdk.CreateMeterProviderBuilder().AddMeter(NodeMetrics.Name)
        .AddPrometheusExporter(prometheus =>
        {
            prometheus.ScopeInfoEnabled = false;
            prometheus.TargetInfoEnabled = false;
            prometheus.ScrapeResponseCacheDurationMilliseconds = 0;
        }).Build();

    // Some gauges show the result of the last health check.
    private async Task CheckFirstAsync(HttpContext context, RequestDelegate next)
    {
        var checks = Task.WhenAll(health.CheckAsync(CancellationToken.None), gauges.RefreshAsync());
        await Task.WhenAny(checks, Task.Delay(CheckTimeout));
        await next(context);
    }
}
