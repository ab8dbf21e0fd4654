using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Event;
using Akka.Pattern;
using Akka.Persistence;
using FedActors.Actors.Configuration;
using FedActors.Actors.Operations;
using FedActors.Actors.Operations.Palette;
using FedActors.Actors.Provisioning;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.Actors.Transport;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Numerics;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;

namespace FedActors.Actors.Hosting;

/// <summary>Runs a hub or a hospital in its own process: data folder, journal, actors and network.</summary>
public sealed class Node : IAsyncDisposable
{
    private static readonly TimeSpan OneDay = TimeSpan.FromDays(1);

    private readonly NodeIdentity _identity;
    private readonly FileStream _folder;
    private readonly List<ActorSystem> _systems = [];
    private ITrainer? _trainer;
    private HospitalPort? _hospitals;
    private IHubClient? _hub;
    private ITimer? _reminder;

    private Node(NodeIdentity identity, FileStream folder, LogFormat log)
    {
        (_identity, _folder) = (identity, folder);
        Logging = ConfigurationFactory.ParseString($$"""
            akka.loglevel = INFO
            # The default of 10 ms costs an idle node five percent of a core. No timer of a node needs to be more precise.
            akka.scheduler.tick-duration = 100ms
            fedactors.log = {{Names.Of(log)}}
            """);
    }

    private Config Logging { get; }

    /// <summary>The hub's job scheduler. Nobody at a hospital.</summary>
    public IActorRef Scheduler { get; private set; } = ActorRefs.Nobody;

    /// <summary>Starts what a node file describes.</summary>
    /// <param name="trainers">The kind of trainers that the node's program knows.</param>
    /// <exception cref="FaultException">The node would be insecure or could not work. Nothing was started.</exception>
    public static async Task<Node> StartAsync(NodePlan plan, TimeProvider clock, TrainerKind trainers)
    {
        var identity = NodeIdentity.Open(plan, clock);
        Node? node = null;
        try
        {
            // Check the patients and the job first, before any folder is changed or any port is opened.
            var patients = plan.Hospital is null ? null : HospitalPatients.Load(
                plan, trainers.Open, log: text => node?._systems[0].Log.Warning("{Text}", text));
            var policy = patients is null ? null : PolicyOf(plan.Hospital!, patients.Loaded.Trained);
            var job = plan.Hub?.Job is { } file ? SubmissionOf(file, trainers) : null;
            var missing = plan.Hub is { } first ? NotOfMembers(plan, first, job, identity.Kit.Roster).ToList() : [];
            // A revoked hospital must not prevent the hub's start. If no hospital was revoked, the file is wrong.
            if (missing.Count > 0 && identity.Kit.Manifest.Revoked.IsEmpty)
                throw new FaultException(missing);
            node = new Node(identity, HoldFolder(plan.Data), plan.Log);
            identity.Kit.RememberIn(plan.Data);
            if (plan.Hub is { } hub)
            {
                await node.StartHubAsync(plan, hub, job, trainers, clock);
                foreach (var fault in missing)
                    node._systems[0].Log.Warning("{Fault}", fault);
            }
            else
                node.StartHospital(plan, plan.Hospital!, patients!, policy, clock);
            node.Health = new NodeHealth(plan, node, clock);
            node._reminder = clock.CreateTimer(_ => node.RemindOfCertificate(clock), null, TimeSpan.Zero, OneDay);
            return node;
        }
        catch
        {
            await (node?.DisposeAsync() ?? ValueTask.CompletedTask);
            identity.Dispose();
            throw;
        }
    }

    public Kit Kit => _identity.Kit;

    /// <summary>The hub's interface for operators, and its actor system. Null at a hospital.</summary>
    public (ActorSystem System, OperatorHub Palette)? Operators { get; private set; }

    /// <summary>Says whether the node can do its work, and measures the node.</summary>
    public NodeHealth Health { get; private set; } = null!;

    public ILoggingAdapter Log => _systems[0].Log;

    internal IReadOnlyList<ActorSystem> Systems => _systems;

    /// <summary>The journal's database. Null at a node that is only an aggregator.</summary>
    internal StateDatabase? Database { get; private set; }

    /// <summary>The hospital's policy and ledger. Null at a hub, and at a hospital without them.</summary>
    internal SitePrivacy? Privacy { get; private set; }

    /// <summary>How this hospital's kit differs from the hub's; null if they agree.</summary>
    internal Fault? KitDifference { get; private set; }

    /// <summary>Completes when one of the node's actor systems ends. The node then no longer works, and should be
    /// started again.</summary>
    public Task WhenEnded => Task.WhenAny(_systems.Select(system => system.WhenTerminated));

