using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Fits;

/// <summary>The coefficients of a finished fit in the units of their columns, and the rules that decide which of
/// their numbers may be published. Columns count from 0.</summary>
public sealed class Estimates
{
    // Under separation, each step moves a coefficient by about 1.
    private const double LongStep = 0.01;

    // In log odds or log hazard, for a scaled input. Newton's step for an indicator that separates is about 1 or more.
    private const double PenaltyBoundStep = 0.9;

    // Distances from the best fit, in standard errors.
    private const double ConvergedDistance = 0.01, TooFarForIntervals = 1;

    // A smaller share in an aliased column is a rounding error.
    private const double AliasingTolerance = 1e-6;

    private readonly Objective _objective;
    private readonly Contrast[] _terms;
    private readonly Covariance? _covariance;
    private readonly double[]?[] _covarianceColumns;

    public Estimates(FitMethod method, Fit fit)
    {
        Method = method;
        Fit = fit;
        _objective = method.Objective;
        _terms = ListTerms(method, fit.Moments!);
        _covarianceColumns = new double[]?[_terms.Length];
        if (fit.Final is { } final && !_objective.IsWide)
            _covariance = new Covariance(_objective, final, Search.Aliased, Dispersion);
        if (Search.Status == FitStatus.Given && fit.Final is not null)
            Distance = MeasureDistance();
        Converged = CheckConvergence();
    }

    public FitMethod Method { get; }
    public Fit Fit { get; }
    public MinimiserState Search => Fit.Search!;

    /// <summary>Whether the fit has converged; null if the available sums cannot tell.</summary>
    public bool? Converged { get; }

    public bool IsConverged => Converged == true;

    public bool IsPenalised => Method.L2 > 0;

    /// <summary>After gradient descent: the largest change that one Newton step would make to a coefficient, in
    /// model-based standard errors. A wide model uses only the diagonal of the Hessian. 0 after an exact fit.</summary>
    public double Distance { get; }

    /// <summary>Whether the coefficients have standard errors.</summary>
    public bool HasStandardErrors
    {
        get
        {
            if (_covariance is null || DegreesOfFreedom < 1)
                return false;
            if (Search.Status != FitStatus.Given)
                return true;
            // Gradient steps divide an effect among aliased inputs, so the errors would belong to other estimates.
            return Distance < TooFarForIntervals && (IsPenalised || Search.Aliased.Length == 0);
        }
    }

    /// <summary>The estimated parameters, with the hospitals' own intercepts.</summary>
    public double Rank => _objective.ListFree(Search.Aliased).Length + Method.Likelihood.CountProfiled(Fit.Final!);

    /// <summary>The rows, or the sum of their frequencies.</summary>
    public double Observations => Method.Weights == WeightKind.Frequency
        ? Math.Round(Fit.Final!.Derivatives.Rows * Fit.Moments!.MeanWeight)
        : Fit.Final!.Derivatives.Rows;

    public double ResidualDf => Observations - Rank;

    public double Deviance => 2 * Fit.Final!.Derivatives.Loss;

    /// <summary>The estimated dispersion parameter; 1 if the family has none.</summary>
    public double Dispersion => Method.Likelihood.EstimateDispersion(Fit.Final!, ResidualDf);

    /// <summary>The maximised log-likelihood.</summary>
    public double LogLikelihood => Method.Likelihood.ComputeMaxLogLikelihood(Fit.Final!, Observations);

    /// <summary>The degrees of freedom of Student's t; null for the normal distribution.</summary>
    public double? DegreesOfFreedom
    {
        get
        {
            if (!Method.Likelihood.HasDispersion)
                return null;
            // Requested robust errors count rows, as R's coeftest does. Automatic ones count patients, which is
            // conservative.
            return Method.ClustersByItself(Fit) ? Fit.Counts!.Patients - Rank : ResidualDf;
        }
    }

    /// <summary>The hospitals, less the coefficients that only differences between hospitals can estimate.</summary>
    public int HospitalDf => Fit.Moments!.Hospitals - HospitalLevelColumns.Count() - Intercepts;

    private IEnumerable<int> HospitalLevelColumns => Fit.Moments!.OfHospitals.Except(Search.Aliased);

