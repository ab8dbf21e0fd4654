using Akka.Actor;
using Akka.Hosting;
using FedActors.Data;
using FedActors.Hospital.Consoles;
using FedActors.Hub.Api;
using FedActors.Node.Configuration;
using FedActors.Node.Management;
using FedActors.Node.Monitoring;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Logs;
using FedActors.Runtime.Transport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>
/// A hub or a hospital on .NET's Generic Host. The host handles signals. It starts the role, the actors and then the
/// management endpoint, and stops them in the opposite order. The node file is its only configuration.
/// </summary>
public sealed class NodeHost : IAsyncDisposable
{
    private const string AkkaSettings = """
        akka.loglevel = INFO
        # On a busy machine, Akka's defaults of 5 to 20 seconds would end a start that is merely slow.
        akka.logger-startup-timeout = 30m
        akka.actor.creation-timeout = 30m
        akka.remote.startup-timeout = 30m
        # The default of 10 ms costs an idle node five percent of a core. No timer of a node needs to be more precise.
        akka.scheduler.tick-duration = 100ms
        """;

    // A client that watches a job never ends its request. This limit does not apply to Akka's hand-over.
    private static readonly TimeSpan TimeForLastRequests = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan StartReportInterval = TimeSpan.FromSeconds(10);

    private readonly NodePlan _plan;
    private readonly IHost _host;
    private ActorSystem? _system;
    private bool _hasFailed;

    private NodeHost(NodePlan plan, TimeProvider clock, TrainerFactory trainers, ILoggerProvider? listener = null)
    {
        _plan = plan;
        // Unlike the default builders, this one reads no appsettings.json and no environment variables.
        var builder = new HostBuilder()
            .ConfigureHostOptions(options => options.ShutdownTimeout = TimeForLastRequests)
            .ConfigureLogging(AddLog)
            .ConfigureServices(services => services.AddSingleton(plan).AddSingleton(clock).AddSingleton(trainers))
            .ConfigureServices(AddServices);
        if (listener is not null)
            builder.ConfigureLogging(logging => logging.AddProvider(listener));
        if ((plan.Hub?.Management ?? plan.Hospital?.Management) is { } management)
            ManagementEndpoint.AddTo(builder, management);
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

    private ClusterPlan? Cluster => _plan.Hub?.Cluster ?? _plan.Hospital?.Cluster;

    /// <summary>Runs a node until a signal or <paramref name="stop"/> ends it, even during its start.</summary>
    /// <param name="trainers">The kind of trainers that the node's program knows.</param>
    /// <exception cref="FaultException">The node could not start, or its actors ended by themselves.</exception>
    public static async Task RunAsync(NodePlan plan, TimeProvider clock, TrainerFactory trainers, CancellationToken stop)
    {
        await using var node = new NodeHost(plan, clock, trainers);
        var lifetime = node.Services.GetRequiredService<IHostApplicationLifetime>();
        // Akka.Hosting stops the host if the actors end. After a signal, the actors end later than this.
        lifetime.ApplicationStopping.Register(() => node._hasFailed = node._system?.WhenTerminated.IsCompleted == true);
        await using var request = stop.Register(lifetime.StopApplication);
        try
        {
            var log = node.Services.GetRequiredService<ILogger<NodeHost>>();
            await AdmissionWait.WaitAsync(plan, clock, log, lifetime.ApplicationStopping);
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
                RuntimeFaults.NodeEnded, "The node stopped because of an error. Start the node again.", plan.File,
                "Read the warnings above for the cause. If the hub closed the connection, read the hub's log."));
    }

    /// <summary>Starts a node that runs until it is disposed.</summary>
    /// <param name="listener">Also hears the log, from its first line on.</param>
    /// <exception cref="FaultException">The node would be insecure or could not work. Nothing runs.</exception>
    public static async Task<NodeHost> StartAsync(
        NodePlan plan, TimeProvider clock, TrainerFactory trainers, ILoggerProvider? listener = null)
    {
        var node = new NodeHost(plan, clock, trainers, listener);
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
        LogFormatter.AddTo(logging, _plan.Log);
        // The platform would log each request, each failed health check, and the text of any exception. The node
        // reports such failures itself, as numbered faults.
        logging.AddFilter("Microsoft", LogLevel.None).AddFilter("Akka.Hosting", LogLevel.None);
    }

    private void AddServices(IServiceCollection services)
    {
        // This does nothing unless Windows has started the program as a service.
        services.AddWindowsService(service => service.ServiceName = "fedactors-node");
        services.AddSingleton(provider => _plan.OpenIdentity(provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton<DataFolder>().AddSingleton<NodeHealth>().AddSingleton<IPeopleRoutes, PeopleRoutes>();
        services.AddHealthChecks().AddCheck<DiskCheck>("disk").AddCheck<MembershipCheck>("membership");
        if (_plan.Role == NodeRole.Hub)
        {
            AddRole<HubRole, HubCheck>(services);
            services.AddSingleton<INeeds, StuckJobs>();
        }
        else
        {
            AddRole<HospitalRole, HospitalCheck>(services);
            services.AddSingleton<INeeds, WaitingApprovals>().AddHostedService<SnapshotSweep>();
            services.AddHostedService<BookWatch>();
            services.AddSingleton<IRunningHospital, RunningHospital>();
            services.AddSingleton<HospitalConsole>().AddHostedService<ConsoleService>();
        }
        if (_plan.Webhook is not null)
            services.AddHostedService<Webhook>();
        services.AddHostedService<ExpiryReminder>().AddHostedService<MembershipChores>();
        if (_plan.Monitoring is null)
            return;
        ProbeRoutes.AddServices(services);
        services.AddHostedService<MonitoringEndpoint>();
    }

    private void AddRole<TRole, TCheck>(IServiceCollection services)
        where TRole : class, IRole
        where TCheck : FaultCheck
    {
        services.AddSingleton<TRole>().AddSingleton<TCheck>();
        services.AddHealthChecks().AddCheck<TCheck>(Names.Of(_plan.Role));
        var isOutsideHub = _plan.Hub is null && Cluster is null;
        services.AddAkka(isOutsideHub ? "fedactors-site" : HubCluster.Name, (akka, provider) =>
        {
            var role = provider.GetRequiredService<TRole>();
            akka.AddHocon(Reference.Config, HoconAddMode.Prepend)
                .AddHocon(AkkaLogger.Config, HoconAddMode.Prepend)
                .AddHocon($"{AkkaSettings}\n{TestSettings.Value}", HoconAddMode.Prepend);
            role.Configure(akka);
            akka.WithActors((system, _) =>
            {
                _system = system;
                return role.StartAsync(system);
            });
        });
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
        catch (Exception e) when (PortTrouble.FindCause(e) is { } cause)
        {
            // The actor system opens the cluster's port when it is created. The management port comes last.
            if (_system is null && Cluster is not null)
                throw PortTrouble.Explain(cause, Cluster.Self.Port);
            if (_system is not null && Services.GetService<ManagementEndpoint>() is { } closed)
                throw closed.Explain(cause);
            throw;
        }
        Operators = Services.GetService<HubRole>()?.Operators;
        if (Services.GetService<ManagementEndpoint>() is { } endpoint)
            log.LogInformation(LogEvents.Listening + " The management endpoint listens on port {Port} of this machine",
                endpoint.Address.Port);
    }
}
