using FedActors.Analyses.Numerics;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Regression;

/// <summary>The coefficients of a finished fit, in the units of their columns. Columns count from 0.</summary>
internal sealed class Estimates
{
    // Under separation, each step moves a coefficient by about 1.
    private const double LongStep = 0.01;

    // A smaller share in an aliased column is a rounding error.
    private const double SmallestShare = 1e-6;

    private readonly FitMethod _method;
    private readonly Fit _fit;
    private readonly Contrast[] _terms;
    private readonly Covariance? _covariance;
    private readonly double[]?[] _relations;

    public Estimates(FitMethod method, Fit fit)
    {
        _method = method;
        _fit = fit;
        _terms = [.. Enumerable.Range(0, method.Columns).Select(Unscale)];
        _relations = new double[]?[method.Columns];
        if (fit.Final is { } final)
            _covariance = new Covariance(method.Objective, final.Sums, Search.Aliased, Dispersion);
    }

    public Search Search => _fit.Search!;

    public bool IsConverged => Search.Status == FitStatus.Converged;

    /// <summary>The estimated coefficients, with the hospitals' own intercepts.</summary>
    public double Rank =>
        _method.Columns - Search.Aliased.Length + (_method.HasOwnIntercepts ? _fit.Final!.Glm!.Hospitals : 0);

    /// <summary>The rows, or the sum of their frequencies.</summary>
    public double Observations => _method.Weights == WeightKind.Frequency
        ? Math.Round(_fit.Final!.Sums.Derivatives.Rows * _fit.Moments!.MeanWeight)
        : _fit.Final!.Sums.Derivatives.Rows;

    public double ResidualDf => Observations - Rank;

    public double Deviance => 2 * _fit.Final!.Sums.Derivatives.Loss;

    /// <summary>The variance of a linear regression's errors; 1 for other models.</summary>
    public double Dispersion => _method.IsGaussian ? Deviance / ResidualDf : 1;

    /// <summary>Whether the coefficient grows without end.</summary>
    public bool IsInfinite(int column)
    {
        if (Search.Status != FitStatus.Separated)
            return false;
        // The intercept of the centred columns moves with every other coefficient.
        return IsIntercept(column)
            ? Math.Abs(_terms[0].Apply(Search.Step)) > LongStep
            : Search.Separated.Contains(column);
    }

    public bool Exists(int column) =>
        _covariance is not null && !Search.Aliased.Contains(column) && !IsInfinite(column);

    /// <summary>Whether the coefficient means the same as without aliasing. If a hospital lacks the reference of a
    /// category, for example, the other levels are compared with the last one.</summary>
    public bool KeepsItsMeaning(int column) => Array.TrueForAll(Search.Aliased, aliased =>
    {
        var sums = _fit.Final!.Sums.Derivatives;
        var shares = _covariance!.Hessian.Solve([.. _terms.Select((_, k) => sums.ReadCurvature(k, aliased))]);
        return Math.Abs(shares[column]) < SmallestShare;
    });

    /// <summary>The value; 0 for an aliased column.</summary>
    public double Read(int column) => _terms[column].Apply(Search.Point);

    public double ReadCovariance(int first, int second) =>
        _terms[first].Apply(_relations[second] ??= _covariance!.Relate(_terms[second]));

    public JobResult.Term Publish(int column, string name)
    {
        if (!Exists(column))
            return new JobResult.Term(name, null, null, null, null, null);
        if (Math.Sqrt(ReadCovariance(column, column)) is not (> 0 and < double.PositiveInfinity and var error))
            return new JobResult.Term(name, Read(column), null, null, null, null);
        return Significance.Describe(name, Read(column), error, _method.IsGaussian ? ResidualDf : null);
    }

    /// <summary>Wald's test that all these coefficients are 0. A linear regression has an F test.</summary>
    public ResultTest Test(string name, IEnumerable<int> columns)
    {
        int[] kept = [.. columns.Except(Search.Aliased)];
        if (!Array.TrueForAll(kept, Exists))
            return new ResultTest(name, double.NaN, kept.Length, double.NaN);
        var test = Significance.TestAllZero(
            name, Array.ConvertAll(kept, Read), (i, j) => ReadCovariance(kept[i], kept[j]));
        // With few clusters, a robust covariance can be singular.
        if (test.Df < kept.Length)
            return new ResultTest(name, double.NaN, kept.Length, double.NaN);
        return _method.IsGaussian ? Significance.TestF(name, test.Statistic / test.Df, test.Df, ResidualDf) : test;
    }

    private bool IsIntercept(int column) => _method.HasIntercept && column == 0;

    private Contrast Unscale(int column)
    {
        var moments = _fit.Moments!;
        var own = new Contrast.Part(column, 1 / moments.Scales[column]);
        var shifts = moments.Centres.Select((centre, k) => new Contrast.Part(k, -centre / moments.Scales[k])).Skip(1);
        return new Contrast("", IsIntercept(column) ? [own, .. shifts] : [own]);
    }
}
