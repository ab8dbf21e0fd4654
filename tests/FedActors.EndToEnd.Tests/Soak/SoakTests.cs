using System.Diagnostics;
using System.Globalization;
using System.Runtime.Versioning;
using FedActors.EndToEnd.Tests.Resilience;

namespace FedActors.EndToEnd.Tests.Soak;

/// <summary>
/// A hub of three nodes on PostgreSQL and five hospitals run mixed jobs, while processes are killed and cables are
/// pulled. Two hospitals are cluster members. In the last quarter, the leader is lost for good.
/// Run it with <c>dotnet cake --target=Soak</c>. It writes its figures to <c>artifacts/soak.md</c>.
/// </summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Explicit]
[Category("Measurement")]
[Category(Needs.Programs)]
[Category(Needs.Root)]
public sealed class SoakTests
{
    private const int Researchers = 3;

    [Test]
    public async Task Nothing_acknowledged_is_lost_and_exact_results_stay_the_same()
    {
        var duration = TimeSpan.FromMinutes(ReadNumber("FEDACTORS_SOAK_MINUTES") ?? 30);
        var seed = ReadNumber("FEDACTORS_SOAK_SEED") ?? Random.Shared.Next();
        await TestContext.Progress.WriteLineAsync($"The seed of the faults is {seed}.");
        using var server = Postgres.Start();
        using var network = new MachineNetwork(3);
        await using var federation = new ProcessFederation(server, hubNodes: 3, network, SoakJobs.Hospitals)
        {
            Members = SoakJobs.Hospitals[^2..],
        };
        var jobs = new SoakJobs(federation);
        var faults = new SoakFaults(federation, network, server, seed, duration);
        var usage = new SoakUsage(federation, server);
        jobs.WriteFiles();
        await federation.StartNodesAsync();
        await jobs.RunUndisturbedAsync();

        var clock = Stopwatch.StartNew();
        using var end = new CancellationTokenSource(duration);
        var work = Task.WhenAll(Enumerable.Range(0, Researchers).Select(_ => Task.Run(() => jobs.RunAsync(end.Token))));
        using var seconds = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (!work.IsCompleted || !faults.IsCalm || !faults.HasDestroyed)
        {
            faults.Tick(clock.Elapsed, mayStrike: !end.IsCancellationRequested);
            usage.Sample(clock.Elapsed);
            await seconds.WaitForNextTickAsync();
        }

        string[] losses = [.. work.IsCompletedSuccessfully ? jobs.ListLosses() : [$"{work.Exception}"]];
        string[] report =
        [
            $"# Soak test of {duration.TotalMinutes} minutes, seed {seed}", "", "| figure | value |", "|---|---|",
            .. jobs.Describe().Concat(faults.Describe()).Concat(usage.Describe()).Select(row => $"| {row} |"),
            $"| lost or changed | {losses.Length} |",
        ];
        var artifacts = Directory.CreateDirectory(Path.Combine(Checkout.Root, "artifacts")).FullName;
        await File.WriteAllLinesAsync(Path.Combine(artifacts, "soak.md"), report);
        foreach (var node in federation.Office.Local.Nodes.Values)
            File.Copy(node.LogFile, Path.Combine(artifacts, $"soak-{node.Name}.log"), overwrite: true);
        await TestContext.Progress.WriteLineAsync(string.Join('\n', report));
        Assert.That(string.Join('\n', losses.Concat(usage.ListLeaks())), Is.Empty, $"seed {seed}");
    }

    private static int? ReadNumber(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : null;
}
