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

/// <summary>Follows the plain fit of a linear regression, and replaces its estimates.</summary>
internal sealed class VarianceSearch(FormulaFit main, bool isRestricted) : IAnalysis
{
    private const int Points = 13, Zooms = 4;

    // For log(ratio). The lowest ratio counts as 0.
    private const double Lowest = -24, Highest = 24;

    public AnalysisLimits Limits { get; } = new(Zooms + 1) { Sums = [FitQuestion.Sums] };

    public MaxVectorLengths MaxVectorLengths =>
        MaxVectorLengths.OfReals((long)Points * Profile.Measure(main.Model.WidestMethod.Columns));

    /// <summary>The variance of the intercepts over that of the errors, and the log-likelihood.</summary>
    public static Found? Read(AnalysisState state) => state.Find<Found>();

    public Step? NextStep(AnalysisState state)
    {
        var fit = main.Fitting.Read(state);
        if (Read(state) is not null || fit.Search!.Status != FitStatus.Converged)
            return null;
        var input = main.CreateInput(state);
        var ratios = Array.ConvertAll(ListPlaces(state), ToRatio);
        var question =
            TableQuestion.AskForReals(
                ratios.Length * Profile.Measure(input.Method.Columns), async (patients, cancellationToken) =>
        {
            var rows = input.Method.Prepare(await input.Read(patients, cancellationToken), fit, fit.Search.Point);
            return Profile.Sum(rows, fit.Search.Point, ratios);
        });
        return new SumStep("variance", main.Job, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var fit = main.Fitting.Read(state);
        var totals = MultiWordEncoding.Read(sum.Totals.AsSpan()) ?? throw Minimiser.RefuseScale("large");
        var places = ListPlaces(state);
        var profiles = totals.Chunk(totals.Length / places.Length).Select(one => new Profile(one, fit, isRestricted))
            .ToList();
        if (profiles is not [var last])
            return state.With(Narrow(places, profiles, isLast: state.Sums + 1 >= Zooms));
        return main.Fitting.Keep(state, last.Replace()).With(new Found(ToRatio(places[0]), -last.Deviance / 2));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static double ToRatio(double place) => place == Lowest ? 0 : PortableMath.Exp(place);

    private static double[] ListPlaces(AnalysisState state)
    {
        var (low, high) = state.Find<Bracket>() ?? new Bracket(Lowest, Highest);
        return low == high
            ? [low]
            : [.. Enumerable.Range(0, Points - 1).Select(k => low + (high - low) * k / (Points - 1)), high];
    }

    // The lowest of the minima. A minimum lies where the slope turns upwards, or at an end.
    private static Bracket Narrow(double[] places, List<Profile> profiles, bool isLast)
    {
        var turns = Enumerable.Range(0, Points + 1)
            .Where(k => (k == 0 || profiles[k - 1].Slope < 0) && (k == Points || !(profiles[k].Slope < 0)));
        var best = turns.MinBy(
            k => Math.Min(profiles[Math.Max(0, k - 1)].Deviance, profiles[Math.Min(k, Points - 1)].Deviance));
        if (best is 0 or Points)
            return new Bracket(places[Math.Max(0, best - 1)], places[Math.Max(0, best - 1)]);
        var (low, high) = (places[best - 1], places[best]);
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
        private readonly double[] _change;                                      // of the coefficients
        private readonly double _squares;
        private readonly double _degreesOfFreedom;
        private readonly int _rank;

        public Profile(double[] totals, Fit fit, bool isRestricted)
        {
            _fit = fit;
            _columns = fit.Search!.Point.Length;
            _rows = fit.Final!.Derivatives.Rows;
            var triangle = PackedSymmetricMatrix.Length(_columns + 1);
            _products = totals[2..(2 + triangle)];
            var falls = totals[(2 + triangle)..];                               // minus their slopes

            var information =
                new Cholesky(Read, Enumerable.Range(0, _columns).Except(fit.Search.Aliased), tolerance: 0);
            _rank = information.Kept.Count;
            _degreesOfFreedom = isRestricted ? _rows - _rank : _rows;
            _change = information.Solve([.. Enumerable.Range(0, _columns).Select(k => Read(k, _columns))]);
            double[] residual = [.. _change.Select(change => -change), 1];
            _squares =
                Math.Max(DeterministicSum.Dot(residual, OuterProducts.Multiply(_products, residual)), double.Epsilon);
            Deviance = totals[0]
                + _degreesOfFreedom * (1 + PortableMath.Log(2 * Math.PI * _squares / _degreesOfFreedom));
            Slope = totals[1] - _degreesOfFreedom * DeterministicSum.Dot(
                residual, OuterProducts.Multiply(falls, residual)) / _squares;
            if (!isRestricted)
                return;
            Deviance += information.LogDeterminant
                + 2 * information.Kept.Sum(k => PortableMath.Log(fit.Moments!.Scales[k]));
            Slope -= information.Kept.Sum(k =>
                information.Solve(
                    [.. _change.Select((_, j) => falls[PackedSymmetricMatrix.Locate(_columns + 1, j, k)])])[k]);
        }

        /// <summary>Minus twice the log-likelihood, at the best coefficients and variance of errors.</summary>
        public double Deviance { get; }

        /// <summary>Of the deviance, by the ratio.</summary>
        public double Slope { get; }

        /// <summary>The numbers of one ratio.</summary>
        public static int Measure(int columns) => 2 + 2 * PackedSymmetricMatrix.Length(columns + 1);

        /// <summary>One hospital's part, ratio after ratio. </summary>
        public static double[] Sum(PatientTable rows, double[] point, double[] ratios)
        {
            if (rows.Rows == 0)
                return new double[ratios.Length * Measure(point.Length)];
            var all = Enumerable.Range(0, rows.Rows)
                .Select(double[] (row) => [.. rows.Row(row), rows.Labels[row] - rows.Score(row, point)]).ToList();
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
        public Fit Replace()
        {
            var hessian = Enumerable.Range(0, _columns)
                .SelectMany(i => Enumerable.Range(i, _columns - i).Select(j => Read(i, j)));
            var sums = new Derivatives(
                _rows, _squares / 2 * (_rows - _rank) / _degreesOfFreedom, new double[_columns], [.. hessian]);
            double[] point = [.. _fit.Search!.Point.Zip(_change, (plain, change) => plain + change)];
            return _fit with
            {
                Search = _fit.Search with { Point = point },
                Final = _fit.Final! with { Derivatives = sums },
            };
        }

        private double Read(int i, int j) => _products[PackedSymmetricMatrix.Locate(_columns + 1, i, j)];
    }
}
