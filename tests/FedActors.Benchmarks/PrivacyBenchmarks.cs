using BenchmarkDotNet.Attributes;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Protocol.Numerics;

namespace FedActors.Benchmarks;

/// <summary>The accountants and the noise: <c>--filter *PrivacyBenchmarks*</c>.</summary>
public class PrivacyBenchmarks
{
    private const int Draws = 1_000_000;

    private readonly long[] _noise = new long[Draws];
    private readonly DiscreteGaussian _sampler = new(new Rational(1_000_000, 1));
    private readonly CounterSource _source = new(SecureRandomSource.Instance);
    private double _multiplier = 1;

    // The accountants remember results: each call gets parameters of its own.
    private DpEvent Steps => new DpEvent.SampledGaussian(0.01, _multiplier += 1e-6, 1000);

    [Benchmark]
    public PrivacySpent Renyi() => RdpAccountant.Standard.Compose(Steps).Spent(1e-6);

    [Benchmark]
    public PrivacySpent PrivacyLossDistributions() => PldAccountant.Empty.Compose(Steps).Spent(1e-6);

    [Benchmark(OperationsPerInvoke = Draws)]
    public void DiscreteGaussians() => _sampler.Fill(_source, _noise);
}
