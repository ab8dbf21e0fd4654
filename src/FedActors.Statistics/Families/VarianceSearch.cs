//  The linear model with a random intercept
//      With the ratio r of the two variances, a hospital of n rows has V = 1 + r 11'. The coefficients and the variance
//      of the errors follow from the sum of Z' V⁻¹ Z. So only r needs a search. Each sum holds 13 ratios, and the next
//      one divides the best interval. Four sums and an interpolation give about six digits.
//  Source:   Patterson, Thompson, Biometrika 1971;58:545 (REML); Bates et al., J. Stat. Softw. 2015;67(1), 3.4.

using FedActors.Core.Numerics;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Families;

/// <summary>Estimates the variance ratio of a linear mixed model. It runs after the ordinary least-squares fit, and
/// replaces its estimates.</summary>
internal sealed class VarianceSearch(FormulaFit main, bool isReml) : IAnalysis
{
    private const int GridPoints = 13, Refinements = 4;

    // For log(ratio). The lowest ratio counts as 0.
    private const double MinLogRatio = -24, MaxLogRatio = 24;

    public AnalysisLimits Limits { get; } = new(Refinements + 1) { Sums = [FitQuestion.Sums] };

    public MaxVectorLengths MaxVectorLengths =>
        MaxVectorLengths.ForReals((long)GridPoints * Profile.GetLength(main.Model.WidestMethod.Columns));

    /// <summary>Returns the ratio of intercept variance to error variance, and the log-likelihood; null until the
    /// search ends.</summary>
    public static Found? Read(AnalysisState state) => state.Find<Found>();

