using System.Net;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Management;

/// <summary>
/// Offers the <see cref="ProbeRoutes"/>. A hub also offers the <see cref="OperatorRoutes"/>, behind the
/// <see cref="TokenGuard"/>. The endpoint has no TLS, so it listens only on loopback.
/// </summary>
internal sealed class ManagementEndpoint(
    NodeOptions nodeOptions, MemberIdentity identity, ProbeRoutes probes, ILogger<RequestGuard> log,
    HubRole? hub = null)
    : IHostedService, IAsyncDisposable
{
    // A client that watches a job never ends its request.
    private static readonly TimeSpan TimeForLastRequests = TimeSpan.FromSeconds(1);

    /// <summary>A web server of its own, because the node's host may have one. Null before the start.</summary>
    public WebApplication? Web { get; private set; }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var management = nodeOptions.Management!;
        var port = management.Port
            ?? nodeOptions.Hub!.GetManagementPort(nodeOptions.Hub.Address ?? identity.HubAddress);
        var address = new IPEndPoint(management.Listen, port);
        Web = Build(address);
        try
        {
            await Web.StartAsync(cancellationToken);
        }
        catch (Exception e) when (PortDiagnosis.FindCause(e) is { } cause)
        {
            var key = $"node.{EnumNames.Of(nodeOptions.Role)}.management.port";
            throw new FaultException(new Fault(NodeFaults.PortInUse,
                $"The management endpoint cannot listen: {cause.Message.TrimEnd('.')}.", $"{address}",
                $"Stop the program that uses the port, or set another one in {key}."));
        }
        log.LogInformation(
            LogEvents.Listening + " The management endpoint is listening on port {Port} of this machine", port);
    }

    public Task StopAsync(CancellationToken cancellationToken) =>
        Web?.StopAsync(cancellationToken) ?? Task.CompletedTask;

    public ValueTask DisposeAsync() => Web?.DisposeAsync() ?? ValueTask.CompletedTask;

    // No environment variable can configure an empty builder.
    private WebApplication Build(IPEndPoint address)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = OperatorRoutes.MaxBodyLength;
            kestrel.Listen(address, options => options.Protocols = HttpProtocols.Http1);
        });
        builder.Services.AddSingleton<IHostLifetime, NoSignalsLifetime>();
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeForLastRequests);
        OperatorRoutes.AddServices(builder.Services);
        var web = builder.Build();
        if (hub is not null)
            web.Use(CreateTokenGuard(address).InvokeAsync);
        web.UseRouting().Use(next => new RequestGuard(next, nodeOptions, log).InvokeAsync);
        probes.AddTo(web, fault => $"{fault}");
        if (hub is not null)
            new OperatorRoutes(web, hub.Operators).AddAll();
        return web;
    }

    private TokenGuard CreateTokenGuard(IPEndPoint address)
    {
        var folder = Path.GetFullPath(nodeOptions.Data);
        try
        {
            return new TokenGuard(ManagementToken.Create(folder), address, folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"The management token cannot be written: {e.Message.TrimEnd('.')}.", folder,
                "Free up disk space, or make the node's user the owner of this folder."));
        }
    }
}