    public async ValueTask DisposeAsync()
    {
        await (_reminder?.DisposeAsync() ?? ValueTask.CompletedTask);
        Health?.Dispose();
        foreach (var system in _systems)
            await system.Terminate();
        _hub?.Dispose();
        await (_hospitals?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_trainer?.DisposeAsync() ?? ValueTask.CompletedTask);
        Privacy?.Ledger?.Dispose();
        _identity.Dispose();
        await _folder.DisposeAsync();
    }

    // After the certificate has expired, this node can neither connect to other nodes nor accept connections.
    private void RemindOfCertificate(TimeProvider clock)
    {
        if (Kit.NoticeOf(clock.GetUtcNow(), isInCluster: _systems.Any(one => HubCluster.Of(one) is not null))
            is { } notice)
            Log.Warning("{Notice}", notice);
    }

    // Finds hospitals that the hub's node file or job file names, but that are not in the kit.
    private static IEnumerable<Fault> NotOfMembers(
        NodePlan plan, HubPlan hub, JobScheduler.Submit? job, Roster roster)
    {
        foreach (var stranger in hub.Cluster?.Hospitals.Where(one => !roster.Contains(one)) ?? [])
            yield return new Fault(FaultNumber.UnknownHospital,
                $"'{stranger}' is not a hospital of this federation.",
                $"{plan.File}: node.hub.cluster.hospitals",
                $"The hospitals are: {string.Join(", ", roster.Hospitals)}.");
        if (job is null)
            yield break;
        foreach (var fault in FederationJob.Faults(
            FederationJob.Parse(job.Text, job.Where), roster.Hospitals, job.Where))
            yield return fault;
    }

    private async Task StartHubAsync(
        NodePlan plan, HubPlan hub, JobScheduler.Submit? job, TrainerKind trainers, TimeProvider clock)
    {
        var kit = _identity.Kit;
        var identity = new HubIdentity(_identity.SiteKey, () => kit.Roster);
        // For a node that was built with Petabridge.Cmd. By default, it would listen on every address of the machine.
        var common = ConfigurationFactory
            .ParseString($"petabridge.cmd {{ host = \"127.0.0.1\", port = {hub.PetabridgePort} }}")
            .WithFallback(Logging);
        if (hub.Cluster is { } cluster && !cluster.Roles.Contains(ClusterRole.Coordinating))
        {
            var aggregator = OpenCluster(cluster, null, clock, common);
            aggregator.ActorOf(AggregatorHost.Props(identity), HubCluster.AggregatorsName);
            aggregator.ActorOf(KitWatch.Props(kit, ActorRefs.Nobody), "kit");
            Operators = (aggregator, new OperatorHub(ActorRefs.Nobody, () => NodesOf(aggregator), clock));
            return;
        }
        var address = hub.Address ?? kit.HubAddress;
        if (hub.PortTakenTwice(address, plan.File) is { } taken)
            throw new FaultException(taken);
        var database = Database = StateDatabase.Open(plan.Storage, plan.Data);
        var config = common.WithFallback(database.PersistenceConfig());
        var system = hub.Cluster is null
            ? OpenSystem(() => ActorSystem.Create(HubCluster.Name, config.WithFallback(Reference.Config)), 0)
            : OpenCluster(hub.Cluster, address, clock, config);
        // The journal takes a second to start. Start it now, in parallel with the rest.
        Persistence.Instance.Apply(system).JournalFor("");
        var files = new HospitalFiles();
        var gateway = system.ActorOf(HospitalGateway.Props(identity, clock, files, () => hub.Cluster is null
            ? $"{address}"
            : HubCluster.HospitalsPortOf(HubCluster.LeaderOf(Cluster.Get(system).State))), HubCluster.GatewayName);
        try
        {
            _hospitals = await HospitalPort.OpenAsync(
                hub.ListenBeside(address), address.Port, kit, _identity.TlsKey, gateway, files, clock, system.Log);
        }
        catch (Exception e) when (PortTrouble(e, address.Port) is { } refused)
        {
            throw refused;
        }
        system.ActorOf(KitWatch.Props(kit, gateway), "kit");
        var settings = new HubLeader.Settings(
            database, gateway, identity, hub.Patience, job, Path.Combine(plan.Data, "results"), clock)
        {
            Aggregator = () => hub.Cluster is null ? null : AggregatorOf(system),
            Folder = plan.Data,
            Trainers = trainers,
        };
        Scheduler = system.ActorOf(HubLeader.Props(settings), "hub");
        if (hub.Cluster is null)
            Scheduler.Tell(new HubLeader.Lead());
        else
        {
            if (hub.Cluster.Roles.Contains(ClusterRole.Aggregating))
                system.ActorOf(AggregatorHost.Props(identity), HubCluster.AggregatorsName);
            var turns = ClusterSingletonManagerSettings.Create(system).WithRole(ClusterRole.Coordinating);
            system.ActorOf(
                ClusterSingletonManager.Props(HubTurn.Props(Scheduler), new HubLeader.Resign(), turns), "turn");
        }
        var alone = new HubNode($"{address}", [ClusterRole.Coordinating, ClusterRole.Aggregating],
            "up", IsLeader: true);
        Operators = (system, new OperatorHub(Scheduler, () => hub.Cluster is null ? [alone] : NodesOf(system), clock)
        {
            Storage = () => StorageTrouble.Of(system).Now,
            Trainers = trainers,
        });
    }