    public Step? NextStep(AnalysisState state)
    {
        var fit = main.Fitting.Read(state);
        if (Read(state) is not null || fit.Search!.Status != FitStatus.Converged)
            return null;
        var input = main.CreateInput(state);
        var ratios = Array.ConvertAll(ListLogRatios(state), ToRatio);
        var question =
            TableQuestion.AskForReals(
                ratios.Length * Profile.GetLength(input.Method.Columns), async (patients, cancellationToken) =>
        {
            var rows = input.Method.Prepare(await input.Read(patients, cancellationToken), fit, fit.Search.Point);
            return Profile.Sum(rows, fit.Search.Point, ratios);
        });
        return new SumStep("variance", main.Context, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var fit = main.Fitting.Read(state);
        var totals = MultiWordEncoding.Read(sum.Totals.AsSpan()) ?? throw Minimiser.CreateScaleFault("large");
        var logRatios = ListLogRatios(state);
        var profiles = totals.Chunk(totals.Length / logRatios.Length).Select(item => new Profile(item, fit, isReml))
            .ToList();
        if (profiles is not [var last])
            return state.With(NarrowBracket(logRatios, profiles, isLast: state.Sums + 1 >= Refinements));
        return main.Fitting.WithFit(state, last.ToGlsFit()).With(new Found(ToRatio(logRatios[0]), -last.Deviance / 2));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static double ToRatio(double logRatio) => logRatio == MinLogRatio ? 0 : PortableMath.Exp(logRatio);

    private static double[] ListLogRatios(AnalysisState state)
    {
        var (low, high) = state.Find<Bracket>() ?? new Bracket(MinLogRatio, MaxLogRatio);
        return low == high
            ? [low]
            : [.. Enumerable.Range(0, GridPoints - 1).Select(k => low + (high - low) * k / (GridPoints - 1)), high];
    }

    // The lowest of the minima. A minimum lies where the slope turns upwards, or at an end.
    private static Bracket NarrowBracket(double[] logRatios, List<Profile> profiles, bool isLast)
    {
        var localMinima = Enumerable.Range(0, GridPoints + 1)
            .Where(k => (k == 0 || profiles[k - 1].Slope < 0) && (k == GridPoints || !(profiles[k].Slope < 0)));
        var best = localMinima.MinBy(
            k => Math.Min(profiles[Math.Max(0, k - 1)].Deviance, profiles[Math.Min(k, GridPoints - 1)].Deviance));
        if (best is 0 or GridPoints)
            return new Bracket(logRatios[Math.Max(0, best - 1)], logRatios[Math.Max(0, best - 1)]);
        var (low, high) = (logRatios[best - 1], logRatios[best]);
        var root = low + (high - low) * profiles[best - 1].Slope / (profiles[best - 1].Slope - profiles[best].Slope);
        return isLast ? new Bracket(root, root) : new Bracket(low, high);
    }

    [StatePart("variance-ratio")]
    internal sealed record Found(double Ratio, double LogLikelihood);

    [StatePart("variance-bracket")]
    private sealed record Bracket(double Low, double High);

    /// <summary>The totals at one ratio. Z is the scaled columns, and then the residuals of the plain fit.</summary>
    private sealed class Profile
    {
        private readonly Fit _fit;
        private readonly int _columns;
        private readonly double _rows;
        private readonly double[] _products;                                    // Z' V⁻¹ Z
        private readonly double[] _coefficientChange;                                      // of the coefficients
        private readonly double _residualSquares;
        private readonly double _degreesOfFreedom;
        private readonly int _rank;

        public Profile(double[] totals, Fit fit, bool isReml)
        {
            _fit = fit;
            _columns = fit.Search!.Point.Length;
            _rows = fit.Final!.Derivatives.Rows;
            var triangle = PackedSymmetricMatrix.Length(_columns + 1);
            _products = totals[2..(2 + triangle)];
            var negativeDerivatives = totals[(2 + triangle)..];                               // of the products

            var information =
                new Cholesky(Read, Enumerable.Range(0, _columns).Except(fit.Search.Aliased), tolerance: 0);
            _rank = information.Kept.Count;
            _degreesOfFreedom = isReml ? _rows - _rank : _rows;
            _coefficientChange = information.Solve([.. Enumerable.Range(0, _columns).Select(k => Read(k, _columns))]);
            double[] residual = [.. _coefficientChange.Select(change => -change), 1];
            _residualSquares =
                Math.Max(DeterministicSum.Dot(residual, OuterProducts.Multiply(_products, residual)), double.Epsilon);
            Deviance = totals[0]
                + _degreesOfFreedom * (1 + PortableMath.Log(2 * Math.PI * _residualSquares / _degreesOfFreedom));
            Slope = totals[1] - _degreesOfFreedom * DeterministicSum.Dot(
                residual, OuterProducts.Multiply(negativeDerivatives, residual)) / _residualSquares;
            if (!isReml)
                return;
            Deviance += information.LogDeterminant
                + 2 * information.Kept.Sum(k => PortableMath.Log(fit.Moments!.Scales[k]));
            Slope -= information.Kept.Sum(k =>
                information.Solve(
                    [.. _coefficientChange.Select(
                        (_, j) => negativeDerivatives[PackedSymmetricMatrix.Locate(_columns + 1, j, k)])])[k]);
        }

        /// <summary>Minus twice the log-likelihood, at the best coefficients and variance of errors.</summary>
        public double Deviance { get; }

        /// <summary>The derivative of the deviance with respect to the variance ratio.</summary>
        public double Slope { get; }

        /// <summary>The vector length for one ratio: log det V and its derivative, then Z' V⁻¹ Z and its negated
        /// derivative.</summary>
        public static int GetLength(int columns) => 2 + 2 * PackedSymmetricMatrix.Length(columns + 1);

        /// <summary>One hospital's part, ratio after ratio. </summary>
        public static double[] Sum(PatientTable rows, double[] point, double[] ratios)
        {
            if (rows.Rows == 0)
                return new double[ratios.Length * GetLength(point.Length)];
            var all = Enumerable.Range(0, rows.Rows)
                .Select(double[] (row) =>
                    [.. rows.Row(row), rows.Labels[row] - rows.ComputeLinearPredictor(row, point)]).ToList();
            double[] means = [.. all[0].Select((_, k) => all.Average(row => row[k]))];
            var within =
                OuterProducts.Sum(all.Select(row => row.Zip(means, (x, mean) => x - mean).ToArray()), means.Length);
            var between = OuterProducts.Sum([means], means.Length);
            return [.. ratios.SelectMany(SumAt)];

            double[] SumAt(double ratio)
            {
                var weight = rows.Rows / (1 + rows.Rows * ratio);
                var products = within.Zip(between, (inner, outer) => inner + weight * outer);
                return [Math.Log(1 + rows.Rows * ratio), weight, .. products,
                    .. between.Select(outer => weight * weight * outer)];
            }
        }

        /// <summary>The fit of generalised least squares. Its loss gives the variance of the errors.</summary>
        public Fit ToGlsFit()
        {
            var hessian = Enumerable.Range(0, _columns)
                .SelectMany(i => Enumerable.Range(i, _columns - i).Select(j => Read(i, j)));
            var sums = new Derivatives(
                _rows, _residualSquares / 2 * (_rows - _rank) / _degreesOfFreedom, new double[_columns], [.. hessian]);
            double[] point = [.. _fit.Search!.Point.Zip(_coefficientChange, (plain, change) => plain + change)];
            return _fit with
            {
                Search = _fit.Search with { Point = point },
                Final = _fit.Final! with { Derivatives = sums },
            };
        }

        private double Read(int i, int j) => _products[PackedSymmetricMatrix.Locate(_columns + 1, i, j)];
    }
}
