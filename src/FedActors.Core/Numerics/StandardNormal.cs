using MathNet.Numerics;

namespace FedActors.Core.Numerics;

/// <summary>The standard normal distribution, accurate far into the tails.</summary>
public static class StandardNormal
{
    /// <summary>1/sqrt(2 pi).</summary>
    public const double DensityAtZero = 0.39894228040143267794;

    /// <summary>Density at <paramref name="x"/>.</summary>
    public static double Density(double x) => DensityAtZero * Math.Exp(-x * x / 2);

    /// <summary>P[X &gt; <paramref name="x"/>].</summary>
    public static double UpperTail(double x) =>
        x > 5 ? Density(x) * (1 / (x + Continued(x))) : SpecialFunctions.Erfc(x / Constants.Sqrt2) / 2;

    /// <summary>
    /// 1/(x+2/(x+3/(x+...))), the part that Laplace's continued fraction adds to x (Abramowitz and Stegun 26.2.14). For
    /// x above 5, 80 levels give double precision.
    /// </summary>
    private static double Continued(double x)
    {
        var fraction = x;
        for (var level = 80; level >= 2; level--)
            fraction = x + level / fraction;
        return 1 / fraction;
    }
}
