using System.Diagnostics;

namespace FedActors.Simulation.Tests.Neighbours;

/// <summary>
/// The fuzz test of ClippedSum.md. A seed gives a hostile job, and two tables that differ in one patient.
/// SeededFaults.md lists the faults that it must find.
/// </summary>
[Category("Slow")]
public sealed class NeighbourFuzzTests
{
    // A job with a program starts several processes.
    private const int SeedsOfProgram = 4;
    private const int SeedsPerProgram = 100;

    [Test]
    public async Task One_patient_changes_only_her_own_clipped_vector()
    {
        var fuzzer = new NeighbourFuzzer();
        foreach (var seed in ListSeeds(NeighbourFuzzer.SeedsForAll))
            await fuzzer.RunAsync(seed);

        var coverage = fuzzer.Coverage;
        await TestContext.Out.WriteLineAsync($"{coverage}");
        Assert.That(coverage.ListMissing(), Is.Empty, "No job has brought these to a sum. Let HostileJob draw them.");
        Assert.That(coverage.Finished, Is.GreaterThan(0.75 * coverage.Jobs), $"{coverage}");
        Assert.That(coverage.Moved, Is.GreaterThan(0.5 * coverage.Jobs), $"{coverage}");
    }

    [Test]
    [Category(Needs.Programs)]
    public async Task One_patient_changes_only_her_own_gradient_of_a_script()
    {
        using var program = new HonestProgram();
        var fuzzer = new NeighbourFuzzer(program);
        foreach (var seed in ListSeeds(SeedsOfProgram))
            await fuzzer.RunAsync(seed);

        Assert.That(fuzzer.Coverage.Finished, Is.EqualTo(SeedsOfProgram), $"{fuzzer.Coverage}");
        Assert.That(fuzzer.Coverage.Moved, Is.Positive, $"{fuzzer.Coverage}");
    }

    [Test]
    [Explicit("dotnet cake --target=Neighbours")]
    [Category("Measurement")]
    [Category(Needs.Programs)]
    public async Task New_seeds_find_no_patient_who_changes_more()
    {
        var minutes = double.Parse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_MINUTES") ?? "1");
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_SEED"), out var given);
        var first = isGiven ? given : Random.Shared.Next(int.MaxValue / 2);
        var next = first;
        using var program = new HonestProgram();
        var builtIn = new NeighbourFuzzer();
        var scripts = new NeighbourFuzzer(program);
        for (var watch = Stopwatch.StartNew(); watch.Elapsed.TotalMinutes < minutes; next++)
        {
            await builtIn.RunAsync(next);
            if (next % SeedsPerProgram == 0 || isGiven && next == given)
                await scripts.RunAsync(next);
        }
        await TestContext.Out.WriteLineAsync($"{next - first} seeds from {first} on found nothing.");
        await TestContext.Out.WriteLineAsync($"{builtIn.Coverage} With a script: {scripts.Coverage}");
    }

    // A planted fault can name the seed that has found it. That only changes the order.
    private static IEnumerable<int> ListSeeds(int count)
    {
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FAULTS_SEED"), out var first);
        return Enumerable.Range(isGiven ? first : 0, count).Select(seed => seed % count);
    }
}
