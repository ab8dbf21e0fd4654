//  The hospital as a confounder
//      At the pooled estimates, each hospital finds its own best intercept. One Newton step with the sums of these rows
//      says how far each estimate would move with strata(hospital). For a linear regression, the step is exact.

using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;

namespace FedActors.Statistics.FormulaFits.Hospitals;

/// <summary>The first step from a pooled fit towards the same model with own intercepts for the hospitals.</summary>
internal sealed class InterceptStep
{
    // A column that varies only between hospitals keeps less than this share of its curvature.
    private const double MinShare = 1e-9;

    // A smaller share in an aliased column is a rounding error.
    private const double AliasingTolerance = 1e-6;

    private readonly Estimates _pooled;
    private readonly Cholesky _hessian;
    private readonly double[] _change;
    private readonly bool[] _isBetweenHospitals;
    private readonly bool _outcomesDiffer;

    /// <param name="objective">That of the model with own intercepts.</param>
    /// <param name="within">Its sums at the pooled estimates.</param>
    public InterceptStep(Estimates pooled, Objective objective, Derivatives within)
    {
        _pooled = pooled;
        var point = pooled.Search.Point;
        var sums = pooled.Fit.Final!.Derivatives;
        var free = Enumerable.Range(0, objective.Parameters).Except(pooled.Search.Aliased).ToList();
        var varying = free.FindAll(k => within.ReadCurvature(k, k) > MinShare * sums.ReadCurvature(k, k));
        _hessian = new Cholesky((i, j) => objective.ReadCurvature(within, i, j), varying, MinShare);
        var gradient = objective.Differentiate(point, within);
        var step = _hessian.Solve(gradient);

        // Firth's estimate is not at the minimum of the loss. So even the pooled sums have a step. It does not count.
        var pooledStep = pooled.SolveInformation(pooled.Method.Objective.Differentiate(point, sums));
        _change = [.. step.Zip(pooledStep, (own, shared) => shared - own)];

        // The levels of a category can vary within hospitals, although its reference occurs only at others.
        _isBetweenHospitals = new bool[point.Length];
        foreach (var aliased in varying.Except(_hessian.Kept))
        {
            var shares = _hessian.Solve([.. gradient.Select((_, k) => within.ReadCurvature(k, aliased))]);
            foreach (var k in free.Where(k => k == aliased || Math.Abs(shares[k]) > AliasingTolerance))
                _isBetweenHospitals[k] = true;
        }

        var moments = pooled.Fit.Moments!;
        var unit = pooled.Dispersion;
        if (pooled.Method.Weights != WeightKind.Frequency && !pooled.Method.Likelihood.HasDispersion)
            unit = moments.MeanWeight;
        var likelihoodRatio = 2 * (sums.Loss - within.Loss) + DeterministicSum.Dot(step, gradient);
        _outcomesDiffer = Chance.IsUnlikely(likelihoodRatio / unit, moments.Hospitals - 1);
    }

    /// <summary>Whether a coefficient compares whole hospitals, although its own column varies within some.</summary>
    public bool ComparesHospitals(int coefficient) => _isBetweenHospitals[_pooled.GetContrast(coefficient).Parameter];

    /// <summary>Null if there are no two estimates, or if only chance separates them.</summary>
    public Shift? FindShift(int coefficient)
    {
        var term = _pooled.GetContrast(coefficient);
        if (!_pooled.HasEstimate(coefficient) || !_hessian.Kept.Contains(term.Parameter))
            return null;
        var vector = term.ToVector(_pooled.Search.Point.Length);
        var inflation = term.Apply(_hessian.Solve(vector)) / term.Apply(_pooled.SolveInformation(vector));
        var estimate = _pooled.GetCoefficient(coefficient);
        var error = Math.Sqrt(_pooled.GetCovariance(coefficient, coefficient));
        var shift = new Shift(estimate, error, estimate + term.Apply(_change), error * Math.Sqrt(inflation));
        return _outcomesDiffer || shift.ExceedsChance ? shift : null;
    }
}
