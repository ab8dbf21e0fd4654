using System.Diagnostics;
using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>Measures how long a hub takes to recover its state after a restart.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category("Measurement")]
[Explicit("It measures, for minutes, and wants a quiet machine.")]
public sealed class RecoveryTests
{
    // Measures both the precompiled package that operators install and the ordinary build.
    [TestCase(true)]
    [TestCase(false)]
    public async Task Measures_the_recovery_time_of_a_hub_with_1000_committed_rounds(bool isPacked)
    {
        const int Rounds = 1000;
        var packed = Path.Combine(Fedactors.Root, "artifacts", "FedActors.Node", "fedactors-node.dll");
        if (isPacked && !File.Exists(packed))
            Assert.Fail("Run 'dotnet cake --target=Pack' before this test.");
        await using var federation = new ProcessFederation { Program = isPacked ? packed : null };
        federation.Write("management.port = off");
        await federation.StartNodesAsync();
        federation.Brake.HoldAt(2);
        await federation.SubmitAsync("small", $"training.rounds = {Rounds}");
        // Round 1 gives the bare startup time. The last round shows how much time 1,000 rounds add.
        foreach (var round in (int[])[1, Rounds])
        {
            federation.Brake.HoldAt(round + 1);
            for (var next = Math.Min(round, 100); next <= round; next += 100)
                await federation.WhoSaysAsync($"Committed aggregation {next} with", "hub");
            await federation.EndAsync("hub", "KILL");
            var rounds = federation.Count("round-committed/1", "small");
            var watch = Stopwatch.StartNew();
            federation.Start("hub");
            await federation.WhoSaysAsync("Started job", "hub");
            var attached = watch.Elapsed;
            await federation.WhoSaysAsync("Opened aggregation", "hub");
            TestContext.Progress.WriteLine(
                $"After {rounds} rounds: {watch.Elapsed.TotalSeconds:F2} s from the start of the process to the next "
                    + $"round, of which {(watch.Elapsed - attached).TotalSeconds:F2} s after the hospitals were there "
                    + "again.");
        }
    }
}
