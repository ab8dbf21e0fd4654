using FedActors.Core.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>The equations of one Newton step, in a fit's <see cref="Coordinates"/>.</summary>
/// <param name="Measured">The information, whose eigenvalues the noise can have made negative.</param>
/// <param name="Edge">An eigenvalue of the information counts as at least this.</param>
/// <param name="Noise">The covariance of the noise in the score.</param>
internal sealed record NewtonSystem(
    Coordinates Coordinates, double[] Score, SymmetricMatrix Measured, double Edge, SymmetricMatrix Noise)
{
    private const double Tolerance = 1e-14;

    /// <summary>The equations of a sum in which the cells' levels are taken as known.</summary>
    public static NewtonSystem Create(CurrentFit fit, NoisyDerivatives found) => new(
        fit.Coordinates, found.Score, found.Information.Value, found.Information.Edge,
        SymmetricMatrix.FromDiagonal(Array.ConvertAll(found.ScoreNoise, noise => noise * noise)));

    /// <summary>The equations that remain once the fit's cells have solved theirs.</summary>
    public static NewtonSystem CreateForSlopes(CurrentFit fit, NoisyDerivatives found)
    {
        var system = Create(fit, found).Without(found.Times);
        return fit.Progress.IsWithinHospitals ? system.Without(found.Hospitals) : system;
    }

    /// <summary>The part of the information that lies between cells. It excludes what their noise adds on average.
    /// </summary>
    /// <param name="power">Of a cell's weight, by which its drift's outer product is divided.</param>
    public static SymmetricMatrix MeasureBetween(CellSums cells, int size, int power = 1)
    {
        var factors = Array.ConvertAll(cells.Weights, weight => PortableMath.Raise(weight, -power));
        var ofNoise = cells.Noise.Drift * cells.Noise.Drift * factors.Sum();
        var between = SymmetricMatrix.Create(size, (i, j) =>
            cells.Drifts.Select((drift, k) => factors[k] * drift[i] * drift[j]).Sum() - (i == j ? ofNoise : 0));
        return between.Apply(value => Math.Max(0, value));
    }

    public SymmetricMatrix GetInformation() => Measured.Apply(value => Math.Max(value, Edge));

    /// <summary>The equations after these cells' levels are eliminated, by the Schur complement.</summary>
    public NewtonSystem Without(CellSums found)
    {
        if (found.Weights.Length == 0)
            return this;
        var cells = found.Centre();
        var size = Score.Length;
        double[] levelSteps = [.. cells.Residuals.Zip(cells.Weights, (residual, weight) => residual / weight)];
        var ofResiduals = MeasureBetween(cells, size, power: 2).Multiply(cells.Noise.Residual * cells.Noise.Residual);
        var ofDrifts = cells.Noise.Drift * cells.Noise.Drift * levelSteps.SquaredLength;
        return this with
        {
            Score = Score.Plus(Vectors.Combine(size, cells.Drifts, levelSteps), -1),
            Measured = Measured.Add(MeasureBetween(cells, size).Multiply(-1)),
            Noise = Noise.Add(ofResiduals).AddToDiagonal(ofDrifts),
        };
    }

    /// <summary>The matrix that turns a score into the step in which only these parameters change.</summary>
    public SymmetricMatrix Invert(IEnumerable<int> free)
    {
        double[][] steps = [.. free.Select(parameter => Coordinates.UnitSteps[parameter])];
        var information = GetInformation().Transform(steps);
        var factors = new Cholesky((i, j) => information.Rows[i][j], Enumerable.Range(0, steps.Length), Tolerance);
        double[][] columns = [.. Score.Select((_, k) => Array.ConvertAll(steps, step => step[k]))];
        var solved = Array.ConvertAll(columns, factors.Solve);
        return SymmetricMatrix.Create(Score.Length, (i, j) => columns[i].Dot(solved[j]));
    }

    /// <summary>The score test of the parameters that the wider set adds: its chi-square less the mean that the noise
    /// alone would give, and that mean.</summary>
    public (double ChiSquare, double OfNoise) TestExtension(IEnumerable<int> free, IEnumerable<int> wider)
    {
        var added = Invert(wider).Add(Invert(free).Multiply(-1));
        var ofNoise = added.Rows.Select((row, k) => row.Dot(Noise.Rows[k])).Sum();
        return (added.Multiply(Score, Score) - ofNoise, ofNoise);
    }
}
