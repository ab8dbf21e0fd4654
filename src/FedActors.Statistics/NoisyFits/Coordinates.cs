//  The coordinates in which a sum measures the rows
//      The columns are centred, scaled and made uncorrelated, so the information of all patients is about their number
//      times the unit matrix. Of all such maps, this one keeps each coordinate closest to its own column.
//  Source:   Kessy, Lewin, Strimmer, Am. Stat. 2018;72:309 (ZCA-cor whitening).

using FedActors.Core.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Maps between parameters and whitened coordinates. Both begin with the intercept.</summary>
internal sealed class Coordinates
{
    // Of a column's second moment, and of the correlation matrix's diagonal.
    private const double MinVariance = 1e-12;

    /// <param name="shape">The information of one patient.</param>
    public Coordinates(SymmetricMatrix shape)
    {
        var size = shape.Size;
        var weight = shape.Rows[0][0];
        Means = [0, .. shape.Rows[0][1..].Times(1 / weight)];
        var centred = shape.AddOuter(Means, -weight);
        double[] roots =
            [.. centred.Rows.Select((row, k) => Math.Sqrt(Math.Max(row[k], MinVariance * shape.Rows[k][k])))];
        Spreads = roots.Times(1 / roots[0]);
        var correlation = SymmetricMatrix.Create(size, Correlate);

        var inverseRoot = correlation.Apply(value => 1 / Math.Sqrt(Math.Max(value, MinVariance)));
        Axes = [.. inverseRoot.Rows.Select((row, k) => row.Times(1 / roots[k]))];
        Axes[0] = Axes[0].Plus(Vectors.Combine(size, Axes, Means), -1);
        var root = correlation.Apply(value => Math.Sqrt(Math.Max(value, MinVariance)));
        UnitSteps = [.. root.Rows.Select((row, k) => row.Times(roots[k]).Plus(root.Rows[0], Means[k] * roots[0]))];

        double Correlate(int i, int j)
        {
            if (i == j)
                return 1;
            return j == 0 ? 0 : centred.Rows[i][j] / (roots[i] * roots[j]);
        }
    }

    /// <summary>The mean of each column, weighted by the rows' information. The first is 0.</summary>
    public double[] Means { get; }

    /// <summary>The standard deviation of each column, with the same weights.</summary>
    public double[] Spreads { get; }

    /// <summary>For each parameter, what a unit of its column adds to a row's direction.</summary>
    public double[][] Axes { get; }

    /// <summary>For each parameter, the step that raises it by 1 and leaves the others.</summary>
    public double[][] UnitSteps { get; }

    /// <summary>Maps a row, a score, or the weights of a sum of parameters.</summary>
    public double[] Whiten(double[] row) => Vectors.Combine(Axes.Length, Axes, row);

    /// <summary>Undoes <see cref="Whiten"/>.</summary>
    public double[] Restore(double[] whitened) => Array.ConvertAll(UnitSteps, step => step.Dot(whitened));

    /// <summary>Turns a step into a change of the parameters.</summary>
    public double[] ToChange(double[] step) => Array.ConvertAll(Axes, axis => axis.Dot(step));
}
