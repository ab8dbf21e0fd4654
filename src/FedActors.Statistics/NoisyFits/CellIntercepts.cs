//  Intercepts that no result reports
//      A cell is a hospital, or an interval of a baseline hazard. It adds its level to a row's linear predictor, and
//      takes its centre from the row's columns. With the right centres, an error in a level does not move the slopes,
//      and vice versa. So both can be rough, and a cell takes no room in the score.
//  Source:   Neyman, "Optimal asymptotic tests of composite statistical hypotheses", 1959. Kalman, J. Basic Eng.
//            1960;82:35, for the gains.

using FedActors.Core.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <param name="Centre">For each parameter, the mean of its column in this cell less its mean over all cells.</param>
/// <param name="LevelVariance">How uncertain the level is, in squared residuals for a linear model.</param>
/// <param name="CentreVariance">The same for the centre, in squared standard deviations of a column.</param>
internal sealed record Cell(double Level, double[] Centre, double LevelVariance, double CentreVariance)
{
    /// <summary>What the cell adds to the linear predictor of a row that is not centred.</summary>
    public double ComputeIntercept(double[] point) => Level - Centre.Dot(point);
}

/// <summary>The cells of one kind. Each row is in one hospital, but in several intervals.</summary>
internal sealed record CellIntercepts(Cell[] Cells)
{
    // The variances before any sum, and the share of them that a long step of the parameters adds again.
    private const double FirstLevelVariance = 0.25, FirstCentreVariance = 0.15;
    private const double LevelDisturbance = 0.3, CentreDisturbance = 0.045;

    // Of a level in a model that is not linear, and of a centre in scales of its column.
    private const double MaxStep = 1;

    public static CellIntercepts None { get; } = new([]);

    public int Count => Cells.Length;

    /// <param name="size">The number of parameters.</param>
    public static CellIntercepts Create(IEnumerable<double> levels, int size) =>
        new([.. levels.Select(level => new Cell(level, new double[size], FirstLevelVariance, FirstCentreVariance))]);

    public double[] ListLevels() => Array.ConvertAll(Cells, cell => cell.Level);

    /// <summary>Moves each level and centre towards a warm-up sum, as far as its noise allows.</summary>
    /// <param name="point">The parameters after this sum.</param>
    public CellIntercepts Learn(CellSums found, CurrentFit fit, double[] point)
    {
        var sums = found.Centre();
        var isLinear = fit.Family.IsLinear;
        var unit = isLinear ? fit.Progress.Deviation : 1;
        return new CellIntercepts([.. Cells.Select(LearnOne)]);

        Cell LearnOne(Cell cell, int k)
        {
            var weight = sums.Weights[k];
            var centreVariance = cell.CentreVariance + CentreDisturbance * fit.Progress.LastMove;
            var centreGain = ComputeGain(centreVariance, sums.Noise.Drift * Math.Sqrt(fit.Variance) / weight);
            var shift = fit.Coordinates.Restore(sums.Drifts[k].Times(centreGain / weight));
            shift = shift.Times(1 / Math.Max(1, shift.Max(Math.Abs) / MaxStep));

            var levelVariance = cell.LevelVariance + LevelDisturbance * fit.Progress.LastMove;
            var levelGain = ComputeGain(levelVariance, sums.Noise.Residual / unit / weight);
            var step = ToLevelStep(levelGain * sums.Residuals[k] / weight, isLinear);
            return new Cell(
                cell.Level + step + shift.Dot(point), cell.Centre.Plus(shift), (1 - levelGain) * levelVariance,
                (1 - centreGain) * centreVariance);
        }
    }

    /// <summary>The levels that belong to a Newton step from the mean of the final sums. The centres stay.</summary>
    /// <param name="from">The mean levels of those sums.</param>
    public CellIntercepts Solve(CellSums found, double[] from, double[] step, bool isLinear)
    {
        var sums = found.Centre();
        return new CellIntercepts([.. Cells.Select((cell, k) => cell with { Level = from[k] + FindStep(k) })]);

        double FindStep(int k)
        {
            var change = (sums.Residuals[k] - sums.Drifts[k].Dot(step)) / sums.Weights[k];
            return isLinear ? change : Math.Clamp(change, -MaxStep, MaxStep);
        }
    }

    private static double ComputeGain(double variance, double noise) => variance / (variance + noise * noise);

    // For a rate, the logarithm is the exact step.
    private static double ToLevelStep(double relativeResidual, bool isLinear) => isLinear
        ? relativeResidual
        : Math.Clamp(PortableMath.Log(Math.Max(1 + relativeResidual, 0.1)), -MaxStep, MaxStep);
}

/// <summary>One number for each of a cell's three sums.</summary>
internal sealed record CellScales(double Weight, double Residual, double Drift)
{
    public CellScales Times(double factor) => new(factor * Weight, factor * Residual, factor * Drift);
}

/// <summary>The noisy sums of each cell.</summary>
/// <param name="Weights">The variances of its rows, which is its information about its level.</param>
/// <param name="Drifts">Its rows' variances times their directions. They are 0 if the centre is right.</param>
/// <param name="Noise">The standard deviation of each number.</param>
internal sealed record CellSums(double[] Weights, double[] Residuals, double[][] Drifts, CellScales Noise)
{
    // A weight counts as at least this multiple of its noise.
    private const double MinSignalToNoise = 2;

    /// <summary>Whether the average cell is at least as large as its noise.</summary>
    public bool IsResolved => Weights.Sum() >= Noise.Weight * Weights.Length;

    /// <summary>The sums with positive weights, and without what all cells share. That belongs to the intercept.
    /// </summary>
    public CellSums Centre()
    {
        if (Weights.Length == 0)
            return this;
        var weights = Array.ConvertAll(Weights, weight => Math.Max(weight, MinSignalToNoise * Noise.Weight));
        var shares = weights.Times(1 / weights.Sum());
        var drift = Drifts.Aggregate((sum, next) => sum.Plus(next));
        return new CellSums(
            weights, Residuals.Plus(shares, -Residuals.Sum()),
            [.. Drifts.Select((own, k) => own.Plus(drift, -shares[k]))], Noise);
    }

    /// <summary>The mean of this mean of so many sums and one more.</summary>
    public CellSums Add(CellSums next, int sums)
    {
        var added = 1.0 / (sums + 1);
        return new CellSums(
            Mix(Weights, next.Weights), Mix(Residuals, next.Residuals), [.. Drifts.Zip(next.Drifts, Mix)],
            next.Noise.Times(Math.Sqrt(added)));

        double[] Mix(double[] old, double[] fresh) => old.Times(1 - added).Plus(fresh, added);
    }
}
