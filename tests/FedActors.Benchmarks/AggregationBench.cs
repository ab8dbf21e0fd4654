using FedActors.Core.Aggregation;
using FedActors.Core.Numerics;

namespace FedActors.Benchmarks;

/// <summary>The cost of the hub's arithmetic on single updates, on one thread.</summary>
/// <param name="Vectors">The number of updates.</param>
/// <param name="Parameters">The number of coordinates of each update.</param>
/// <param name="CpuMs">CPU time, median of the repetitions.</param>
/// <param name="GigabytesPerSecond">The size of all updates divided by the CPU time, in GB of 1,000,000,000
/// bytes.</param>
public sealed record AggregationBenchResult(
    int Vectors, int Parameters, string Rule, double CpuMs, double GigabytesPerSecond);

/// <summary>Measures means and robust rules on made-up updates in memory.</summary>
public static class AggregationBench
{
    private const double Trim = 0.1;

    /// <summary>The rules that can be measured.</summary>
    public static IReadOnlyCollection<string> Rules { get; } = ["mean", "median", "trimmed-mean", "krum"];

    public static AggregationBenchResult Run(int vectors, int parameters, string rule)
    {
        var updates = MadeUp(vectors, parameters);
        var result = new double[parameters];
        var weights = Enumerable.Repeat(1.0 / vectors, vectors).ToArray();
        IRobustRule? robust = rule switch
        {
            "median" => new TrimmedMean(null),
            "trimmed-mean" => new TrimmedMean((int)(Trim * vectors)),
            "krum" => new Krum(faulty: 0, selected: 1),
            _ => null,
        };
        var milliseconds = ThreadCpuClock.Medians(() =>
        {
            if (robust is null)
                WeightedMean.Of(updates, weights, result);
            else
                robust.Aggregate(updates, result);
        })[0];
        var bytes = (double)vectors * parameters * sizeof(float);
        return new AggregationBenchResult(
            vectors, parameters, rule, Math.Round(milliseconds, 3), Math.Round(bytes / milliseconds / 1e6, 2));
    }

    private static SingleUpdates MadeUp(int vectors, int parameters)
    {
        var random = new SplitMix64(1);
        // Drawing normal numbers is slow. All vectors share the same numbers, each from another offset.
        var normals = new float[parameters + 65_536];
        for (var i = 0; i < normals.Length; i++)
            normals[i] = (float)random.NextNormal();
        return new SingleUpdates([.. Enumerable.Range(0, vectors).Select(_ => (ReadOnlyMemory<float>)
            normals.AsSpan((int)(random.NextUInt64() % 65_536), parameters).ToArray())]);
    }
}