    // Without an intercept, the levels of the first term take its place.
    private int Intercepts =>
        Method.Likelihood.Intercept == InterceptKind.None && HospitalLevelColumns.Contains(0) ? 0 : 1;

    /// <summary>The <see cref="DegreesOfFreedom"/> of a sum or a test of these coefficients. A mixed model counts
    /// hospitals for a column that varies within none, as R's nlme does.</summary>
    public double? CountDegreesOfFreedom(IEnumerable<int> columns)
    {
        if (!Method.IsMixed || DegreesOfFreedom is null)
            return DegreesOfFreedom;
        return columns.Intersect(HospitalLevelColumns).Any() ? HospitalDf : ResidualDf - HospitalDf;
    }

    /// <summary>The coefficient as a sum of parameters.</summary>
    public Contrast GetContrast(int column) => _terms[column];

    /// <summary>Whether the coefficient diverges because of separation.</summary>
    public bool IsInfinite(int column)
    {
        if (Search.Status != FitStatus.Separated)
            return false;
        var term = _terms[column];
        // The intercept of centred columns moves with every other coefficient, and these moves can cancel.
        if (term.IsIntercept && !_objective.IsWide)
            return Math.Abs(term.Apply(Search.Step)) > LongStep;
        return term.Parts.Any(part => Search.Separated.Contains(part.Parameter));
    }

    public bool IsAliased(int column) => Search.Aliased.Contains(_terms[column].Parameter);

    /// <summary>Whether the coefficient has an estimate.</summary>
    public bool HasEstimate(int column)
    {
        var isLeftOut = IsAliased(column) && Search.Point[_terms[column].Parameter] == 0;
        return Search.Status != FitStatus.Unfinished && !isLeftOut && !IsInfinite(column);
    }

    /// <summary>The coefficients that would move far, if there were no penalty and the fit went on.</summary>
    public int[] ListBoundedOnlyByPenalty()
    {
        if (_covariance is null || _objective.IsQuadratic)
            return [];
        var unpenalised = _objective with { Penalty = Ridge.None };
        var sums = Fit.Final!.Derivatives;
        var step = unpenalised.Factorise(sums, unpenalised.ListFree(Search.Aliased)).Solve(sums.Gradient);
        return [.. Enumerable.Range(0, _terms.Length).Where(column =>
            !_terms[column].IsIntercept && Math.Abs(step[_terms[column].Parameter]) > PenaltyBoundStep)];
    }

    /// <summary>Whether the coefficient is estimable, so that aliasing does not change its meaning. If the reference
    /// level of a category is absent, for example, the other levels are compared with the last level instead.</summary>
    public bool IsCoefficientEstimable(int column) =>
        IsEstimable(Coefficients.CreateUnitContrast(column, _terms.Length));

    /// <summary>Whether a sum of the parameters is the same, whichever of the aliased columns the fit leaves out.
    /// </summary>
    /// <param name="contrast">One for each parameter, of about the size 1.</param>
    public bool IsEstimable(double[] contrast) => Array.TrueForAll(Search.Aliased, aliased =>
    {
        var sums = Fit.Final!.Derivatives;
        var aliasingCoefficients = SolveInformation([.. contrast.Select((_, k) => sums.ReadCurvature(k, aliased))]);
        return Math.Abs(DeterministicSum.Dot(aliasingCoefficients, contrast) - contrast[aliased]) < AliasingTolerance;
    });

    /// <summary>The inverse of the Hessian, times a vector.</summary>
    public double[] SolveInformation(double[] vector) => _covariance!.Hessian.Solve(vector);

    /// <summary>The variance of a sum of the parameters.</summary>
    public double GetVariance(double[] contrast)
    {
        var sum = new Contrast([.. contrast.Select((factor, k) => new Contrast.Part(k, factor))]);
        return sum.Apply(_covariance!.ComputeCovariances(sum));
    }

