using BenchmarkDotNet.Attributes;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Numerics;

namespace FedActors.Benchmarks;

/// <summary>One hospital's last step and the hub's first: <c>--filter *AggregationBenchmarks*</c>.</summary>
public class AggregationBenchmarks
{
    private const int Parameters = 100_000;

    private readonly double[] _update = new double[Parameters];
    private readonly FixedPointCode _code = new(32, 100, weightCap: 64, range: 8, Parameters);
    private byte[] _residues = [];
    private ModularSum _sum = null!;

    [GlobalSetup]
    public void MakeUpdate()
    {
        var random = new SplitMix64(1);
        for (var i = 0; i < Parameters; i++)
            _update[i] = random.NextNormal();
        (_residues, _sum) = (new byte[_code.Bytes], new ModularSum(32, _code.Bytes));
    }

    [Benchmark]
    public void RoundAndAdd()
    {
        _code.Encode(_update, weight: 50, _residues);
        _sum.Add(_residues);
    }
}
