using System.Net;
using FedActors.Analyses;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Configuration;

public enum NodeRole { Hub = 1, Hospital = 2 }

/// <summary>The checked content of a node file. All paths are absolute.</summary>
/// <param name="File">The path that faults name.</param>
/// <param name="Data">The folder of the journal and the other records.</param>
/// <param name="Identity">The folder of the private key and the members file.</param>
/// <param name="Storage">The database for the journal, and for a hub's sealed sums and encrypted results.</param>
/// <param name="Hub">Null for a hospital.</param>
/// <param name="Hospital">Null for a hub.</param>
public sealed record NodeOptions(
    string File, NodeRole Role, string Data, string Identity, StorageOptions Storage, HubNodeOptions? Hub,
    HospitalOptions? Hospital)
{
    /// <inheritdoc cref="HospitalNode.Overrides"/>
    public IReadOnlyList<string> Overrides { get; init; } = [];

    public LogFormat Log { get; init; } = LogFormat.Text;

    /// <summary>Gets a message when a person is needed; null if nobody is told. The address may be a secret.</summary>
    public Uri? Webhook { get; init; }

    /// <summary>Where other machines get probes and metrics; null if they get none.</summary>
    public IPEndPoint? Monitoring { get; init; }

    /// <summary>The analyses that the node knows. No file sets them: they belong to the program.</summary>
    public AnalysisCatalog Analyses { get; init; } = AnalysisCatalog.BuiltIn;

    /// <summary>Whether the system can accept TLS 1.3. No file sets this.</summary>
    public bool HasTls13Server { get; init; } = TlsVersion.SystemHasTls13Server();

    /// <summary>The management endpoint; null if it is off.</summary>
    public ManagementOptions? Management => Hub?.Management ?? Hospital?.Management;

    /// <summary>The same node for the code of a hospital.</summary>
    /// <exception cref="FaultException">The node is a hub.</exception>
    public HospitalNode AsHospital() =>
        new(File, Data, Identity, Hospital ?? throw HospitalNode.RefuseHub(File))
        {
            Analyses = Analyses,
            Overrides = Overrides,
        };

    /// <summary>Opens the node's identity, and checks that the node can run with it.</summary>
    /// <exception cref="FaultException">It cannot.</exception>
    public MemberIdentity OpenIdentity(TimeProvider clock)
    {
        var identity = MemberIdentity.Open(Identity);
        var faults = FindFaults(identity, clock.GetUtcNow());
        if (faults.Count == 0)
            return identity;
        identity.Dispose();
        throw new FaultException(faults);
    }

    /// <summary>The reasons why the node cannot start with this identity.</summary>
    public List<Fault> FindFaults(MemberIdentity identity, DateTimeOffset now)
    {
        var role = Role == NodeRole.Hub ? Protocol.Identity.Role.Hub : Protocol.Identity.Role.Hospital;
        return identity.FindFaults(role, File, Data, now);
    }
}

/// <summary>The section <c>node.hub</c> of a node file.</summary>
/// <param name="Listen">The address to listen on for hospitals. Empty for the host in the members file.</param>
/// <param name="Timeout">How long a hospital may be away before rounds continue without it.</param>
/// <param name="Management">The management endpoint; null if it is off.</param>
/// <param name="Address">This node's address for hospitals; null for the address in the members file.</param>
/// <param name="Cluster">The hub's cluster; null for a hub of one node without members.</param>
/// <param name="PetabridgePort">The port for Petabridge.Cmd, in a node that was built with it; null if it is off.
/// </param>
public sealed record HubNodeOptions(
    string Listen, TimeSpan Timeout, ManagementOptions? Management, HostPort? Address, HubClusterOptions? Cluster,
    int? PetabridgePort)
{
    /// <summary>How long a job may go without a committed round before the webhook hears of it.</summary>
    public TimeSpan StuckAfter { get; init; } = TimeSpan.FromMinutes(30);

    /// <inheritdoc cref="HubContext.KeptSumBytes"/>
    public long KeptSumBytes { get; init; } = HubContext.DefaultKeptSumBytes;

    /// <inheritdoc cref="HubContext.RoundPause"/>
    public TimeSpan RoundPause { get; init; }

    // On Linux, only root may listen on ports below this one.
    private const int FirstUnprivilegedPort = 1024;
    private const int DefaultManagementPort = 7072;

    /// <summary>The management port if hospitals connect to <paramref name="address"/>; 0 if it is off.</summary>
    public int GetManagementPort(HostPort address)
    {
        if (Management is null)
            return 0;
        return Management.Port ?? (address.Port < FirstUnprivilegedPort ? DefaultManagementPort : address.Port + 1);
    }

    /// <summary>A fault if two services would use the same port; otherwise null.</summary>
    /// <param name="file">The path of the node file, for the fault.</param>
    public Fault? FindPortConflict(HostPort address, string file)
    {
        (int Port, string Key)[] ports =
        [
            (address.Port, "address"), (GetManagementPort(address), "management.port"),
            (Cluster?.Self.Port ?? 0, "cluster.self"),
        ];
        var conflict = ports.GroupBy(item => item.Port, item => item.Key)
            .FirstOrDefault(grouping => grouping.Key > 0 && grouping.Count() > 1);
        return conflict is null ? null : new Fault(NodeFaults.PortTakenTwice,
            $"Port {conflict.Key} is set for {string.Join(" and for ", conflict)}.",
            $"{file}: node.hub.{conflict.Last()}",
            "Choose a different port. For the management port, auto is one above the hospitals' port, or 7072 if that "
            + "is below 1024.");
    }
}
