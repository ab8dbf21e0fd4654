//  The coefficients of a regression with differential privacy, and the rule that hides them
//      The variance is the sandwich inverse (meat + noise) inverse. The rule reads only noisy sums:
//      - Uncertainty is the information's noise over the information, in the directions that an estimate needs.
//      - Instability is the noise in a usual linear predictor.
//      - Drift is the mean square, in standard errors, of the step from the sums' mean point to the reported estimates.
//      A model with other columns is one Newton step away. The error of that step, in standard errors, is about half
//      its chi-square divided by the root of the information about the intercept. A linear model has none.
//  Source:   White, Econometrica 1982;50:1. Lawless, Singhal, Biometrics 1978;34:318, for other models from one fit.
//            The limits come from simulations: see docs/research/private-statistics.md.

using FedActors.Core.Numerics;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.NoisyFits;

/// <summary>A constant, plus a weighted sum of a fit's parameters and of the levels of its time cells.</summary>
internal sealed record Combination(double[] Parameters, double[] Levels, double Constant = 0)
{
    public Combination Plus(Combination other, double factor = 1) => new(
        Parameters.Plus(other.Parameters, factor),
        Levels.Plus(other.Levels, factor),
        Constant + factor * other.Constant);
}

/// <summary>The estimates that follow from the final sums of a fit.</summary>
internal sealed class NoisyCoefficients
{
    private const double MaxUncertainty = 0.6;
    private const double MaxInstability = 1;

    // The noise of the warm-up causes some drift too. It averages out over many estimates, but not over a few.
    private const double MaxDrift = 4, DriftOfOneByChance = 16;

    // For the chi-square of the step to another model, divided by the root of the information.
    private const double MaxDistance = 1.2, ClearDistance = 0.7;

    // A level is shown if its cell's information is this many times the noise of its residual.
    private const double MinSignalToNoise = 3;

    private readonly CurrentFit _fit;
    private readonly NoisyDerivatives _found;
    private readonly NewtonSystem _system;
    private readonly ScoreCovariance _covariance;
    private readonly CellSums _times;
    private readonly SymmetricMatrix _inverse;
    private readonly double[] _point;

    /// <summary>The fit's own model.</summary>
    public NoisyCoefficients(CurrentFit fit) : this(fit, fit.Model.Free)
    {
    }

    /// <summary>The model with these parameters, in which all others are 0.</summary>
    public NoisyCoefficients(CurrentFit fit, IReadOnlyList<int> free)
    {
        _fit = fit;
        _found = DerivativeSum.ReadMean(fit);
        _system = NewtonSystem.CreateForSlopes(fit, _found);
        _times = _found.Times.Centre();
        _inverse = _system.Invert(free);

        var from = fit.Progress.Mean!.Point;
        var removal = Vectors.Combine(
            from.Length, fit.Coordinates.UnitSteps, from.Select((value, k) => free.Contains(k) ? 0 : -value));
        var information = _system.GetInformation();
        var step = removal.Plus(_inverse.Multiply(_system.Score.Plus(information.Multiply(removal), -1)));
        _point = from.Plus(fit.Coordinates.ToChange(step));
        _covariance = new ScoreCovariance(fit, _found, _system, step, hasLostTerms: removal.SquaredLength > 0);

        var isOwn = free.SequenceEqual(fit.Model.Free);
        UnresolvedNumbers = [.. free.Skip(1).Except(fit.Model.Indicators).Where(IsUnresolved)];
        Refusal = isOwn ? FindRefusal(free, step) : FindRefusalOfOther(information.Multiply(step, step));
    }

    /// <summary>Why no estimate is shown, in a sentence; null if each one decides for itself.</summary>
    public string? Refusal { get; }

    /// <summary>The numbers whose slope the noise outweighs. The fit has not adjusted for them, so they hide all
    /// estimates. An unresolved indicator is rare, so it hardly moves the others.</summary>
    public int[] UnresolvedNumbers { get; }

    public bool HasEstimates => Refusal is null && UnresolvedNumbers.Length == 0;

    /// <summary>The mean variance that the noise gives a parameter in whitened coordinates, or a hospital's level if
    /// that is larger.</summary>
    public double PointNoise =>
        Math.Max(_inverse.Sandwich(_covariance.Noise).Trace / _point.Length, MeasureLevelNoise());

    /// <summary>Whether a warm-up sum shows that a wider model is too far away to share this fit's sums.</summary>
    public static bool IsClearlyFar(CurrentFit fit, NewtonSystem system, IEnumerable<int> wider)
    {
        var (chiSquare, ofNoise) = system.TestExtension(fit.Model.Free, wider);
        return MeasureDistance(fit, chiSquare - 3 * ofNoise) > ClearDistance;
    }

    /// <summary>A slope in the unit of its column.</summary>
    public Combination GetSlope(int parameter)
    {
        var weights = new double[_point.Length];
        weights[parameter] = 1 / _fit.Scales[parameter - 1].Scale;
        return new Combination(weights, new double[_times.Weights.Length]);
    }

    /// <summary>The linear predictor at the average hospital if all columns are 0.</summary>
    /// <param name="cell">The time cell whose level it includes; null for none.</param>
    public Combination GetIntercept(int? cell = null)
    {
        double[] weights = [1, .. _fit.Scales.Select(scale => scale.Standardise(0))];
        var levels = new double[_times.Weights.Length];
        if (cell is { } index)
        {
            levels[index] = 1;
            weights = weights.Plus(_fit.Progress.Times.Cells[index].Centre, -1);
        }
        var hospitals = _fit.Progress.Hospitals.Cells.Select(hospital => hospital.ComputeIntercept(_point));
        var shares = _found.Hospitals.Centre().Weights;
        return new Combination(weights, levels, shares.Length == 0 ? 0 : shares.Dot([.. hospitals]) / shares.Sum());
    }

