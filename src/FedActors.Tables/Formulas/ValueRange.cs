namespace FedActors.Tables.Formulas;

/// <summary>The values that an expression can have, as far as the dictionary tells. An end can be infinite.</summary>
public readonly record struct ValueRange(double Low, double High)
{
    public static ValueRange Any { get; } = new(double.NegativeInfinity, double.PositiveInfinity);

    public static ValueRange YesOrNo { get; } = new(0, 1);

    public bool IsBounded => double.IsFinite(Low) && double.IsFinite(High);

    public double Width => High - Low;

    /// <summary>The range of a function. Between -1, 0 and 1, it must be monotone in each argument.</summary>
    public static ValueRange Follow(Func<double[], double> function, params ValueRange[] arguments)
    {
        IEnumerable<double[]> corners = [[]];
        foreach (var argument in arguments)
            corners = corners.SelectMany(_ => argument.ListCorners(), double[] (before, next) => [.. before, next]);

        // The last bits of a logarithm depend on the platform, but all nodes must find the same range.
        var values = corners.Select(corner => (double)(float)function(corner)).Where(value => !double.IsNaN(value));
        return values.ToList() is [_, ..] found ? new(found.Min(), found.Max()) : new(double.NaN, double.NaN);
    }

    public bool IsWithin(ValueRange other) => Low >= other.Low && High <= other.High;

    // 1 / x has a pole on each side of 0.
    private List<double> ListCorners()
    {
        List<double> corners = [Low, High];
        if (Low < 0 && High >= 0)
            corners.AddRange(-0.0, -double.Epsilon);
        foreach (var turn in (double[])[-1, 0, 1])
        {
            if (Low < turn && turn < High)
                corners.Add(turn);
        }
        return corners;
    }
}
