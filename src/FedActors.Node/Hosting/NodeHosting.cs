using Akka.Actor;
using Akka.Hosting;
using FedActors.Analyses;
using FedActors.Core.Steps;
using FedActors.Hospital.Admin.Consoles;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Node.Management;
using FedActors.Node.Monitoring;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>Runs a hub or a hospital in a .NET Generic Host, with Akka.Hosting. The node file decides which.</summary>
/// <example><code>
/// builder.Services
///     .AddAkka(NodeHosting.SystemName, (akka, services) => akka.WithFedActorsNode(services))
///     .AddFedActorsNode("hospital.conf")
///     .AddFedActorsAnalysis&lt;TwoMeans&gt;();
/// </code></example>
public static class NodeHosting
{
    /// <summary>The name of the actor system. All members of a cluster must have the same one.</summary>
    public const string SystemName = HubCluster.Name;

    private const string AkkaSettings = """
        akka.loglevel = INFO
        # On a busy machine, Akka's defaults of 5 to 20 seconds would end a start that is merely slow.
        akka.logger-startup-timeout = 30m
        akka.actor.creation-timeout = 30m
        akka.remote.startup-timeout = 30m
        # The default of 10 ms costs an idle node five percent of a core. No timer of a node needs to be more precise.
        akka.scheduler.tick-duration = 100ms
        """;

    /// <summary>Adds the node's journal, cluster and actors to the host's actor system.</summary>
    /// <param name="services">The host's services, with those of
    /// <see cref="AddFedActorsNode(IServiceCollection, string, string[])"/>.</param>
    /// <exception cref="FaultException">The node's identity, patients, policy or storage cannot be used.</exception>
    public static AkkaConfigurationBuilder WithFedActorsNode(
        this AkkaConfigurationBuilder akka, IServiceProvider services)
    {
        var options = services.GetService<NodeOptions>()
            ?? throw new InvalidOperationException($"Call {nameof(AddFedActorsNode)} after AddAkka.");
        INodeRole role = options.Role == NodeRole.Hub
            ? services.GetRequiredService<HubRole>()
            : services.GetRequiredService<HospitalRole>();
        akka.AddHocon(ReferenceConfig.Config, HoconAddMode.Prepend)
            .AddHocon(AkkaLogger.Config, HoconAddMode.Prepend)
            .AddHocon(AkkaSettings, HoconAddMode.Prepend);
        role.Configure(akka);
        return akka.WithActors((system, _) => system.Name == SystemName
            ? role.StartAsync(system)
            : throw new InvalidOperationException(
                $"Give AddAkka the name {nameof(NodeHosting)}.{nameof(SystemName)}."));
    }

    /// <summary>Adds the node's services: its identity, health checks, console and endpoints. They start after the
    /// actors and stop before them, so call <c>AddAkka</c> first.</summary>
    /// <remarks>If the federation's office has not admitted the node yet, the host's start waits for that. Ctrl+C or
    /// <see cref="IHostApplicationLifetime.StopApplication"/> cancels the start.</remarks>
    /// <param name="nodeFile">The path of a hub's or a hospital's HOCON file.</param>
    /// <param name="overrides">Each replaces one key of the file, as KEY=VALUE.</param>
    /// <exception cref="FaultException">The file has faults. The exception holds all of them.</exception>
    public static IServiceCollection AddFedActorsNode(
        this IServiceCollection services, string nodeFile, params string[] overrides)
    {
        services.TryAddSingleton(OpenIdentityWhenAdmitted);
        return services.AddFedActorsNode(NodeFile.Read(nodeFile, overrides));
    }

    /// <inheritdoc cref="AddFedActorsAnalysis(IServiceCollection, AnalysisKind)" path="/*[not(self::param)]"/>
    /// <typeparam name="TAnalysis">Usually derived from <c>SumAnalysis</c>.</typeparam>
    /// <param name="services">The host's services.</param>
    public static IServiceCollection AddFedActorsAnalysis<TAnalysis>(this IServiceCollection services)
        where TAnalysis : AnalysisKind, new() => services.AddFedActorsAnalysis(new TAnalysis());