    /// <summary>The coefficients with their covariance.</summary>
    public Coefficients ToCoefficients() => new(
        [.. _terms.Select((_, k) => HasEstimate(k) ? GetCoefficient(k) : double.NaN)],
        (i, j) => HasStandardError(i) && HasStandardError(j) ? GetCovariance(i, j) : double.NaN,
        contrast => CountDegreesOfFreedom(Enumerable.Range(0, contrast.Length).Where(k => contrast[k] != 0)));

    /// <summary>The value; 0 for an aliased column.</summary>
    public double GetCoefficient(int column) => _terms[column].Apply(Search.Point);

    public double GetCovariance(int first, int second) =>
        _terms[first].Apply(_covarianceColumns[second] ??= _covariance!.ComputeCovariances(_terms[second]));

    public JobResult.Term ToResultTerm(int column, string name)
    {
        if (!HasEstimate(column))
            return JobResult.Term.Hide(name);
        var error = HasStandardError(column) ? Math.Sqrt(GetCovariance(column, column)) : double.NaN;
        if (error is not (> 0 and < double.PositiveInfinity))
            return new JobResult.Term(name, GetCoefficient(column), null, null, null, null);
        var term = Significance.Describe(name, GetCoefficient(column), error, CountDegreesOfFreedom([column]));
        var isBiased = IsPenalised || (Search.Status == FitStatus.Given && !IsConverged);
        return isBiased ? term with { P = null } : term;
    }

    /// <summary>Wald's test that all these coefficients are 0. With a dispersion, it is an F test.</summary>
    public ResultTest ComputeWaldTest(string name, IEnumerable<int> columns)
    {
        int[] testedColumns = [.. columns.Except(Search.Aliased)];
        if (!HasStandardErrors || !Array.TrueForAll(testedColumns, HasStandardError))
            return new ResultTest(name, double.NaN, testedColumns.Length, double.NaN);
        var test = Significance.TestAllZero(
            name, Array.ConvertAll(testedColumns, GetCoefficient), (i, j) =>
                GetCovariance(testedColumns[i], testedColumns[j]));
        // With few clusters, a robust covariance can be singular.
        if (test.Df < testedColumns.Length)
            return new ResultTest(name, double.NaN, testedColumns.Length, double.NaN);
        return CountDegreesOfFreedom(testedColumns) is { } degreesOfFreedom
            ? Significance.TestF(name, test.Statistic / test.Df, test.Df, degreesOfFreedom)
            : test;
    }

    private bool HasStandardError(int column) =>
        HasStandardErrors && HasEstimate(column) && CountDegreesOfFreedom([column]) is not < 1;

    private bool? CheckConvergence()
    {
        if (Search.Status != FitStatus.Given)
            return Search.Status == FitStatus.Converged;
        if (Fit.Final is null)
            return null;
        if (Distance > ConvergedDistance || (!IsPenalised && ListBoundedOnlyByPenalty().Length > 0))
            return false;
        // The diagonal of the Hessian can show that a fit is unfinished, but not that it is finished.
        return _objective.IsWide ? null : true;
    }

    private double MeasureDistance()
    {
        var sums = Fit.Final!.Derivatives;
        var gradient = _objective.Differentiate(Search.Point, sums);
        if (_covariance is null)
        {
            var dispersion = Dispersion;
            var distances = _objective.ListFree(Search.Aliased).Select(i =>
                ToStandardErrorUnits(gradient[i], dispersion * (sums.ReadCurvature(i, i) + _objective.ReadPenalty(i))));
            return distances.Append(0).Max();
        }
        var step = _covariance.Hessian.Solve(gradient);
        return _terms.Max(term =>
            ToStandardErrorUnits(term.Apply(step), term.Apply(_covariance.ComputeModelBasedCovariances(term))));
    }

    private static double ToStandardErrorUnits(double change, double variance) =>
        variance > 0 ? Math.Abs(change) / Math.Sqrt(variance) : 0;

    private static Contrast[] ListTerms(FitMethod method, ColumnMoments moments)
    {
        Contrast[] columns = [.. moments.Scales.Select((scale, k) => new Contrast([new Contrast.Part(k, 1 / scale)]))];
        if (method.HasIntercept)
            columns[0] = Contrast.Shift(columns[0].Parts[0], moments, sign: -1);
        return method.Likelihood.ListTerms(columns, moments);
    }
}
