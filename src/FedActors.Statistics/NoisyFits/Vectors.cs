using FedActors.Core.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Arithmetic on short vectors. Every platform gives the same bits.</summary>
internal static class Vectors
{
    extension(double[] vector)
    {
        public double SquaredLength => vector.Dot(vector);

        public double Dot(double[] other) => DeterministicSum.Dot(vector, other);

        public double[] Times(double factor) => Array.ConvertAll(vector, value => factor * value);

        /// <summary>This vector plus a multiple of another.</summary>
        public double[] Plus(double[] other, double factor = 1) =>
            [.. vector.Select((value, k) => value + factor * other[k])];
    }

    /// <summary>The sum of some vectors of this length, each times its factor.</summary>
    public static double[] Combine(int length, IEnumerable<double[]> vectors, IEnumerable<double> factors) =>
        vectors.Zip(factors).Aggregate(new double[length], (sum, next) => sum.Plus(next.First, next.Second));
}
