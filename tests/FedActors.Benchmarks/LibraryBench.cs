using FedActors.Protocol.Randomness;

namespace FedActors.Benchmarks;

/// <summary>The processor time of two calls on one federation. The first also reads the rows and compiles code.
/// </summary>
public sealed record LibraryCost(int Rows, double FirstCpuSeconds, double SecondCpuSeconds);

/// <summary>Two logistic regressions through the library, each with its comparison of pooled and single hospitals.
/// </summary>
internal static class LibraryBench
{
    public static async Task<LibraryCost> RunAsync(int rows, long seed, CancellationToken cancellationToken)
    {
        var random = new SplitMix64((ulong)seed);
        var patients = Enumerable.Range(0, rows).Select(row =>
        {
            double[] x = [.. Enumerable.Range(0, 20).Select(_ => random.NextNormal())];
            return new Patient($"site-{row % 5}", x, Died: random.NextUniform() < 1 / (1 + Math.Exp(-x[0])));
        }).ToList();

        var began = CpuClock.Milliseconds;
        var federation = SimulatedFederation.FromRows(patients);
        await TrainAsync("x_1");
        var between = CpuClock.Milliseconds;
        await TrainAsync("x_2");
        return new LibraryCost(rows, (between - began) / 1000, (CpuClock.Milliseconds - between) / 1000);

        Task TrainAsync(string input) => federation.RunAsync(
            new TrainingJob("died") { Inputs = ["x_0", input] }, cancellationToken: cancellationToken);
    }

    private sealed record Patient(string Hospital, double[] X, bool Died);
}
