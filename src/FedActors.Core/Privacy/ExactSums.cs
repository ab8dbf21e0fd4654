//  Exact sums in single precision
//      Adds without rounding errors that depend on the order. An accumulator starts at 1.5 2^k and always stays in
//      [2^k, 2^(k+1)], so it holds whole units of 2^(k-23). A fused multiply-add rounds its product to such a unit and
//      adds it. So the result is exactly the sum of the rounded contributions, in any order.
//  Source:   the constant: Dekker. Sums that do not depend on the order: Demmel, Nguyen, "Parallel reproducible
//            summation", IEEE Trans. Computers 2015.
//  Size:     only the sum itself.
//  Error:    half a unit for each coordinate and row, at most clip 2^-15. The clip is lowered by the amount that this
//            can add to a norm.
//  Proof:    ExactSums.md

namespace FedActors.Core.Privacy;

/// <summary>Adds clipped gradients in single precision. One gradient never changes the sum by more than the clip.
/// </summary>
public readonly struct ExactSums
{
    /// <summary>Rows in one sum. The results for more rows are added in double precision.</summary>
    public const int MostRows = 128;

    /// <summary>Largest squared length of a layer's input, for patients with several rows.</summary>
    public const double WidestInput = (double)(1L << 50) * (1L << 50);

    /// <summary>Largest number of coordinates. With more, rounding would use a quarter of the clip or more.</summary>
    public const int MostDimension = 1 << 26;

    // A smaller factor would be rounded too coarsely. A contribution that is so far above the clip is left out.
    private const double LeastFactor = 1e-30;

    private const double Most = 1L << 60;

    private readonly int _dimension;
    private readonly double _clip;
    private readonly double _rounding;

    /// <param name="clip">Largest norm of a contribution, including rounding; from 2^-60 to 2^60.</param>
    /// <param name="dimension">Number of coordinates, at most <see cref="MostDimension"/>.</param>
    /// <exception cref="ArgumentOutOfRangeException">The clip or the dimension is out of range.</exception>
    public ExactSums(double clip, int dimension)
    {
        if (!(clip >= 1 / Most) || clip > Most)
            throw new ArgumentOutOfRangeException(nameof(clip), clip,
                "A clip in single precision must be from 2^-60 to 2^60.");
        ArgumentOutOfRangeException.ThrowIfGreaterThan(dimension, MostDimension);
        // 2^(k-1) is large enough for all contributions, each as long as the clip.
        var k = Math.ILogB(MostRows) + 1 + Math.ILogB(clip) + (Math.ScaleB(1, Math.ILogB(clip)) < clip ? 1 : 0);
        Unit = Math.ScaleB(1, k - 23);
        Start = (float)Math.ScaleB(1.5, k);
        (_dimension, _clip, _rounding) = (dimension, clip, Math.Sqrt(dimension) * Unit / 2);
    }

    /// <summary>The start value of an accumulator. It is subtracted at the end.</summary>
    public float Start { get; }

    /// <summary>All contributions are rounded to whole multiples of this unit.</summary>
    public double Unit { get; }

    /// <summary>The largest sum of the norms of all rows in one sum, after clipping.</summary>
    public double Room => MostRows * (_clip - _rounding) * (1 - 1.0 / (1 << 21));

    /// <summary>Largest number of rows in one contribution. This many rows lower the clip by at most a sixteenth. One
    /// row is always allowed.</summary>
    public int LongestUnit => (int)Math.Clamp(_clip / 16 / _rounding, 1, MostRows);

    /// <summary>
    /// The factor for <c>ScaleToOdd</c> that clips a contribution with one row. It scales the second factors of the
    /// contribution's products. It is 0 if the contribution is left out.
    /// </summary>
    /// <param name="norm">Norm of the contribution, computed in double precision.</param>
    public float Factor(double norm) => Factor(norm, 1);

    /// <summary>The same factor for a contribution with several rows.</summary>
    /// <param name="square">Its squared norm, from the products of all pairs of rows in double precision.</param>
    /// <param name="reach">The sum of the norms of its rows.</param>
    /// <param name="rows">At most <see cref="LongestUnit"/>.</param>
    public float Factor(double square, double reach, int rows) =>
        // If the rows almost cancel, the rounded parts are larger than the result.
        Factor(Math.Sqrt(square + reach * reach / (1 << 27)) + reach / (1 << 21), rows);

    private float Factor(double norm, int rows)
    {
        var factor = NormClipping.Factor(norm, (_clip - rows * _rounding) * (1 - 1.0 / (1 << 20)), _dimension);
        return factor < LeastFactor ? 0 : (float)factor;
    }
}
