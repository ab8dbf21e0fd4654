using System.Runtime.Versioning;
using FedActors.EndToEnd.Tests.Resilience;

namespace FedActors.EndToEnd.Tests.Soak;

/// <summary>Causes one fault after another, and restarts ended nodes as systemd would.</summary>
[SupportedOSPlatform("linux")]
internal sealed class SoakFaults(
    ProcessFederation federation, MachineNetwork network, Postgres server, int seed, TimeSpan duration)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    private readonly Random _random = new(seed);
    private readonly SortedDictionary<string, int> _counts = [];
    private Action? _repair;
    private TimeSpan _next = TimeSpan.FromSeconds(20);
    private TimeSpan _lastCalm;
    private int _restarts;

    /// <summary>Whether no cable is pulled, and every remaining node of the hub is up.</summary>
    public bool IsCalm => _repair is null && federation.Hubs.Intersect(federation.Nodes).All(hub =>
        federation.HeardOf(hub).Contains(ProcessFederation.IsUp, StringComparison.Ordinal));

    /// <summary>Whether a node is lost for good.</summary>
    public bool HasDestroyed { get; private set; }

    public void Tick(TimeSpan now, bool mayStrike)
    {
        _restarts += federation.RestartEnded();
        if (IsCalm)
            _lastCalm = now;
        if (now - _lastCalm > Timeout)
            throw new TimeoutException(
                $"The hub has not recovered within {Timeout}. Seed: {seed}\n{federation.Heard}");
        if (now < _next)
            return;
        var mustDestroy = !HasDestroyed && IsCalm && now > 0.75 * duration;
        if (_repair is not null)
        {
            _repair();
            _repair = null;
        }
        else if (mayStrike || mustDestroy)
        {
            var fault = mustDestroy ? DestroyLeader() : Strike();
            _counts[fault] = _counts.GetValueOrDefault(fault) + 1;
            TestContext.Progress.WriteLine($"{now:mm\\:ss} {fault}");
        }
        _next = now + TimeSpan.FromSeconds(_repair is null ? _random.Next(15, 45) : _random.Next(3, 25));
    }

    public IEnumerable<string> Describe() =>
        _counts.Select(count => $"{count.Key} | {count.Value}").Append($"restarts of nodes | {_restarts}");

    // A hub of three nodes bears the loss of one.
    private string Strike() => _random.Next(IsCalm && !HasDestroyed ? 10 : 3) switch
    {
        < 3 => Kill(SoakJobs.Hospitals[_random.Next(1, SoakJobs.Hospitals.Length)], "kill -9 of a hospital"),
        < 5 => Kill(FindLeader(), "kill -9 of the leading node"),
        < 6 => Kill(federation.Hubs.First(hub => hub != FindLeader()), "kill -9 of a standby node"),
        < 9 => Unplug(_random.Next(2) == 0 ? FindLeader() : federation.Hubs[_random.Next(3)]),
        _ => KillDatabase(),
    };

    private string FindLeader() => federation.Hubs.FirstOrDefault(
        hub => federation.HeardOf(hub).Contains("This node now leads the hub", StringComparison.Ordinal), "hub1");

    private string DestroyLeader()
    {
        federation.Destroy(FindLeader());
        HasDestroyed = true;
        return "leading node lost for good";
    }

    private string Kill(string node, string name)
    {
        federation.Signal(node, "KILL");
        return name;
    }

    private string Unplug(string hub)
    {
        var machine = Array.IndexOf(federation.Hubs, hub);
        network.Unplug(machine);
        _repair = () => network.Plug(machine);
        return $"cable of {(hub == FindLeader() ? "the leading" : "a standby")} node pulled";
    }

    private string KillDatabase()
    {
        server.Kill();
        _repair = server.Restart;
        return "crash of PostgreSQL";
    }
}
