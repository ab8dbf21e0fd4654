using System.Diagnostics;
using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>A hub of three processes on one database loses its leader, or restarts its nodes in turn.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
[Category(Needs.Programs)]
public sealed class FailoverTests : IAsyncDisposable
{
    private readonly Postgres _server = Postgres.Start();
    private readonly ProcessFederation _federation;
    private int _rounds;

    public FailoverTests() => _federation = new ProcessFederation(_server, hubNodes: 3);

    public async ValueTask DisposeAsync()
    {
        await _federation.DisposeAsync();
        _server.Dispose();
    }

    // Uses the default settings, so the failover takes as long as it would for an operator.
    [Test]
    public async Task A_leader_that_is_killed_is_replaced_and_the_model_is_the_same()
    {
        var (leader, others) = await BeginAsync(40);

        _federation.Signal(leader, "KILL");
        var lost = Stopwatch.StartNew();
        await _federation.WhoSaysAsync("is committed", others);
        TestContext.Progress.WriteLine(
            $"A killed leader was replaced: the next round was committed after {lost.Elapsed.TotalSeconds:F1} s.");

        await _federation.EndsAsUndisturbedAsync(_rounds, others);
    }

    [Test]
    public async Task Nodes_that_are_stopped_one_after_another_hand_over_and_exit_cleanly()
    {
        var (leader, others) = await BeginAsync(200);

        // The job must still run when the leader stops. It cannot go on while a hospital sleeps.
        _federation.Signal("berlin", "STOP");
        foreach (var node in others.Append(leader))
        {
            if (node == leader)
            {
                var goesOn = _federation.SaysNextAsync("is committed", leader);
                _federation.Signal("berlin", "CONT");
                await goesOn;
            }
            var watch = Stopwatch.StartNew();
            _federation.Signal(node, "TERM");
            if (node == leader)
            {
                var next = await _federation.WhoSaysAsync("This node now leads the hub", others);
                var leads = watch.Elapsed;
                await _federation.WhoSaysAsync("begins with", next);
                var hears = watch.Elapsed;
                await _federation.WhoSaysAsync("is open for", next);
                TestContext.Progress.WriteLine(
                    $"A leader that was told to stop handed over: {next} led after {leads.TotalSeconds:F1} s, spoke "
                        + $"with all hospitals after {hears.TotalSeconds:F1} s, and opened a round after "
                        + $"{watch.Elapsed.TotalSeconds:F1} s.");
            }
            Assert.That(await _federation.EndAsync(node), Is.Zero,
                $"{node} did not exit cleanly.\n{_federation.Heard}");
            _federation.Start(node);
            await _federation.WhoSaysAsync(ProcessFederation.IsUp, node);
        }

        await _federation.EndsAsUndisturbedAsync(_rounds, _federation.Hubs);
    }

    // Starts all nodes and waits until a round is committed.
    private async Task<(string Leader, string[] Others)> BeginAsync(int rounds)
    {
        Write(rounds);
        await _federation.StartAllAsync();
        var leader = await _federation.WhoSaysAsync("Round 3 is committed", _federation.Hubs);
        return (leader, [.. _federation.Hubs.Where(hub => hub != leader)]);
    }

    private void Write(int rounds)
    {
        _rounds = rounds;
        _federation.Write(
            $$"""
            training { rounds = {{rounds}} }
            cohort { minimum = 3, attempts = 1000, deadline = 20s }
            secure-aggregation { phase-deadline = 5s }
            """, "patience = 10s, management.port = off",
            // Hospitals keep the default settings, which these tests measure.
            hospital: "");
    }
}