    public bool IsShown(Combination estimate) =>
        HasEstimates && MeasureUncertainty(estimate) <= MaxUncertainty && !ComparesHospitals(estimate)
        && estimate.Levels.Zip(_found.Times.Weights)
            .All(cell => cell.First == 0 || cell.Second >= MinSignalToNoise * _times.Noise.Residual);

    /// <summary>Whether a pooled fit that was not told to has compared whole hospitals for this slope.</summary>
    public bool ComparesHospitals(Combination estimate) =>
        estimate.Parameters[0] == 0 && estimate.Levels.All(level => level == 0) && !_fit.Progress.IsWithinHospitals
        && _fit.Progress.Hospitals.Count > 0
        && HospitalCheck.ComparesHospitals(_system, GetInfluence(estimate), _found.Hospitals);

    public NoisyEstimate Read(Combination estimate)
    {
        var value = estimate.Constant + estimate.Parameters.Dot(_point)
            + estimate.Levels.Dot(_fit.Progress.Times.ListLevels());
        return new NoisyEstimate(value, ReadSampling(estimate, estimate), ReadNoise(estimate, estimate));
    }

    public double ReadCovariance(Combination first, Combination second) =>
        ReadSampling(first, second) + ReadNoise(first, second);

    private static double MeasureDistance(CurrentFit fit, double chiSquare) =>
        fit.Family.IsLinear ? 0 : chiSquare / Math.Sqrt(fit.Patients * fit.Variance);

    // How an estimate follows the score. A level also follows the slopes, if its cell's centre is not quite right.
    private double[] GetInfluence(Combination estimate)
    {
        var drift = Vectors.Combine(_point.Length, _times.Drifts, DivideByWeights(estimate.Levels));
        return _inverse.Multiply(_fit.Coordinates.Whiten(estimate.Parameters).Plus(drift, -1));
    }

    private double MeasureLevelNoise()
    {
        var (weights, _, _, noise) = _found.Hospitals.Centre();
        if (!_fit.Progress.IsWithinHospitals || weights.Length == 0)
            return 0;
        return weights.Average(weight => noise.Residual * noise.Residual / weight) / _fit.Patients;
    }

    private double[] DivideByWeights(double[] levels) => [.. levels.Zip(_times.Weights, (own, weight) => own / weight)];

    private double ReadSampling(Combination first, Combination second)
    {
        var shared = first.Levels.Length == 0 ? 0 : first.Levels.Sum() * second.Levels.Sum() / _times.Weights.Sum();
        var ofLevels = DivideByWeights(first.Levels).Dot(second.Levels) - shared;
        return _covariance.Sampling.Multiply(GetInfluence(first), GetInfluence(second))
            + _covariance.Dispersion * ofLevels;
    }

    private double ReadNoise(Combination first, Combination second) =>
        _covariance.Noise.Multiply(GetInfluence(first), GetInfluence(second))
        + _times.Noise.Residual * _times.Noise.Residual
        * DivideByWeights(first.Levels).Dot(DivideByWeights(second.Levels));

    private double MeasureUncertainty(Combination estimate)
    {
        var influence = GetInfluence(estimate);
        if (influence.SquaredLength == 0)
            return 0;
        return _system.Edge * Math.Sqrt(_inverse.Multiply(influence).SquaredLength / influence.SquaredLength);
    }

    private bool IsUnresolved(int parameter) => !(MeasureUncertainty(GetSlope(parameter)) <= MaxUncertainty);

    private string? FindRefusal(IReadOnlyList<int> free, double[] step)
    {
        Combination[] estimates = [GetIntercept(), .. free.Skip(1).Select(GetSlope)];
        var sorted = estimates.Select(MeasureUncertainty).Order().ToList();
        var median = (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
        var instability = Math.Sqrt(_inverse.Sandwich(_system.Noise).Trace / _fit.Variance);
        if (_fit.Progress.IsWithinHospitals && !_found.Hospitals.IsResolved)
            return "The hospitals are too small to compare patients only within each.";
        if (_fit.Model.Strata > 1 && !_found.Times.IsResolved)
            return "The strata have too few events.";
        if (!_fit.Family.IsLinear && !(instability <= MaxInstability))
            return "The noise moves the predictions too far.";
        if (!(median <= MaxUncertainty))
            return "The noise outweighs what the data say about most coefficients.";
        var reported = _fit.Model.ReportsIntercept ? estimates : estimates[1..];
        return HasConverged(reported, step) ? null : "The fit did not converge within its sums.";
    }

    private bool HasConverged(Combination[] estimates, double[] step)
    {
        var change = _fit.Coordinates.ToChange(step);
        var squares = estimates.Sum(item => PortableMath.Raise(item.Parameters.Dot(change), 2) / Read(item).Variance);
        return squares <= MaxDrift * estimates.Length + DriftOfOneByChance;
    }

    // A wide interval can absorb a larger error.
    private string? FindRefusalOfOther(double chiSquare)
    {
        var widening = Math.Sqrt(1 + _system.Noise.Trace / _covariance.Sampling.Trace);
        return MeasureDistance(_fit, chiSquare) <= MaxDistance * widening
            ? null
            : "The model differs too much from the one that was fitted.";
    }
}
