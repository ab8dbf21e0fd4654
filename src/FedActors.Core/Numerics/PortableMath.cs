namespace FedActors.Core.Numerics;

/// <summary>
/// Mathematical functions built only from basic arithmetic, so that they are bit-identical on every platform and all
/// hospitals reach the same state.
/// </summary>
public static class PortableMath
{
    private const double LogOfTwo = 0.6931471805599453;

    /// <summary>A whole power. The powers of ten up to 10^22 are exact.</summary>
    public static double Raise(double x, int exponent)
    {
        var power = 1.0;
        for (var k = 0; k < Math.Abs(exponent); k++)
            power *= x;
        return exponent < 0 ? 1 / power : power;
    }

    /// <summary>The exponential, with a relative error of about 1e-16 times (1 + the size of x).</summary>
    /// <param name="x">From -700 to 700.</param>
    public static double Exp(double x)
    {
        // The rest is at most 0.35, so Taylor's series converges fast.
        var exponent = Math.Round(x / LogOfTwo);
        var rest = x - exponent * LogOfTwo;
        var series = 1.0;
        for (var k = 16; k > 0; k--)
            series = 1 + series * rest / k;
        return Math.ScaleB(series, (int)exponent);
    }

    /// <summary>The cosine of pi times x, with an absolute error of about 1e-15.</summary>
    /// <param name="x">From -1 to 1.</param>
    public static double CosPi(double x)
    {
        var square = Math.PI * x * (Math.PI * x);
        var series = 1.0;
        for (var k = 30; k > 0; k -= 2)
            series = 1 - series * square / (k * (k - 1));
        return series;
    }

    /// <summary>The natural logarithm, with an absolute error of about 1e-16 times (1 + its size).</summary>
    /// <returns>Not finite unless x is finite and above 0.</returns>
    public static double Log(double x)
    {
        if (x is not (> 0 and < double.PositiveInfinity))
            return Math.Log(x);

        // ln m = 2 artanh((m - 1) / (m + 1)). For m from 1 to 2, each term is a ninth of the one before, or less.
        var exponent = Math.ILogB(x);
        var mantissa = Math.ScaleB(x, -exponent);
        var z = (mantissa - 1) / (mantissa + 1);
        var series = 0.0;
        for (var k = 37; k > 0; k -= 2)
            series = series * z * z + 1.0 / k;
        return exponent * LogOfTwo + 2 * z * series;
    }
}
