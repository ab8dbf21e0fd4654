//  The delta method, by forward differentiation
//      A number carries its derivative by each independent source of error. So a curve, an area and a test are written
//      as their plain formulas. The sampling variance of a count is the count, which gives Greenwood's formula.

using System.Numerics.Tensors;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.Survival;

/// <summary>A value with its derivatives by the consecutive <see cref="ErrorSources"/> from
/// <paramref name="First"/> on.</summary>
internal sealed record NoisyNumber(double Value, int First, double[] Slopes)
{
    public int End => First + Slopes.Length;

    public static implicit operator NoisyNumber(double value) => new(value, First: 0, []);

    public static NoisyNumber operator +(NoisyNumber a, NoisyNumber b) => Chain(a.Value + b.Value, a, 1, b, 1);

    public static NoisyNumber operator -(NoisyNumber a, NoisyNumber b) => Chain(a.Value - b.Value, a, 1, b, -1);

    public static NoisyNumber operator *(NoisyNumber a, NoisyNumber b) =>
        Chain(a.Value * b.Value, a, b.Value, b, a.Value);

    public static NoisyNumber operator /(NoisyNumber a, NoisyNumber b) =>
        Chain(a.Value / b.Value, a, 1 / b.Value, b, -a.Value / (b.Value * b.Value));

    public static NoisyNumber Sum(IEnumerable<NoisyNumber> numbers) =>
        numbers.Aggregate((NoisyNumber)0, (sum, next) => sum + next);

    public NoisyNumber Log() => Chain(Math.Log(Value), this, 1 / Value, 0, 0);

    private static NoisyNumber Chain(double value, NoisyNumber a, double byA, NoisyNumber b, double byB)
    {
        var first = Math.Min(a.Slopes.Length > 0 ? a.First : b.First, b.Slopes.Length > 0 ? b.First : a.First);
        var slopes = new double[Math.Max(a.End, b.End) - first];
        Add(a, byA);
        Add(b, byB);
        return new NoisyNumber(value, first, slopes);

        void Add(NoisyNumber part, double factor)
        {
            var own = slopes.AsSpan(Math.Max(0, part.First - first), part.Slopes.Length);
            TensorPrimitives.MultiplyAdd(part.Slopes, factor, own, own);
        }
    }
}

/// <summary>Independent errors, each with a variance from sampling and one from noise.</summary>
internal sealed class ErrorSources
{
    // A number stands out if it is this many times as large as its noise.
    private const double MinSignalToNoise = 3;

    private readonly List<double> _sampling = [];
    private readonly List<double> _noise = [];

    public NoisyNumber Add(double value, double samplingVariance, double noiseVariance)
    {
        _sampling.Add(samplingVariance);
        _noise.Add(noiseVariance);
        return new NoisyNumber(value, _noise.Count - 1, [1]);
    }

    /// <summary>A quantity that the sums do not measure, with its likely value and standard deviation.</summary>
    public NoisyNumber Assume(double value, double deviation) => Add(value, 0, deviation * deviation);

    public NoisyEstimate Read(NoisyNumber number) =>
        new(number.Value, ReadSampling(number, number), ReadNoise(number, number));

    public double ReadSampling(NoisyNumber a, NoisyNumber b) => ComputeCovariance(a, b, _sampling);

    public double ReadNoise(NoisyNumber a, NoisyNumber b) => ComputeCovariance(a, b, _noise);

    /// <summary>Whether a number is clearly above 0.</summary>
    public bool StandsOut(NoisyNumber number) => number.Value > MinSignalToNoise * Math.Sqrt(ReadNoise(number, number));

    private static double ComputeCovariance(NoisyNumber a, NoisyNumber b, List<double> variances)
    {
        var sum = 0.0;
        for (var source = Math.Max(a.First, b.First); source < Math.Min(a.End, b.End); source++)
            sum += a.Slopes[source - a.First] * b.Slopes[source - b.First] * variances[source];
        return sum;
    }
}
