//  Source:   Marsaglia, Bray, SIAM Rev. 1964;6:260 (normal); Marsaglia, Tsang, ACM TOMS 2000;26:363 (gamma).
//  Repeats:  only the basic operations and square roots. MathNet and Math.Log differ between platforms.

using FedActors.Core.Numerics;
using FedActors.Protocol.Randomness;

namespace FedActors.Statistics.Imputation;

/// <summary>The random numbers for the parameters of the imputation models. Every node draws the same bits.</summary>
internal sealed class SharedRandomDraws(int seed)
{
    private readonly SplitMix64 _source = new((ulong)seed);

    /// <summary>Independent standard normal numbers.</summary>
    public double[] DrawNormals(int count) => [.. Enumerable.Range(0, count).Select(_ => DrawNormal())];

    /// <param name="degreesOfFreedom">At least 2.</param>
    public double DrawChiSquare(double degreesOfFreedom)
    {
        var shape = degreesOfFreedom / 2 - 1.0 / 3;
        while (true)
        {
            var normal = DrawNormal();
            var cube = PortableMath.Raise(1 + normal / Math.Sqrt(9 * shape), 3);
            if (cube <= 0)
                continue;
            var bound = normal * normal / 2 + shape * (1 - cube + PortableMath.Log(cube));
            if (PortableMath.Log(1 - _source.NextUniform()) < bound)
                return 2 * shape * cube;
        }
    }

    private double DrawNormal()
    {
        while (true)
        {
            var x = 2 * _source.NextUniform() - 1;
            var y = 2 * _source.NextUniform() - 1;
            if (x * x + y * y is > 0 and < 1 and var square)
                return x * Math.Sqrt(-2 * PortableMath.Log(square) / square);
        }
    }
}