    /// <summary>Lets the host's hospital run an analysis that is not part of FedActors. Call it before or after
    /// <see cref="AddFedActorsNode(IServiceCollection, string, string[])"/>. A hub ignores it.</summary>
    /// <remarks>Each hospital of a study, and the researcher's program, needs the same revision of the analysis. The
    /// approval page says that the analysis is not part of FedActors. It requires the access level <c>trusted</c>,
    /// unless it is a <c>SumAnalysis</c> and its job has differential privacy.</remarks>
    /// <param name="services">The host's services.</param>
    /// <param name="analysis">All jobs share this instance, on several threads.</param>
    /// <exception cref="ArgumentException">Another analysis has its name, or its name, revision or summary is not
    /// valid.</exception>
    public static IServiceCollection AddFedActorsAnalysis(this IServiceCollection services, AnalysisKind analysis)
    {
        var earlier = services.Where(service => service.ServiceType == typeof(RegisteredAnalysis))
            .Select(service => (RegisteredAnalysis)service.ImplementationInstance!);
        // Report a mistake here, and not only when the host starts.
        Extend(AnalysisCatalog.BuiltIn, earlier).With(analysis);
        return services.AddSingleton(new RegisteredAnalysis(analysis));
    }

    /// <summary>The same for a node file that has been read.</summary>
    internal static IServiceCollection AddFedActorsNode(this IServiceCollection services, NodeOptions options)
    {
        if (!services.Any(service => service.ServiceType == typeof(ActorSystem)))
            throw new InvalidOperationException($"Call {nameof(AddFedActorsNode)} after AddAkka.");
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton<DatasetLoader>(LoadedDatasets.Load);
        services.AddSingleton(provider =>
            options with { Analyses = Extend(options.Analyses, provider.GetServices<RegisteredAnalysis>()) });
        services.TryAddSingleton(provider => options.OpenIdentity(provider.GetRequiredService<TimeProvider>()));
        services.AddSingleton<DataFolder>().AddSingleton<NodeHealth>().AddSingleton<IUserRoutes, UserRoutes>();
        services.AddSingleton<ReadinessCheck>(provider =>
            () => provider.GetRequiredService<NodeHealth>().CheckForHubAsync(options.Role));
        AddCheck<DiskHealthCheck>(services, "disk");
        AddCheck<MembershipHealthCheck>(services, "membership");
        if (options.Role == NodeRole.Hub)
            AddHub(services);
        else
            AddHospital(services);
        if (options.Webhook is not null)
            services.AddHostedService<Webhook>();
        services.AddHostedService<ExpiryReminder>().AddHostedService<MembershipSync>();
        AddEndpoints(services, options);
        return services;
    }

    private static AnalysisCatalog Extend(AnalysisCatalog catalog, IEnumerable<RegisteredAnalysis> analyses) =>
        analyses.Aggregate(catalog, (soFar, analysis) => soFar.With(analysis.Kind));

    // A host creates all of its services before it starts any, and most of them need the identity. So no hosted service
    // could do this waiting.
    private static MemberIdentity OpenIdentityWhenAdmitted(IServiceProvider services)
    {
        var options = services.GetRequiredService<NodeOptions>();
        var clock = services.GetRequiredService<TimeProvider>();
        var log = services.GetRequiredService<ILogger<NodeHost>>();
        var stopping = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        Task.Run(() => AdmissionWait.WaitAsync(options, clock, log, stopping)).GetAwaiter().GetResult();
        return options.OpenIdentity(clock);
    }

    private static void AddHub(IServiceCollection services)
    {
        services.AddSingleton<HubRole>().AddSingleton<IAlertSource, StuckJobs>().AddHostedService<DatabaseWatcher>();
        AddCheck<HubHealthCheck>(services, "hub");
    }

    private static void AddHospital(IServiceCollection services)
    {
        services.AddSingleton<HospitalRole>().AddSingleton<IAlertSource, WaitingApprovals>();
        AddCheck<HospitalHealthCheck>(services, "hospital");
        services.AddHostedService<SnapshotSweep>().AddHostedService<StudyLogWatcher>()
            .AddHostedService<OptOutWatcher>().AddHostedService<ProfileWatcher>();
        services.AddSingleton<IRunningHospital, RunningHospital>();
        services.AddSingleton<HospitalConsole>().AddHostedService<ConsoleService>();
    }

    private static void AddEndpoints(IServiceCollection services, NodeOptions options)
    {
        if (options.Monitoring is not null || options.Management is not null)
            ProbeRoutes.AddServices(services);
        if (options.Monitoring is not null)
            services.AddHostedService<MonitoringEndpoint>();
        if (options.Management is not null)
            services.AddHostedService<ManagementEndpoint>();
    }

    private static void AddCheck<TCheck>(IServiceCollection services, string name) where TCheck : FaultHealthCheck =>
        services.AddSingleton<TCheck>().AddHealthChecks().AddCheck<TCheck>($"fedactors-{name}", tags: [NodeHealth.Tag]);

    private sealed record RegisteredAnalysis(AnalysisKind Kind);
}
