using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.Singleton;
using Akka.Hosting;
using Akka.Persistence;
using FedActors.Hub.Api;
using FedActors.Hub.Cluster;
using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Roles;

/// <summary>A node of the hub. It coordinates jobs, adds sealed vectors, or does both.</summary>
internal sealed class HubRole : INodeRole
{
    private readonly NodeOptions _options;
    private readonly HubNodeOptions _hub;
    private readonly MemberIdentity _identity;
    private readonly TimeProvider _clock;
    private readonly IUserRoutes _userRoutes;
    private readonly ReadinessCheck _checkReadiness;
    private HubPort? _port;

    /// <exception cref="FaultException">The ports or the storage cannot be used.</exception>
    public HubRole(
        NodeOptions options, MemberIdentity identity, DataFolder folder, TimeProvider clock, IUserRoutes userRoutes,
        ReadinessCheck checkReadiness, ILogger<HubRole> log)
    {
        _checkReadiness = checkReadiness;
        _userRoutes = userRoutes;
        _options = options;
        _hub = options.Hub!;
        _identity = identity;
        _clock = clock;
        foreach (var hospital in _hub.Cluster?.Hospitals.Except(_identity.Roster.Hospitals) ?? [])
            log.LogWarning("node.hub.cluster.hospitals lists {Hospital}, which has not been admitted. It can join as "
                + "soon as the office admits it", hospital);
        folder.Claim();
        if (_hub.Cluster is { } cluster && !cluster.Roles.Contains(ClusterRole.Coordinating))
            return;
        Address = _hub.Address ?? _identity.HubAddress;
        if (_hub.FindPortConflict(Address, options.File) is { } portConflict)
            throw new FaultException(portConflict);
        Database = StateDatabase.Open(options.Storage, options.Data);
    }

    public StateDatabase? Database { get; }

    /// <summary>Where hospitals connect. Null at a node that is only an aggregator.</summary>
    public HostPort? Address { get; }

    /// <summary>The hub's interface for operators. It exists after the start.</summary>
    public OperatorHub Operators { get; private set; } = null!;

    /// <summary>The hub's nodes and member hospitals. It exists after the start.</summary>
    public ClusterInspector Nodes { get; private set; } = null!;

    /// <summary>The files that travel between this node and the hospitals. Null before the start.</summary>
    public HospitalFiles? Files { get; private set; }

    public void Configure(AkkaConfigurationBuilder akka)
    {
        // For a node that was built with Petabridge.Cmd. By default, it would listen on every address of the machine.
        if (_hub.PetabridgePort is { } port)
            akka.AddHocon($"petabridge.cmd {{ host = \"127.0.0.1\", port = {port} }}", HoconAddMode.Prepend);
        if (Database is not null)
            akka.AddHocon(Database.PersistenceConfig().WithFallback(HubJournal.Config), HoconAddMode.Prepend);
        if (_hub.Cluster is { } cluster)
            HubCluster.Join(akka, cluster, _identity, Address, _clock);
    }

    public async Task StartAsync(ActorSystem system)
    {
        var identity = new HubIdentity(_identity.SiteKey, () => _identity.Roster);
        if (_hub.Cluster is { } cluster)
        {
            system.ActorOf(JoinDeadline.Props(cluster.StableAfter), "join");
            system.ActorOf(SplitBrainResolver.Props(cluster.StableAfter), "resolver");
            if (cluster.Roles.Contains(ClusterRole.Aggregating))
                system.ActorOf(AggregatorHost.Props(identity), HubCluster.AggregatorsName);
        }
        IActorRef gateway = ActorRefs.Nobody;
        IActorRef leader = ActorRefs.Nobody;
        var files = Files = new HospitalFiles(_options.Data);
        if (Address is not null)
        {
            // The journal takes a second to start. Start it now, in parallel with the rest.
            Persistence.Instance.Apply(system).JournalFor("");
            gateway = system.ActorOf(HospitalGateway.Props(identity, _clock, files), HubCluster.GatewayName);
            leader = StartLeader(system, identity, gateway);
        }
        system.ActorOf(MembersFileWatcher.Props(_identity, gateway), "members");
        var self = new HubNode($"{Address}", [ClusterRole.Coordinating, ClusterRole.Aggregating], "up", IsLeader: true);
        var monitor = system.ActorOf(NodeMonitor.Props(_checkReadiness), HubCluster.MonitorName);
        Nodes = new ClusterInspector(self with { Name = _identity.Name }, _hub.Cluster, system, monitor);
        Operators = new OperatorHub(leader, Nodes.ListNodes, _clock)
        {
            InspectNodes = Nodes.InspectAsync,
            Storage = () => StorageHealth.Of(system).CurrentFault,
            Folder = _options.Data,
            Identity = _identity,
            Requests = Database is null ? null : new WaitingRequests(_identity, new RequestStore(Database)),
            Trail = Database is null ? null : new AuditTrail(Database),
        };
        if (Address is not null)
        {
            // A node whose port is taken must never claim the lead.
            await OpenPortAsync(system, gateway, files, Address);
            OfferToLead(system, leader);
        }
#if PETABRIDGE_CMD
        if (_hub.PetabridgePort is not null)
            PetabridgeCmd.FedPaletteHandler.Start(system, Operators);
#else
        if (_hub.PetabridgePort is not null)
            system.Log.Log(Akka.Event.LogLevel.WarningLevel, cause: null,
                "This node was built without Petabridge.Cmd, so node.hub.petabridge-port stays closed");
#endif
    }

