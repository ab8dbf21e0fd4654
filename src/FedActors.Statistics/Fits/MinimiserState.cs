namespace FedActors.Statistics.Fits;

/// <summary>How far a fit has come.</summary>
public enum FitStatus
{
    Running = 0,
    Converged = 1,

    /// <summary>The loss has settled, but some parameters grow without end.</summary>
    Separated = 2,

    /// <summary>The rounds are used up, or no step lowers the loss.</summary>
    Unfinished = 3,

    /// <summary>Gradient steps have found the point. Only a sum can tell how near it is to the minimum.</summary>
    Given = 4,
}

/// <summary>The state of a <see cref="Minimiser"/> between two sums. Nobody changes its arrays.</summary>
/// <param name="Point">The best parameters so far.</param>
/// <param name="Step">Leads from <paramref name="Point"/> to the parameters of the next sum.</param>
public sealed record MinimiserState(double[] Point, double[] Step)
{
    public FitStatus Status { get; init; }

    /// <summary>The sums so far, also those of rejected steps.</summary>
    public int Sums { get; init; }

    /// <summary>How often <see cref="Step"/> was halved.</summary>
    public int Halvings { get; init; }

    /// <summary>The longest step that the search allows while it returns from an overshoot, in the scale of
    /// <see cref="FirstCurvatures"/>. 0 at other times.</summary>
    public double Radius { get; init; }

    /// <summary>The steps so far that <see cref="Radius"/> has shortened.</summary>
    public int Bisections { get; init; }

    /// <summary>The objective at <see cref="Point"/>.</summary>
    public double Value { get; init; } = double.PositiveInfinity;

    /// <summary>The loss of one row at <see cref="Point"/>, without the penalty.</summary>
    public double MeanLoss { get; init; }

    /// <summary>The gradient of the objective at <see cref="Point"/>.</summary>
    public double[] Gradient { get; init; } = [];

    /// <summary>The squared length of the full step, in standard errors.</summary>
    public double Decrement { get; init; } = double.PositiveInfinity;

    /// <summary>The diagonal of the first Hessian. It gives each parameter a scale.</summary>
    public double[] FirstCurvatures { get; init; } = [];

    /// <summary>The objective at the start.</summary>
    public double FirstValue { get; init; }

    /// <inheritdoc cref="Objective.FindAliased"/>
    public int[] Aliased { get; init; } = [];

    /// <summary>The parameters without a finite best value.</summary>
    public int[] Separated { get; init; } = [];

    /// <summary>The last steps of L-BFGS, the oldest first.</summary>
    public Secant[] History { get; init; } = [];

    /// <summary>Starts at this point.</summary>
    public static MinimiserState Begin(double[] point) => new(point, new double[point.Length]);

    /// <summary>The parameters of the next sum.</summary>
    public double[] Propose() => [.. Point.Zip(Step, (from, step) => from + step)];
}

/// <summary>A step, and the change of the gradient along it.</summary>
public sealed record Secant(double[] Step, double[] Change);