    private ActorSystem OpenCluster(ClusterPlan cluster, HostPort? hospitalsAt, TimeProvider clock, Config more)
    {
        var system = OpenSystem(
            () => HubCluster.Join(cluster, _identity.Kit, _identity.TlsKey, hospitalsAt, clock, more),
            cluster.Self.Port);
        system.ActorOf(JoinDeadline.Props(cluster.StableAfter), "join");
        return system;
    }

    // Another node that can aggregate, because this node leads the round. If there are several, always the same one.
    private static AggregatorNode? AggregatorOf(ActorSystem system)
    {
        var cluster = Cluster.Get(system);
        var found = cluster.State.Members
            .Where(member => member.HasRole(ClusterRole.Aggregating)
                && !member.UniqueAddress.Equals(cluster.SelfUniqueAddress) && IsThere(member))
            .OrderBy(member => member.Address, Member.AddressOrdering).FirstOrDefault();
        return found is null
            ? null
            : new AggregatorNode(HubCluster.AggregatorsOf(found.Address, system), () => IsThere(found));

        bool IsThere(Member member) => cluster.State.Members.Any(one => one.Status == MemberStatus.Up
            && one.UniqueAddress.Equals(member.UniqueAddress)) && !cluster.State.Unreachable.Contains(member);
    }