    /// <summary>Closes the hospitals' port.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _port, null) is { } port)
            await port.DisposeAsync();
    }

    private async Task OpenPortAsync(ActorSystem system, IActorRef gateway, HospitalFiles files, HostPort address)
    {
        var services =
            new PortServices(Operators.Requests!, _userRoutes.AddServices, app => _userRoutes.AddTo(app, Operators))
            {
                Cluster = _hub.Cluster,
                Hub = Operators,
            };
        var listen = _hub.Listen.Length > 0 ? _hub.Listen : address.Host;
        var published = _identity.Members.List.Hubs.Select(hub => hub.Host);
        var tls = TlsVersion.Choose(_options.HasTls13Server, [listen, address.Host, .. published]);
        try
        {
            _port = await HubPort.OpenAsync(ListenAddress.Choose(_hub.Listen, address.Host),
                address.Port, _identity, gateway, files, _clock, system.Log, services, tls);
        }
        catch (Exception e) when (PortDiagnosis.FindCause(e) is { } cause)
        {
            throw PortDiagnosis.Explain(cause, address.Port);
        }
    }

    private IActorRef StartLeader(ActorSystem system, HubIdentity identity, IActorRef gateway)
    {
        var settings = new HubLeader.LeaderSettings(Database!, gateway, identity, _hub.Timeout, _clock)
        {
            Aggregator = () => _hub.Cluster is null ? null : FindAggregator(system),
            KeptSumBytes = _hub.KeptSumBytes,
            RoundPause = _hub.RoundPause,
        };
        return system.ActorOf(HubLeader.Props(settings), "hub");
    }

    private void OfferToLead(ActorSystem system, IActorRef leader)
    {
        if (_hub.Cluster is null)
        {
            leader.Tell(new LeaderProtocol.Lead());
            return;
        }
        var singletonSettings = ClusterSingletonManagerSettings.Create(system).WithRole(ClusterRole.Coordinating);
        var singleton =
            ClusterSingletonManager.Props(
                LeaderSingleton.Props(leader), new LeaderProtocol.Resign(), singletonSettings);
        system.ActorOf(singleton, HubCluster.SingletonName);
    }

    // Another node that can aggregate, because this node leads the round. If there are several, always the same one.
    private static AggregatorNode? FindAggregator(ActorSystem system)
    {
        var cluster = Cluster.Get(system);
        var found = cluster.State.Members
            .Where(member => member.HasRole(ClusterRole.Aggregating)
                && !member.UniqueAddress.Equals(cluster.SelfUniqueAddress) && IsUpAndReachable(member))
            .OrderBy(member => member.Address, Akka.Cluster.Member.AddressOrdering).FirstOrDefault();
        return found is null
            ? null
            : new AggregatorNode(HubCluster.ResolveAggregators(found.Address, system), () => IsUpAndReachable(found));

        bool IsUpAndReachable(Akka.Cluster.Member member) =>
            cluster.State.Members.Any(item => item.Status == MemberStatus.Up
            && item.UniqueAddress.Equals(member.UniqueAddress)) && !cluster.State.Unreachable.Contains(member);
    }
}
