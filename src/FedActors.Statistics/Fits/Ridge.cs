namespace FedActors.Statistics.Fits;

/// <summary>The penalty w'Pw / 2. The parameters come in blocks, with one parameter for each column. Further
/// parameters have no penalty.</summary>
/// <param name="Strengths">The diagonal of P for one block. An intercept has 0.</param>
public sealed record Ridge(double[] Strengths)
{
    public static Ridge None { get; } = new([]);

    public int Blocks { get; init; } = 1;

    /// <summary>P is (identity - this number in every cell) for the blocks, times the strengths.</summary>
    public double Coupling { get; init; }

    private int Length => Blocks * Strengths.Length;

    /// <summary>One element of P.</summary>
    public double Read(int first, int second)
    {
        if (Math.Max(first, second) >= Length || (first - second) % Strengths.Length != 0)
            return 0;
        var identity = first == second ? 1 : 0;
        return Strengths[first % Strengths.Length] * (identity - Coupling);
    }

    /// <summary>P times a vector. For the parameters, this is the gradient of the penalty.</summary>
    public double[] Multiply(double[] vector)
    {
        var totals = new double[Strengths.Length];
        for (var i = 0; i < Length; i++)
            totals[i % totals.Length] += vector[i];
        var product = new double[vector.Length];
        for (var i = 0; i < Length; i++)
            product[i] = Strengths[i % totals.Length] * (vector[i] - Coupling * totals[i % totals.Length]);
        return product;
    }
}
