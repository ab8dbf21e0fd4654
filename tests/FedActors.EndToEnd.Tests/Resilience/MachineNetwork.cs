using System.Diagnostics;
using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>
/// Simulates machines with network namespaces. A virtual cable connects each namespace to a bridge. An unplugged cable
/// drops all packets and resets no connection, like a failed switch. Needs root and the package iproute2.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class MachineNetwork : IDisposable
{
    private static int _created;

    private readonly string _name;
    private readonly int _machines;

    public MachineNetwork(int machines)
    {
        Needs.RequireRoot();
        Needs.RequireProgram("/bin/ip", "iproute2");
        _machines = machines;
        var number = Interlocked.Increment(ref _created);
        // Names of interfaces have at most 15 characters.
        _name = $"fa{Environment.ProcessId % 100_000}x{number}";
        // RFC 2544 reserves this address range for network tests.
        var net = $"198.18.{(Environment.ProcessId + number) % 256}";
        OwnHost = $"{net}.1";
        Ip($"link add {Bridge} type bridge");
        Ip($"addr add {OwnHost}/24 dev {Bridge}");
        Ip($"link set {Bridge} up");
        Hosts = [.. Enumerable.Range(0, machines).Select(machine => $"{net}.{machine + 2}")];
        for (var machine = 0; machine < machines; machine++)
        {
            Ip($"netns add {Space(machine)}");
            Ip($"link add {Wire(machine)} type veth peer name eth0 netns {Space(machine)}");
            Ip($"link set {Wire(machine)} master {Bridge} up");
            Ip($"-n {Space(machine)} addr add {Hosts[machine]}/24 dev eth0");
            Ip($"-n {Space(machine)} link set eth0 up");
            Ip($"-n {Space(machine)} link set lo up");
        }
    }

    /// <summary>The address at which the machines reach the test's own one.</summary>
    public string OwnHost { get; }

    /// <summary>The machines' addresses, in ascending order.</summary>
    public string[] Hosts { get; }

    /// <summary>The prefix that runs a command on the given machine.</summary>
    public string[] On(int machine) => ["ip", "netns", "exec", Space(machine)];

    public void Unplug(int machine) => Ip($"link set {Wire(machine)} down");

    public void Plug(int machine) => Ip($"link set {Wire(machine)} up");

    public void Dispose()
    {
        for (var machine = 0; machine < _machines; machine++)
        {
            // Deleting only the namespace would remove the link too late: the next test needs the link's name.
            Ip($"link del {Wire(machine)}");
            Ip($"netns del {Space(machine)}");
        }
        Ip($"link del {Bridge}");
    }

    private string Bridge => $"{_name}b";

    private string Space(int machine) => $"{_name}n{machine}";

    private string Wire(int machine) => $"{_name}v{machine}";

    private static void Ip(string arguments)
    {
        using var ip = Process.Start("ip", arguments);
        ip.WaitForExit();
        if (ip.ExitCode != 0)
            throw new InvalidOperationException($"'ip {arguments}' failed.");
    }
}
