using System.Collections.Concurrent;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runners.Scripts;

namespace FedActors.Simulation.Rehearsals;

/// <summary>
/// A real federation on this machine: an office, a folder for each site, and a process for each node. Rehearsals and
/// the end-to-end tests use it.
/// </summary>
public sealed class LocalFederation
{
    /// <summary>The name of the hub's site.</summary>
    public const string Hub = "hub";

    /// <summary>The name of the researcher in a rehearsal.</summary>
    public const string Researcher = "researcher-1";

    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(CertificateAuthority.DefaultValidityDays);

    private readonly string _office;
    private readonly string _sites;
    private readonly TimeProvider _clock;
    private readonly HashSet<string> _people = [];
    private readonly ConcurrentDictionary<string, LocalNode> _nodes = [];

    /// <summary>Creates the office. The federation has no members yet.</summary>
    /// <param name="name">The federation's name.</param>
    /// <param name="office">The office's folder.</param>
    /// <param name="sites">Receives one folder for each site.</param>
    /// <param name="port">The hub's port for hospitals, on loopback.</param>
    public LocalFederation(string name, string office, string sites, int port, TimeProvider clock)
    {
        _sites = Path.GetFullPath(sites);
        _office = office;
        _clock = clock;
        Office = CertificateAuthority.Init(office, name, [new HostPort("127.0.0.1", port)], passphrase: null, clock);
    }

    /// <summary>Is raised for each line that a node logs, on another thread.</summary>
    public event Action<LocalNode, string>? Logged;

    public CertificateAuthority Office { get; }

    /// <summary>The newest process of each node, by name. It may have ended.</summary>
    public IReadOnlyDictionary<string, LocalNode> Nodes => _nodes;

    /// <summary>The full path of a site's folder, or of a file in it.</summary>
    public string PathOf(string site, string file = "") => Path.Combine(_sites, site, file);

    /// <summary>The identity folder of a site or a person. People have no node, so theirs lie at the office.</summary>
    public string IdentityOf(string member)
    {
        if (_people.Contains(member))
            return Path.GetFullPath(Path.Combine(_office, "people", member));
        return PathOf(member, IdentityFolder.DefaultName);
    }

    /// <summary>Enrols hospitals, and the hub if it is among the names.</summary>
    public void Enrol(params IReadOnlyList<string> sites) =>
        Admit([.. sites.Select(site => Join(site, site == Hub ? Role.Hub : Role.Hospital))]);

    /// <summary>Enrols a member after the hub, and returns its identity folder.</summary>
    public string Enrol(Role role, string name)
    {
        Admit([Join(name, role)]);
        return IdentityOf(name);
    }

    /// <summary>Issues the next members file, and imports it at these members, as <c>members import</c> does.</summary>
    public void Publish(params IEnumerable<string> members)
    {
        var file = Office.Issue(Lifetime);
        foreach (var member in members)
            new IdentityFolder(IdentityOf(member)).Import(file, MembersFile.DefaultName);
    }

    /// <summary>Invites a member and makes its request, as <c>office invite</c> and <c>join</c> do.</summary>
    public JoinRequest Join(string name, Role role)
    {
        if (role is not (Role.Hub or Role.Hospital))
            _people.Add(name);
        var invitation = Office.Invite(name, role, _office, TimeSpan.FromDays(CertificateAuthority.InvitationDays));
        var request = new IdentityFolder(IdentityOf(name)).Join(InvitationFile.Read(invitation), _clock.GetUtcNow());
        File.Delete(invitation);
        return request;
    }

    /// <summary>Writes a site's <c>node.conf</c>, and returns its path.</summary>
    /// <param name="settings">HOCON within <c>node</c>, without the role.</param>
    public string WriteNodeFile(string site, string settings)
    {
        var file = PathOf(site, "node.conf");
        var role = site == Hub ? "hub" : "hospital";
        File.WriteAllText(file, $$"""
            node {
              role = {{role}}
              {{settings.TrimEnd().ReplaceLineEndings("\n  ")}}
            }

            """);
        return file;
    }

    /// <summary>Starts a node. An earlier process of this node is killed first.</summary>
    public LocalNode Start(NodeLaunch launch, NodeStarter start)
    {
        if (_nodes.TryGetValue(launch.Name, out var earlier))
            earlier.Dispose();
        var process = start(launch, PathOf(launch.Name), (node, line) => Logged?.Invoke(node, line));
        _nodes[launch.Name] = process;
        return process;
    }

    /// <summary>Ends all nodes and their training programs.</summary>
    /// <param name="timeout">How long a node may take to stop by itself.</param>
    public Task StopAsync(TimeSpan timeout) => Task.WhenAll(_nodes.Values.Select(node => StopAsync(node, timeout)));

    // Running nodes fetch the file from the hub. All others get it by hand, so that they start with the same version.
    private void Admit(IReadOnlyList<JoinRequest> requests)
    {
        var refusals = Office.Admit(requests).Select(verdict => verdict.Refusal).OfType<Fault>().ToList();
        if (refusals.Count > 0)
            throw new FaultException(refusals);
        var members = Office.State.List.Members.Select(member => member.Name);
        Publish(members.Where(name => name == Hub || !_nodes.ContainsKey(name)));
    }

    private async Task StopAsync(LocalNode node, TimeSpan timeout)
    {
        await node.StopAsync(timeout);
        _nodes.TryRemove(node.Name, out _);
        node.Dispose();
        // A training program survives a killed node, so that the node's next start loses no work.
        await ScriptTrainer.EndAbandonedAsync(RehearsalFolder.LocateTrainers(PathOf(node.Name)));
    }
}
