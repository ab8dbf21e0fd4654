//  Natural cubic splines, in the basis of R's splines::ns
//      Cubic B-splines without the first. Two Householder reflections rotate them, so that all but two have no
//      curvature at either end. Those two are left out. Beyond the ends, each function is a straight line.
//  Source:   de Boor, "A Practical Guide to Splines", 1978, ch. 9 and 10; Hastie, in "Statistical Models in S", 1992,
//            ch. 7. The signs of the reflections are those of LINPACK, so coefficients equal R's.

namespace FedActors.Tables.Formulas;

public sealed class NaturalSpline
{
    public const int MaxKnots = 20;

    private const int Order = 4;

    private readonly double[] _knots;
    private readonly List<double[]> _reflections = [];
    private readonly List<double[]> _endSlopes = [];

    /// <param name="inner">Ascending, and between the ends.</param>
    public NaturalSpline(double low, double[] inner, double high)
    {
        InnerKnots = inner;
        _knots = [.. Enumerable.Repeat(low, Order), .. inner, .. Enumerable.Repeat(high, Order)];
        foreach (var end in (double[])[low, high])
        {
            _endSlopes.Add(EvaluateBSplines(end, derivative: 1));
            var curvatures = Reflect(EvaluateBSplines(end, derivative: 2));
            _reflections.Add(FindReflection(curvatures, first: _reflections.Count));
        }
    }

    public double[] InnerKnots { get; }

    /// <summary>The inner knots and both ends, ascending.</summary>
    public double[] AllKnots => [_knots[0], .. InnerKnots, _knots[^1]];

    /// <summary>The number of basis functions.</summary>
    public int Columns => InnerKnots.Length + 1;

    /// <summary>The value of each basis function; all NaN for NaN.</summary>
    public double[] Evaluate(double x)
    {
        var inside = Math.Clamp(x, _knots[0], _knots[^1]);
        var values = EvaluateBSplines(inside, derivative: 0);
        // The work is the same within and beyond the ends.
        var slopes = _endSlopes[x < inside ? 0 : 1];
        for (var i = 0; i < values.Length; i++)
            values[i] += slopes[i] * (x - inside);
        return Reflect(values)[_reflections.Count..];
    }

    // The reflection that clears all elements after the first.
    private static double[] FindReflection(double[] column, int first)
    {
        var length = Math.Sqrt(column[first..].Sum(value => value * value));
        if (column[first] < 0)
            length = -length;
        double[] vector = [.. column.Select((value, i) => i < first ? 0 : value / length)];
        vector[first] += 1;
        return vector;
    }

    private double[] Reflect(double[] values)
    {
        foreach (var (first, vector) in _reflections.Index())
        {
            var factor = vector.Zip(values, (a, b) => a * b).Sum() / vector[first];
            for (var i = 0; i < values.Length; i++)
                values[i] -= factor * vector[i];
        }
        return values;
    }

    // The recurrence of Cox and de Boor. Its last steps differentiate instead.
    private double[] EvaluateBSplines(double x, int derivative)
    {
        var values = new double[_knots.Length];
        values[Order - 1 + InnerKnots.Count(knot => knot <= x)] = 1;
        for (var degree = 1; degree < Order; degree++)
        {
            var isSlope = degree >= Order - derivative;
            for (var i = 0; i + degree + 1 < _knots.Length; i++)
            {
                var left = Divide(values[i], _knots[i + degree] - _knots[i]);
                var right = Divide(values[i + 1], _knots[i + degree + 1] - _knots[i + 1]);
                values[i] = isSlope
                    ? degree * (left - right)
                    : (x - _knots[i]) * left + (_knots[i + degree + 1] - x) * right;
            }
        }
        return values[1..^Order];

        static double Divide(double value, double width) => width > 0 ? value / width : 0;
    }
}
