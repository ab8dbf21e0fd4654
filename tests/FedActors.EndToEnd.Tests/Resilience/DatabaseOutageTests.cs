using System.Runtime.Versioning;
using FedActors.Simulation.Rehearsals;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>The database server with all sites' journals dies during training and stays down for a minute.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category("Slow")]
[Parallelizable(ParallelScope.Self)]
[Category(Needs.Programs)]
public sealed class DatabaseOutageTests
{
    [Test]
    public async Task A_database_that_is_away_for_a_minute_loses_nothing_and_the_model_is_the_same()
    {
        var port = FreePorts.Reserve();
        using var server = Postgres.Start();
        await using var federation = new ProcessFederation(server) { Processes = [] };
        federation.Write($"management.port = {port}");
        await federation.StartNodesAsync();
        var job = await HeldJob.SubmitAsync(federation, "small");

        // The job's coordinator may notice it first, or the scheduler, which stores the hospitals' heads.
        var noticed = federation.SaysNextAsync("journal", "hub");
        server.Kill();
        federation.Brake.Release();
        await noticed;
        foreach (var command in (string[][])[["job", "list"], ["rounds", "explain"]])
            Assert.That(() => $"{Fedactors.RunHere([.. command, "--node", $"127.0.0.1:{port}"])}",
                Does.Contain("The hub's database is not responding.").After(60_000, 250), command[0]);
        // This delay is the outage under test, not a wait for some event.
        await Task.Delay(TimeSpan.FromMinutes(1));
        server.Restart();

        await job.EndsAsUndisturbedAsync();
    }
}
