using System.Diagnostics;
using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>
/// Simulates machines with network namespaces. A virtual cable connects each namespace to a bridge. An unplugged cable
/// drops all packets and resets no connection, like a failed switch. Needs root and the package iproute2. Blocking a
/// link also needs nftables, and slowing a cable needs vde-switch and vde-wirefilter.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class MachineNetwork : IDisposable
{
    private static int _created;

    private readonly string _name;
    private readonly int _machines;
    private readonly HashSet<int> _filtered = [];
    private readonly Stack<Action> _cleanups = [];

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

    /// <summary>Makes a machine silently drop the packets that it receives from a host.</summary>
    /// <param name="port">Drops only the packets from this TCP port, so the machine can no longer connect to it. Null
    /// drops all packets.</param>
    public void Block(int machine, string host, int? port = null)
    {
        Needs.RequireProgram("/usr/sbin/nft", "nftables");
        var source = port is null ? host : $"{host} tcp sport {port}";
        if (_filtered.Add(machine))
        {
            Nft(machine, "add table inet faults");
            Nft(machine, "add chain inet faults input { type filter hook input priority 0; }");
        }
        Nft(machine, $"add rule inet faults input ip saddr {source} drop");
    }

    /// <summary>Blocks the link between two machines in both directions.</summary>
    public void Separate(int one, int other)
    {
        Block(one, Hosts[other]);
        Block(other, Hosts[one]);
    }

    /// <summary>Lifts all blocks.</summary>
    public void Unblock()
    {
        foreach (var machine in _filtered)
            Nft(machine, "delete table inet faults");
        _filtered.Clear();
    }

    /// <summary>
    /// From now on, the machine's cable delays and loses packets in each direction. Not every kernel has netem, so the
    /// packets take a detour through wirefilter: cable, side bridge, near tap, wirefilter, far tap, bridge.
    /// </summary>
    public void Slow(int machine, int delayMilliseconds, int lossPercent)
    {
        Needs.RequireProgram("/usr/bin/vde_switch", "vde-switch");
        Needs.RequireProgram("/usr/bin/wirefilter", "vde-wirefilter");
        var (side, near, far) = ($"{_name}s{machine}", $"{_name}t{machine}", $"{_name}u{machine}");
        AddLink(side, $"link add {side} type bridge");
        AddLink(near, $"tuntap add dev {near} mode tap");
        AddLink(far, $"tuntap add dev {far} mode tap");
        Ip($"link set {side} up");
        Ip($"link set {near} master {side} up");
        Ip($"link set {far} master {Bridge} up");
        var folder = Directory.CreateTempSubdirectory("fedactors-wire-");
        _cleanups.Push(() => folder.Delete(recursive: true));
        // wirefilter can open only one tap itself.
        StartHelper("vde_switch", $"--hub --tap {near} --sock {folder.FullName}");
        WaitForCarrier(near);
        WaitUntil(() => File.Exists(Path.Combine(folder.FullName, "ctl")));
        StartHelper("wirefilter", $"-v {folder.FullName}:tap://{far} -d {delayMilliseconds} -l {lossPercent}");
        WaitForCarrier(far);
        Ip($"link set {Wire(machine)} master {side}");
    }

    public void Dispose()
    {
        while (_cleanups.TryPop(out var cleanup))
            cleanup();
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

    private void Nft(int machine, string command) => Ip($"netns exec {Space(machine)} nft {command}");

    private void AddLink(string name, string command)
    {
        Ip(command);
        _cleanups.Push(() => Ip($"link del {name}"));
    }

    // Both helpers exit when their input closes, so they never outlive the tests.
    private void StartHelper(string program, string arguments)
    {
        var helper = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        _cleanups.Push(() =>
        {
            helper.Kill();
            helper.WaitForExit();
            helper.Dispose();
        });
    }

    // A tap has a carrier once a program has opened it.
    private static void WaitForCarrier(string tap) =>
        WaitUntil(() => File.ReadAllText($"/sys/class/net/{tap}/carrier").Trim() == "1");

    private static void WaitUntil(Func<bool> condition) =>
        Assert.That(condition, Is.True.After(1).Minutes.PollEvery(20).MilliSeconds);

    private static void Ip(string arguments)
    {
        using var ip = Process.Start("ip", arguments);
        ip.WaitForExit();
        if (ip.ExitCode != 0)
            throw new InvalidOperationException($"'ip {arguments}' failed.");
    }
}
