namespace FedActors.Core.Privacy;

/// <summary>
/// A complex factor 1 + x and a bound on the error of x. The type stores x, so that a factor close to 1 stays accurate
/// after many multiplications.
/// </summary>
internal readonly record struct BoundedFactor(double Real, double Imaginary, double Error)
{
    /// <summary>
    /// Bounds the rounding error of one product, relative to its largest term: 8 units in the last place.
    /// </summary>
    private const double Rounding = 8 * 1.1102230246251565e-16;

    public static BoundedFactor One => default;

    /// <summary>|1 + x|.</summary>
    public double Size => Math.Sqrt((1 + Real) * (1 + Real) + Imaginary * Imaginary);

    /// <summary>(1 + x)(1 + y) = 1 + x + y + x y.</summary>
    public BoundedFactor Times(BoundedFactor other)
    {
        var terms = Math.Abs(Real) + Math.Abs(Imaginary) + Math.Abs(other.Real) + Math.Abs(other.Imaginary);
        return new(
            Real + other.Real + (Real * other.Real - Imaginary * other.Imaginary),
            Imaginary + other.Imaginary + (Real * other.Imaginary + Imaginary * other.Real),
            Size * other.Error + other.Size * Error + Error * other.Error + Rounding * terms * (1 + terms));
    }

    /// <summary>Raises the factor to a power by repeated squaring.</summary>
    public BoundedFactor Power(long exponent)
    {
        var power = One;
        var square = this;
        for (; exponent > 0; exponent >>= 1, square = exponent > 0 ? square.Times(square) : square)
            if ((exponent & 1) == 1)
                power = power.Times(square);
        return power;
    }
}