    private void StartHospital(
        NodePlan plan, HospitalPlan hospital, HospitalPatients loaded, HospitalPolicy? policy, TimeProvider clock)
    {
        var (kit, database) = (_identity.Kit, Database = StateDatabase.Open(plan.Storage, plan.Data));
        _trainer = loaded.Loaded.Trainer;
        var me = new HospitalId(kit.Manifest.Site);
        var config = Logging.WithFallback(database.PersistenceConfig());
        var edge = hospital.Cluster is { } cluster
            ? OpenCluster(cluster, null, clock, config)
            : OpenSystem(() => ActorSystem.Create("fedactors-site", config.WithFallback(Reference.Config)), 0);
        edge.Log.Info("{Patients}", loaded.Remember(plan.Data));
        foreach (var note in loaded.Loaded.Notes)
            edge.Log.Warning("{Note}", note);
        FileSpool SpoolOf(string name) => new(Path.Combine(plan.Data, name), isFlushed: true);
        var masking = new MaskingPolicy(WithoutNoise: policy?.WithoutNoise ?? hospital.WithoutNoise);
        var security = new SiteSecurity(
            _identity.SiteKey, kit.Roster, masking, SecureRandomSource.Instance, SpoolOf("spool"),
            hospital.SecureSumsOnly)
        { Newest = () => kit.Roster };
        var site = new HospitalSite(
            me, loaded.Loaded.Trainer, security, SpoolOf("own"))
        {
            Privacy = policy is null ? null : OpenLedger(edge, hospital, policy, loaded.Loaded.PatientId, clock),
            ClearMark = HospitalSite.ClearMarkIn(plan.Data),
            DeclinedPlan = Path.Combine(plan.Data, "declined-plan.txt"),
            Starts = [.. policy?.AllowedStarts ?? [], .. loaded.Loaded.Starts],
            Updates = PolicyFile.DefaultUpdates,
        };
        var models = new ModelCache();
        // The agent stops if its journal is full or unavailable. It is then restarted, and recovers from the journal.
        var agent = edge.ActorOf(
            BackoffSupervisor.Props(Backoff.OnStop(
                HospitalAgent.Props(site, models), "agent", TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1), 0.2,
                maxNrOfRetries: -1)),
            "hospital");
        _hub = new HubClient(
            kit, _identity.TlsKey, hospital.Hubs.IsEmpty ? [kit.HubAddress] : hospital.Hubs, hospital.Proxy, clock);
        if (hospital.Cluster is { Nodes: var nodes })
            _hub = new ClusterHubClient([.. nodes.Select(node => HubCluster.GatewayOf(node, edge))], _hub);
        var settings = new HubConnection.Settings(
            me, _identity.SiteKey, () => kit.Roster, _hub, SecureRandomSource.Instance, clock)
        {
            Mark = Path.Combine(plan.Data, HubConnection.HeardMark),
            KitsCompared = difference => KitDifference = difference,
        };
        var downloads = Path.Combine(plan.Data, "models");
        var connection = edge.ActorOf(HubConnection.Props(settings, agent, models, downloads), "connection");
        edge.ActorOf(KitWatch.Props(kit, connection), "kit");
    }

    private static ImmutableArray<HubNode> NodesOf(ActorSystem system) => NodesOf(Cluster.Get(system).State);

    // The oldest coordinating node that is up leads, as in the cluster's singleton. An unreachable node may still be up
    // and lead, but this node cannot know.
    internal static ImmutableArray<HubNode> NodesOf(ClusterEvent.CurrentClusterState cluster)
    {
        var oldest = HubCluster.LeaderOf(cluster);
        return
        [
            .. cluster.Members.Select(member =>
            {
                var isThere = !cluster.Unreachable.Contains(member);
                return new HubNode(
                    $"{member.Address.Host}:{member.Address.Port}", [.. HubCluster.RolesOf(member)],
                    isThere ? member.Status.ToString().ToLowerInvariant() : "unreachable",
                    isThere && member.Equals(oldest))
                {
                    Version = $"{member.AppVersion}",
                };
            }),
        ];
    }

    // If the ledger cannot be opened, the hospital declines each job with noise. Jobs without noise are not affected.
    private SitePrivacy OpenLedger(
        ActorSystem edge, HospitalPlan hospital, HospitalPolicy policy, string? patientId, TimeProvider clock)
    {
        var ledger = PrivacyLedgerFile.Open(hospital.Privacy!.Ledger, policy.Scope, isFlushed: true, out var refusal);
        if (refusal is not null)
            edge.Log.Error("Every job with noise is declined: {Refusal} {Fix} The ledger is {Ledger}",
                refusal, refusal.Fix, hospital.Privacy.Ledger);
        return Privacy = new SitePrivacy(
            policy, ledger, refusal, SecureRandomSource.Instance, clock, patientId);
    }

    private ActorSystem OpenSystem(Func<ActorSystem> open, int port)
    {
        try
        {
            var system = open();
            _systems.Add(system);
            return system;
        }
        catch (Exception e) when (PortTrouble(e, port) is { } refused)
        {
            throw refused;
        }
    }

    // The first GetBaseException returns Akka's or Kestrel's exception, the second the socket's.
    private static FaultException? PortTrouble(Exception e, int port) =>
        e.GetBaseException().GetBaseException() is System.Net.Sockets.SocketException socket
            ? new FaultException(ExitCode.Failed, new Fault(
                FaultNumber.PortInUse, $"The node cannot listen: {socket.Message.TrimEnd('.')}.", $"port {port}",
                "Stop the program that uses the port, or set node.hub.listen to an address of this machine."))
            : null;

    private static JobScheduler.Submit SubmissionOf(string file, TrainerKind trainers)
    {
        var submission = JobSubmission.Of(
            HoconStructure.ReadFile(file, FaultNumber.JobFileMissing, "Check that this user may read the file."), file,
            trainers.VersionOf);
        FederationJob.Parse(submission.Text, file);
        return new JobScheduler.Submit(submission.Text, file, IsAtStart: true) { Start = submission.Start };
    }

    private static FileStream HoldFolder(string folder)
    {
        try
        {
            PrivateFile.MakeFolder(folder);
            return FolderLock.Hold(folder) ?? throw new FaultException(ExitCode.Failed, new Fault(
                FaultNumber.NodeFolderInUse, "Another node uses this folder.",
                folder, "Give each node its own data folder, or stop the other node."));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(ExitCode.Failed,
                new Fault(FaultNumber.OutputUnwritable,
                    $"The node's folder cannot be written: {e.Message.TrimEnd('.')}.",
                    folder, "Set node.data to a folder that this user may write."));
        }
    }

    private static HospitalPolicy? PolicyOf(HospitalPlan hospital, int patients)
    {
        if (hospital.Privacy is not { } privacy)
            return null;
        var policy = PolicyFile.Read(privacy.Policy);
        return policy.Misjudges(patients) is { } fault
            ? throw new FaultException(fault with { Where = $"{privacy.Policy}: policy.{fault.Where}" })
            : policy;
    }
}
