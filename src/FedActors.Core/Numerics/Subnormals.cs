using System.Numerics;
using System.Runtime.InteropServices;

namespace FedActors.Core.Numerics;

/// <summary>
/// Flushes tiny numbers to zero to close a timing channel. Many processors multiply subnormal numbers a hundred times
/// more slowly than others, which a job could exploit to make one patient slow, and .NET has no flush-to-zero mode.
/// </summary>
public static class Subnormals
{
    // A product of four such numbers is still normal.
    private const double Smallest = 1e-70;

    /// <summary>0 for a number below 1e-70 in magnitude, and otherwise the number.</summary>
    public static double Flush(double value) => Math.Abs(value) < Smallest ? 0 : value;

    /// <summary>Replaces each number below 1e-70 in magnitude with 0.</summary>
    public static void Flush(Span<double> values)
    {
        var vectors = MemoryMarshal.Cast<double, Vector<double>>(values);
        foreach (ref var vector in vectors)
            vector = Vector.AndNot(vector, Vector.LessThan<double>(Vector.Abs(vector), new Vector<double>(Smallest)));
        foreach (ref var value in values[(vectors.Length * Vector<double>.Count)..])
            value = Flush(value);
    }
}
