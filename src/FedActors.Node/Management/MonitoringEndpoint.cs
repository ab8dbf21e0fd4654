using System.Net;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Management;

/// <summary>
/// Offers the <see cref="ProbeRoutes"/> to other machines, without a login. It is a web server of its own, so no
/// request can reach a command. <c>/readyz</c> gives only the numbers of faults, because their texts name files,
/// studies and jobs.
/// </summary>
internal sealed class MonitoringEndpoint(NodeOptions nodeOptions, ProbeRoutes probes, ILogger<MonitoringEndpoint> log)
    : IHostedService, IAsyncDisposable
{
    // A flood must not take the node's sockets. Nor may it lock out a probe, which would restart the node.
    private readonly ConnectionLimit<IPAddress> _connections = new(each: 16, inAll: 256);

    // Each other request runs the health checks. A flood must not take the node's threads or its database.
    private readonly SemaphoreSlim _checking = new(1);

    private WebApplication? _web;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var address = nodeOptions.Monitoring!;
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = 0;
            kestrel.Listen(address, options =>
            {
                options.Protocols = HttpProtocols.Http1;
                options.Use(LimitAsync);
            });
        });
        builder.Services.AddRoutingCore().AddSingleton<IHostLifetime, NoSignalsLifetime>();
        _web = builder.Build();
        _web.Use(LimitConcurrencyAsync);
        probes.AddTo(_web, fault => fault.Code);
        try
        {
            await _web.StartAsync(cancellationToken);
        }
        catch (Exception e) when (PortDiagnosis.FindCause(e) is { } cause)
        {
            throw new FaultException(new Fault(NodeFaults.PortInUse,
                $"The monitoring endpoint cannot listen: {cause.Message.TrimEnd('.')}.", $"{address}",
                "Stop the program that uses the port, or set another address in node.monitoring."));
        }
        log.LogInformation("The monitoring endpoint is listening on {Address}", address);
    }

    public Task StopAsync(CancellationToken cancellationToken) =>
        _web?.StopAsync(cancellationToken) ?? Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_web is not null)
            await _web.DisposeAsync();
        _checking.Dispose();
    }

    private async Task LimitAsync(ConnectionContext connection, Func<Task> next)
    {
        using var place = _connections.Enter(((IPEndPoint)connection.RemoteEndPoint!).Address, connection.Abort);
        await next();
    }

    private async Task LimitConcurrencyAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Request.Path == "/livez")
        {
            await next(context);
            return;
        }

        await _checking.WaitAsync(context.RequestAborted);
        try
        {
            await next(context);
        }
        finally
        {
            _checking.Release();
        }
    }
}
