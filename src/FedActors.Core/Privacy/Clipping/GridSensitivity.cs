namespace FedActors.Core.Privacy.Clipping;

/// <summary>
/// Computes a sum's sensitivity in grid units: how much one unit can change it after rounding to the integer grid.
/// </summary>
internal static class GridSensitivity
{
    /// <summary>
    /// The largest Euclidean norm of a vector after rounding. The vector had the norm <paramref name="l2"/>, and each
    /// coordinate was rounded at random to one of its two neighbouring integers. Source: Kairouz, Liu, Steinke, ICML
    /// 2021 (arXiv 2102.06387), Theorem 1.
    /// </summary>
    /// <param name="l2">Norm before rounding, above 0.</param>
    /// <param name="dimension">Number of coordinates, at least 1.</param>
    public static double RoundedL2(double l2, int dimension) => l2 > 0 && dimension >= 1
        ? l2 + Math.Sqrt(dimension)
        : throw new ArgumentException("The norm must be above 0 and the dimension at least 1.");

    /// <summary>
    /// How much one unit can change a sum of clipped contributions that was added in double precision. Every addition
    /// rounds, and one unit can change the rounding of all later additions. With u = 2^-53, the computed sum of n
    /// contributions with a norm of at most c is within n u n c of the exact sum. (n + 2)^2 includes one more rounding
    /// for each contribution, for scaling to the grid. The error counts twice, once for each of the two neighbouring
    /// data sets. Source: Higham, "Accuracy and Stability of Numerical Algorithms", 2002, (4.4). The attack that this
    /// prevents: Casacuberta, Shoemate, Vadhan, Wagaman, "Widespread underestimation of sensitivity", CCS 2022.
    /// </summary>
    /// <param name="clip">Largest norm of one contribution, above 0.</param>
    /// <param name="maxUnits">Largest number of units in a sum: a public number from 1 to 2^25.</param>
    public static double Summed(double clip, int maxUnits)
    {
        if (!(clip > 0) || maxUnits is < 1 or > 1 << 25)
            throw new ArgumentException("The clip must be above 0 and the number of units from 1 to 2^25.");
        var roundings = maxUnits + 2.0;
        return clip * (1 + roundings * roundings * 2.2204460492503131e-16);
    }

    /// <summary>The largest sum of absolute coordinates of an integer vector. It is at most sqrt(d) times the norm, and
    /// at most the squared norm.</summary>
    public static double L1(double roundedL2, int dimension) => roundedL2 * Math.Min(Math.Sqrt(dimension), roundedL2);
}
