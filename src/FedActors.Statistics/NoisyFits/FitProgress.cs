using FedActors.Core.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>All that the sums of one fit have found so far. It follows from noisy sums alone.</summary>
/// <param name="Point">The parameters at which the next sum is taken.</param>
/// <param name="Shape">The assumed information of one patient, which gives the <see cref="Coordinates"/>.</param>
internal sealed record FitProgress(double[] Point, SymmetricMatrix Shape)
{
    /// <summary>The parts of the budget for each warm-up step, and for the histogram of the scores.</summary>
    public int WarmUpParts { get; init; }

    /// <inheritdoc cref="WarmUpParts"/>
    public int ClipParts { get; init; }

    /// <summary>The parts for each final sum.</summary>
    public int FinalParts { get; init; }

    /// <summary>The root of the dispersion.</summary>
    public double Deviation { get; init; }

    /// <summary>The ends of the baseline hazard's intervals; empty without times.</summary>
    public double[] Ends { get; init; } = [];

    /// <summary>Whether each hospital has baseline hazards of its own, and not only a factor on shared ones.</summary>
    public bool HasHospitalBaselines { get; init; }

    /// <summary>One cell for each baseline hazard and interval, with the intervals changing fastest.</summary>
    public CellIntercepts Times { get; init; } = CellIntercepts.None;

    /// <summary>One cell for each hospital. They stay at 0 unless the fit <see cref="IsWithinHospitals"/>.</summary>
    public CellIntercepts Hospitals { get; init; } = CellIntercepts.None;

    public bool IsWithinHospitals { get; init; }

    /// <summary>Whether the warm-up of a pooled fit has found a term that varies only between hospitals.</summary>
    public bool HasTermOfHospitals { get; init; }

    /// <summary>The mean of the hospitals' cells in the warm-up, for the <see cref="HospitalCheck"/>.</summary>
    public CellSums? HospitalEvidence { get; init; }

    /// <summary>For each part of the propensity model's score, the multiple that is taken from this fit's score. See
    /// <see cref="RowWeighting"/>.</summary>
    public double[][] Correction { get; init; } = [];

    /// <summary>How uncertain each whitened number of the <see cref="Correction"/> is, in squared residuals.</summary>
    public double CorrectionVariance { get; init; } = 0.03;

    /// <summary>The mean square by which the last step has changed the linear predictor, but at most 1.</summary>
    public double LastMove { get; init; }

    /// <summary>For each of the model's extensions, whether it lies too far from this fit to share its sums.</summary>
    public bool[] IsFar { get; init; } = [];

    /// <summary>The clipping norm of the scores in the final sums.</summary>
    public double ScoreLimit { get; init; }

    /// <inheritdoc cref="UnlikelySurvivors.ListStretches"/>
    public double[] Stretches { get; init; } = [];

    /// <summary>Null before the first final sum.</summary>
    public AveragedSums? Mean { get; init; }
}

/// <summary>The means of the final sums so far, and of the points at which they were taken.</summary>
/// <param name="Variance">Of the noise in each of the <paramref name="Totals"/>.</param>
internal sealed record AveragedSums(
    int Sums, double[] Totals, double Variance, double[] Point, double[] TimeLevels, double[] HospitalLevels)
{
    public AveragedSums Add(AveragedSums next)
    {
        var added = 1.0 / (Sums + 1);
        var kept = 1 - added;
        return new AveragedSums(
            Sums + 1, Mix(Totals, next.Totals), kept * kept * Variance + added * added * next.Variance,
            Mix(Point, next.Point), Mix(TimeLevels, next.TimeLevels), Mix(HospitalLevels, next.HospitalLevels));

        double[] Mix(double[] old, double[] fresh) => old.Times(kept).Plus(fresh, added);
    }
}
