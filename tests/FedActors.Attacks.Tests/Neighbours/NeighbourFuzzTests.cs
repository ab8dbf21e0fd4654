using System.Diagnostics;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>
/// The fuzz test of ClippedSum.md. A seed gives a hostile job, and two tables that differ in one patient.
/// SeededFaults.md lists the faults that it must find.
/// </summary>
[Category("Slow")]
public sealed class NeighbourFuzzTests : IDisposable
{
    private const int SeedsOfNetworks = 60;
    private const int SeedsPerNetwork = 4;

    private readonly string _networks = Directory.CreateTempSubdirectory("fedactors-").FullName;

    public void Dispose() => Directory.Delete(_networks, recursive: true);

    [Test]
    public async Task One_patient_changes_only_her_own_clipped_vector()
    {
        var fuzzer = new NeighbourFuzzer();
        foreach (var seed in ListSeeds(NeighbourFuzzer.SeedsForAll))
            await fuzzer.RunAsync(seed);
        // A new setting changes what each seed draws, so a rare step can need further seeds.
        var further = Enumerable.Range(NeighbourFuzzer.SeedsForAll, 2 * NeighbourFuzzer.SeedsForAll);
        foreach (var seed in further.TakeWhile(_ => fuzzer.Coverage.ListMissing().Any()))
            await fuzzer.RunAsync(seed);

        var coverage = fuzzer.Coverage;
        await TestContext.Out.WriteLineAsync($"{coverage}");
        Assert.That(coverage.ListMissing(), Is.Empty, "No job has brought these to a sum. Let HostileJob draw them.");
        Assert.That(coverage.Finished, Is.GreaterThan(0.75 * coverage.Jobs), $"{coverage}");
        Assert.That(coverage.Moved, Is.GreaterThan(0.5 * coverage.Jobs), $"{coverage}");
    }

    [Test]
    public async Task One_patient_changes_only_her_own_gradient_of_a_network()
    {
        var fuzzer = new NeighbourFuzzer(_networks);
        foreach (var seed in ListSeeds(SeedsOfNetworks))
            await fuzzer.RunAsync(seed);

        Assert.That(fuzzer.Coverage.Finished, Is.GreaterThan(0.75 * SeedsOfNetworks), $"{fuzzer.Coverage}");
        Assert.That(fuzzer.Coverage.Moved, Is.GreaterThan(0.5 * SeedsOfNetworks), $"{fuzzer.Coverage}");
        Assert.That(fuzzer.Coverage.EvaluatedMasks, Is.Positive);
    }

    [Test]
    public async Task Hostile_frozen_layers_let_no_patient_change_more_than_their_own_vector_in_a_linear_probe()
    {
        var fuzzer = new NeighbourFuzzer(_networks, areProbes: true);
        foreach (var seed in ListSeeds(SeedsOfNetworks))
            await fuzzer.RunAsync(seed);

        Assert.That(fuzzer.Coverage.Finished, Is.GreaterThan(0.75 * SeedsOfNetworks), $"{fuzzer.Coverage}");
        Assert.That(fuzzer.Coverage.Moved, Is.GreaterThan(0.5 * SeedsOfNetworks), $"{fuzzer.Coverage}");
    }

    [Test]
    [Explicit("dotnet cake --target=Neighbours")]
    [Category("Measurement")]
    public async Task New_seeds_find_no_patient_who_changes_more()
    {
        var minutes = double.Parse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_MINUTES") ?? "1");
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_SEED"), out var given);
        var first = isGiven ? given : Random.Shared.Next(int.MaxValue / 2);
        var next = first;
        var builtIn = new NeighbourFuzzer();
        var networks = new NeighbourFuzzer(_networks);
        var probes = new NeighbourFuzzer(_networks, areProbes: true);
        for (var watch = Stopwatch.StartNew(); watch.Elapsed.TotalMinutes < minutes; next++)
        {
            await builtIn.RunAsync(next);
            if (next % SeedsPerNetwork != 0 && !(isGiven && next == given))
                continue;
            await networks.RunAsync(next);
            await probes.RunAsync(next);
        }
        await TestContext.Out.WriteLineAsync($"{next - first} seeds from {first} on found nothing.");
        await TestContext.Out.WriteLineAsync($"{builtIn.Coverage} With a network: {networks.Coverage}");
        await TestContext.Out.WriteLineAsync($"With a linear probe: {probes.Coverage}");
    }

    // A planted fault can name the seed that has found it. That only changes the order.
    private static IEnumerable<int> ListSeeds(int count)
    {
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FAULTS_SEED"), out var first);
        return Enumerable.Range(isGiven ? first : 0, count).Select(seed => seed % count);
    }
}
