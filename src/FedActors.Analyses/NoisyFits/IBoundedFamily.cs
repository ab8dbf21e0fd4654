namespace FedActors.Analyses.NoisyFits;

/// <summary>A model whose rows have public bounds. A row has one part for each intercept.</summary>
internal interface IBoundedFamily
{
    int Intercepts { get; }

    /// <summary>The numbers in the first count.</summary>
    int Cells { get; }

    /// <summary>Whether Newton's first step is exact, however long it is.</summary>
    bool IsLinear { get; }

    /// <summary>Whether the outcome's variance has a free factor.</summary>
    bool HasDispersion { get; }

    /// <summary>The usual trace of a row's information, as a multiple of its mean.</summary>
    double TraceRoom { get; }

    /// <summary>Adds a row to the first count. The numbers that it adds have a length of at most 1.</summary>
    void Count(ModelRow row, double weight, Span<double> cells);

    /// <param name="noise">The standard deviation of each count.</param>
    Census Read(double[] cells, double noise);

    /// <summary>Sets the residual and the variance of each part.</summary>
    /// <param name="score">The linear predictor without an intercept.</param>
    /// <param name="parts">With their directions.</param>
    /// <returns>The most that any outcome could give. It must not depend on the row's own outcome.</returns>
    RowLimits Evaluate(ModelRow row, double score, ReadOnlySpan<double> intercepts, RowPart[] parts);
}

/// <summary>What a row adds for one intercept: residual times direction to the score, and variance times the
/// direction's outer product to the information.</summary>
internal sealed class RowPart(int size)
{
    public double[] Direction { get; } = new double[size];

    public double Residual { get; set; }

    public double Variance { get; set; }
}

/// <param name="Score">The length of a row's score.</param>
/// <param name="Trace">The trace of its information.</param>
internal readonly record struct RowLimits(double Score, double Trace);

/// <summary>What the first count has found.</summary>
/// <param name="Events">Null unless the outcome is an event.</param>
/// <param name="Intercepts">Those of a model without terms.</param>
/// <param name="Variances">The information of a usual patient about each intercept.</param>
/// <param name="Residual">The longest residual of a usual patient.</param>
internal sealed record Census(double Patients, double? Events, double[] Intercepts, double[] Variances, double Residual)
{
    public double Variance => Variances.Sum();
}
