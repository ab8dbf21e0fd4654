using System.Runtime.CompilerServices;

namespace FedActors.Core.Numerics;

/// <summary>Passes over a column in which NaN stands for a missing value. A job makes several for each column.
/// </summary>
public static class KnownValues
{
    /// <summary>The finite values. If all are finite, this is the same array.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static double[] Of(double[] values)
    {
        var count = 0;
        foreach (var value in values)
            count += double.IsFinite(value) ? 1 : 0;
        return count == values.Length ? values : Array.FindAll(values, double.IsFinite);
    }

    /// <summary>The sum of the values' distances from a centre, and that of their squares. Both are added in the order
    /// of the values.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static (double Sum, double Squares) AddPowers(double[] known, double centre = 0)
    {
        double sum = 0, squares = 0;
        foreach (var value in known)
        {
            sum += value - centre;
            squares += (value - centre) * (value - centre);
        }
        return (sum, squares);
    }
}
