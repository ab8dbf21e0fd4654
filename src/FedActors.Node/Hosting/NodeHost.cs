using Akka.Actor;
using Akka.Hosting;
using FedActors.Hub.Api;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Node.Monitoring;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>
/// The host of <c>fedactors-node</c>. It handles signals, writes the log, and waits for the node's admission. The node
/// itself comes from <see cref="NodeHosting"/>, as in any other host. The node file is its only configuration.
/// </summary>
internal sealed class NodeHost : IAsyncDisposable
{
    // This limit does not apply to Akka's hand-over.
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan StartReportInterval = TimeSpan.FromSeconds(10);

    private readonly NodeOptions _options;
    private readonly IHost _host;
    private ActorSystem? _system;
    private bool _hasFailed;

    private NodeHost(
        NodeOptions nodeOptions, TimeProvider clock, DatasetLoader loadDatasets, ILoggerProvider? listener = null)
    {
        _options = nodeOptions;
        // Unlike the default builders, this one reads no appsettings.json and no environment variables.
        var builder = new HostBuilder()
            .ConfigureHostOptions(options => options.ShutdownTimeout = ShutdownTimeout)
            .ConfigureLogging(AddLog)
            .ConfigureServices(services => services.AddSingleton(clock).AddSingleton(loadDatasets))
            .ConfigureServices(AddServices);
        if (listener is not null)
            builder.ConfigureLogging(logging => logging.AddProvider(listener));
        _host = builder.Build();
    }

    /// <summary>Akka settings that take precedence, for the nodes that a test starts in its own flow of control.
    /// </summary>
    internal static AsyncLocal<string?> TestSettings { get; } = new();

    public ActorSystem System => _system!;

    /// <summary>The hub's interface for operators. Null at a hospital.</summary>
    public OperatorHub? Operators { get; private set; }

    /// <summary>The hub's job scheduler. Nobody at a hospital.</summary>
    public IActorRef Scheduler => Operators?.Scheduler ?? ActorRefs.Nobody;

    public NodeHealth Health => Services.GetRequiredService<NodeHealth>();

    internal IServiceProvider Services => _host.Services;

    private HubClusterOptions? Cluster => _options.Hub?.Cluster ?? _options.Hospital?.Cluster;

    /// <summary>Runs a node until a signal or <paramref name="cancellationToken"/> ends it, even during its
    /// start.</summary>
    /// <param name="loadDatasets">Loads a hospital's datasets.</param>
    /// <exception cref="FaultException">The node could not start, or its actors ended by themselves.</exception>
    public static async Task RunAsync(
        NodeOptions options, TimeProvider clock, DatasetLoader loadDatasets, CancellationToken cancellationToken)
    {
        await using var node = new NodeHost(options, clock, loadDatasets);
        var lifetime = node.Services.GetRequiredService<IHostApplicationLifetime>();
        // Akka.Hosting stops the host if the actors end. After a signal, the actors end later than this.
        lifetime.ApplicationStopping.Register(() => node._hasFailed = node._system?.WhenTerminated.IsCompleted == true);
        await using var request = cancellationToken.Register(lifetime.StopApplication);
        try
        {
            var log = node.Services.GetRequiredService<ILogger<NodeHost>>();
            await AdmissionWait.WaitAsync(options, clock, log, lifetime.ApplicationStopping);
            await node.StartHostAsync();
            await node._host.WaitForShutdownAsync(CancellationToken.None);
        }
        catch (OperationCanceledException) when (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            // The node was stopped during its start. This call returns after the callback above has run.
            lifetime.StopApplication();
        }
        if (node._hasFailed)
            throw new FaultException(new Fault(
                InfrastructureFaults.NodeEnded, "The node stopped because of an error. Restart it.",
                options.File,
                "Read the warnings above for the cause. If the hub closed the connection, read the hub's log."));
    }

    /// <summary>Starts a node that runs until it is disposed.</summary>
    /// <param name="listener">Also hears the log, from its first line on.</param>
    /// <exception cref="FaultException">The node would be insecure or could not work. Nothing runs.</exception>
    public static async Task<NodeHost> StartAsync(
        NodeOptions options, TimeProvider clock, DatasetLoader loadDatasets, ILoggerProvider? listener = null)
    {
        var node = new NodeHost(options, clock, loadDatasets, listener);
        try
        {
            await node.StartHostAsync();
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        // The actors must have ended before the host releases the ledger and the data folder.
        if (_system is not null)
            await _system.Terminate();
        await ((IAsyncDisposable)_host).DisposeAsync();
    }

    private void AddLog(ILoggingBuilder logging)
    {
        LogFormatter.AddTo(logging, _options.Log);
        // The platform would log each request, each failed health check, and the text of any exception. The node
        // reports such failures itself, as numbered faults.
        logging.AddFilter("Microsoft", LogLevel.None).AddFilter("Akka.Hosting", LogLevel.None);
    }

    private void AddServices(IServiceCollection services)
    {
        // This does nothing unless Windows has started the program as a service.
        services.AddWindowsService(service => service.ServiceName = "fedactors-node");
        services.AddAkka(NodeHosting.SystemName, (akka, provider) =>
        {
            akka.WithActors((system, _) => _system = system);
            akka.WithFedActorsNode(provider);
            if (TestSettings.Value is { } settings)
                akka.AddHocon(settings, HoconAddMode.Prepend);
        });
        services.AddFedActorsNode(_options);
    }

    private async Task StartHostAsync()
    {
        var log = Services.GetRequiredService<ILogger<NodeHost>>();
        await using var report = TimeProvider.System.CreateTimer(
            _ => log.LogInformation(LogEvents.Starting + " The node is still starting"),
            null, StartReportInterval, StartReportInterval);
        try
        {
            await _host.StartAsync();
        }
        // The actor system opens the cluster's port when it is created.
        catch (Exception e) when (_system is null && Cluster is not null && PortDiagnosis.FindCause(e) is { } cause)
        {
            throw PortDiagnosis.Explain(cause, Cluster.Self.Port);
        }
        Operators = Services.GetService<HubRole>()?.Operators;
    }
}
