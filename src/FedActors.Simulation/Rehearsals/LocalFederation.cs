using System.Collections.Concurrent;
using FedActors.Actors.Provisioning;
using FedActors.Data.Programs;

namespace FedActors.Simulation.Rehearsals;

/// <summary>
/// A real federation on this machine: an office, a folder for each site, and a process for each node. Rehearsals and
/// the end-to-end tests use it.
/// </summary>
public sealed class LocalFederation
{
    /// <summary>The name of the hub's site.</summary>
    public const string Hub = "hub";

    private static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(90);

    private readonly string _sites;
    private readonly ConcurrentDictionary<string, NodeProcess> _nodes = [];

    /// <summary>Creates the office. The federation has no members yet.</summary>
    /// <param name="name">The federation's name.</param>
    /// <param name="office">The office's folder.</param>
    /// <param name="sites">Receives one folder for each site.</param>
    /// <param name="port">The hub's port for hospitals, on loopback.</param>
    public LocalFederation(string name, string office, string sites, int port, TimeProvider clock)
    {
        _sites = Path.GetFullPath(sites);
        Office = CertificateAuthority.Init(office, name, Hub, "127.0.0.1", port, clock);
    }

    /// <summary>Is raised for each line that a node logs, on another thread.</summary>
    public event Action<NodeProcess, string>? Logged;

    public CertificateAuthority Office { get; }

    /// <summary>The newest process of each node, by name. It may have ended.</summary>
    public IReadOnlyDictionary<string, NodeProcess> Nodes => _nodes;

    /// <summary>The full path of a site's folder, or of a file in it.</summary>
    public string PathOf(string site, string file = "") => Path.Combine(_sites, site, file);

    /// <summary>Gives each site a key, a certificate and a kit, as <c>fedactors provision</c> does.</summary>
    public void Enrol(params IReadOnlyList<string> sites)
    {
        foreach (var site in sites)
            Office.Sign(CertificateAuthority.Request(PathOf(site), site), isRotation: false, CertificateLifetime);
        // A kit lists all members, so all requests are signed first.
        foreach (var site in sites)
            Office.Package(site, PathOf(site, "kit"));
    }

    /// <summary>Writes a site's <c>node.conf</c>, and returns its path.</summary>
    /// <param name="settings">HOCON within <c>node</c>, without role and identity.</param>
    public string WriteNodeFile(string site, string settings)
    {
        var file = PathOf(site, "node.conf");
        var role = site == Hub ? "hub" : "hospital";
        File.WriteAllText(file, $$"""
            node {
              role = {{role}}
              identity { kit = "kit", key = "{{site}}.key" }
              {{settings.TrimEnd().ReplaceLineEndings("\n  ")}}
            }

            """);
        return file;
    }

    /// <summary>Starts a node. An earlier process of this node is killed first.</summary>
    public NodeProcess Start(NodeLaunch launch)
    {
        if (_nodes.TryGetValue(launch.Name, out var earlier))
            earlier.Dispose();
        var process = new NodeProcess(launch, PathOf(launch.Name), (node, line) => Logged?.Invoke(node, line));
        _nodes[launch.Name] = process;
        return process;
    }

    /// <summary>Ends all nodes and their training programs.</summary>
    /// <param name="patience">How long a node may take to stop by itself.</param>
    public Task StopAsync(TimeSpan patience) => Task.WhenAll(_nodes.Values.Select(node => StopAsync(node, patience)));

    private async Task StopAsync(NodeProcess node, TimeSpan patience)
    {
        await node.StopAsync(patience);
        _nodes.TryRemove(node.Name, out _);
        node.Dispose();
        // A training program survives a killed node, so that the node's next start loses no work.
        await ProgramTrainer.EndAbandonedAsync(Path.Combine(PathOf(node.Name), "state", "trainers"));
    }
}
