//  Adaptive Gauss-Hermite quadrature
//      A hospital's likelihood is the integral of exp(-g(u)) over its standard normal intercept u, where
//      g(u) = u²/2 + the sum of the rows' losses at linear predictor + deviation u. The nodes lie around the minimum of
//      g, and their width follows from its curvature. The gradient is that of this approximation, so it includes the
//      moves of the nodes. The Hessian is a central difference of gradients.
//  Source:   Liu, Pierce, Biometrika 1994;81:624; R's glmer with nAGQ.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;
using MathNet.Numerics.LinearAlgebra;

namespace FedActors.Statistics.Families;

/// <summary>The likelihood of a binomial or Poisson model with a random intercept. The rows of one call are those of
/// one hospital. The last parameter is the deviation of the intercepts, and its sign means nothing.</summary>
/// <param name="FixedEffectsModel">The model without a random intercept. Its link is canonical.</param>
/// <param name="VarianceSlope">The derivative of the variance by the mean.</param>
/// <param name="Points">Of the quadrature. One point gives Laplace's approximation.</param>
internal sealed record Quadrature(GlmLikelihood FixedEffectsModel, Func<double, double> VarianceSlope, int Points)
    : Likelihood(FixedEffectsModel.Columns, FixedEffectsModel.Intercept)
{
    private const double InitialDeviation = 0.5;

    // For central differences of the gradient. The columns are scaled.
    private const double Perturbation = 1e-4;

    private const double MinPivot = 1e-9;

    public override int Parameters => Columns + 1;

    public override NullModelTerm GetNullModelTerm(double outcome, double offset) =>
        FixedEffectsModel.GetNullModelTerm(outcome, offset);

    public override bool CanFit(double outcomeMean) => FixedEffectsModel.CanFit(outcomeMean);

    public override Likelihood Stratify() => FixedEffectsModel.Stratify();

    public override int GetDiagnosticsLength() => FixedEffectsModel.GetDiagnosticsLength();

    // Pearson's chi-square within hospitals shows overdispersion, which no intercept explains.
    public override double[] SumDiagnostics(PatientTable rows, PatientTable prepared, Fit fit)
    {
        var within = Stratify();
        return within.SumDiagnostics(rows, within.Profile(prepared, fit.Search!.Point), fit);
    }

    public override double[] CreateInitialParameters(ColumnMoments moments) =>
        [.. FixedEffectsModel.CreateInitialParameters(moments), InitialDeviation];

    public override Derivatives Differentiate(PatientTable rows, double[] point)
    {
        var nodes = ListNodes();
        var hessian = new double[PackedSymmetricMatrix.Length(Parameters)];
        if (rows.Rows == 0)
            return new Derivatives(0, 0, new double[Parameters], hessian);
        double[] linearPredictors =
            [.. Enumerable.Range(0, rows.Rows)
                .Select(row => rows.ComputeLinearPredictor(row, point.AsSpan(0, Columns)))];
        var outcomes = rows.Labels.ToArray();
        for (var k = 0; k < Parameters; k++)
        {
            var change = Integrate(k, Perturbation)
                .Slopes.Zip(Integrate(k, -Perturbation).Slopes, (up, down) => up - down);
            // An off-diagonal entry is estimated twice, and gets the mean.
            foreach (var (j, value) in ToParameterGradient(rows, [.. change]).Index())
                hessian[PackedSymmetricMatrix.Locate(Parameters, j, k)] +=
                    value / (j == k ? 2 * Perturbation : 4 * Perturbation);
        }
        var (loss, slopes) = Integrate(Columns, 0);
        var saturated = outcomes.Sum(FixedEffectsModel.Distribution.GetSaturatedLogLikelihood);
        return new Derivatives(rows.Rows, loss - saturated, ToParameterGradient(rows, slopes), hessian);

        Integral Integrate(int parameter, double change)
        {
            if (parameter == Columns)
                return new HospitalIntegrand(this, outcomes, linearPredictors, point[^1] + change).Integrate(nodes);
            double[] perturbed = [.. linearPredictors.Select(
                (linearPredictor, row) => linearPredictor + change * rows.Row(row)[parameter])];
            return new HospitalIntegrand(this, outcomes, perturbed, point[^1]).Integrate(nodes);
        }
    }

    // The loss is convex in the coefficients, but not in the deviation. If the Hessian is not positive definite
    // there, replace that row, so that the deviation moves by half its size, or by a small minimum step.
    public override Derivatives Stabilise(Derivatives totals, double[] point)
    {
        if (new Cholesky(totals.ReadCurvature, Enumerable.Range(0, Parameters), MinPivot).Kept.Contains(Columns))
            return totals;
        double[] hessian = [.. totals.Hessian];
        for (var k = 0; k < Columns; k++)
            hessian[PackedSymmetricMatrix.Locate(Parameters, k, Columns)] = 0;
        var step = Math.Max(Math.Abs(point[^1]) / 2, InitialDeviation / 100);
        hessian[^1] = Math.Max(Math.Abs(totals.Gradient[^1]) / step, MinPivot);
        return totals with { Hessian = hessian };
    }

    // The chain rule: converts derivatives with respect to each row's linear predictor, and then the deviation, into
    // the gradient of the parameters.
    private double[] ToParameterGradient(PatientTable rows, double[] slopes)
    {
        var gradient = new double[Columns];
        for (var row = 0; row < rows.Rows; row++)
            TensorPrimitives.MultiplyAdd(rows.Row(row), slopes[row], gradient, gradient);
        return [.. gradient, slopes[^1]];
    }

    // Gauss-Hermite for the standard normal distribution (Golub, Welsch, Math. Comp. 1969;23:221).
    private Node[] ListNodes()
    {
        var jacobi = Matrix<double>.Build.Dense(
            Points, Points, (i, j) => Math.Abs(i - j) == 1 ? Math.Sqrt(Math.Max(i, j)) : 0);
        var parts = jacobi.Evd(Symmetricity.Symmetric);
        return [.. parts.EigenValues.Select((value, k) => new Node(value.Real, Math.Pow(parts.EigenVectors[0, k], 2)))];
    }

    private sealed record Node(double Abscissa, double Weight);

    /// <param name="Slopes">Of the loss: by each row's linear predictor, and then by the deviation.</param>
    private sealed record Integral(double Loss, double[] Slopes);

    /// <summary>The sums of the rows at one intercept.</summary>
    /// <param name="Value">g(u) in the file's head.</param>
    /// <param name="CurvatureDerivatives">The slope of each row's curvature.</param>
    private sealed record Slice(double Value, double[] Residuals, double[] Curvatures, double[] CurvatureDerivatives);

    private sealed class HospitalIntegrand(
        Quadrature model, double[] outcomes, double[] linearPredictors, double deviation)
    {
        private const int MaxSteps = 200;
        private const double Tolerance = 1e-12;

        public Integral Integrate(Node[] nodes)
        {
            var mode = FindMode();
            var atMode = Evaluate(mode);
            var information = atMode.Curvatures.Sum();
            var curvature = 1 + deviation * deviation * information;
            var width = 1 / Math.Sqrt(curvature);

            // The mean of the slopes at the nodes, and of what a move of the nodes changes.
            var slopes = new double[linearPredictors.Length + 1];
            double total = 0, byMode = 0, byWidth = 0;
            foreach (var (abscissa, weight) in nodes)
            {
                var intercept = mode + width * abscissa;
                var slice = Evaluate(intercept);
                var nodeWeight = weight * Math.Exp(abscissa * abscissa / 2 + atMode.Value - slice.Value);
                if (!(nodeWeight > 0))
                    continue;
                var slope = deviation * slice.Residuals.Sum() + intercept;
                total += nodeWeight;
                byMode += nodeWeight * slope;
                byWidth += nodeWeight * slope * abscissa;
                TensorPrimitives.MultiplyAdd(
                    [.. slice.Residuals, intercept * slice.Residuals.Sum()], nodeWeight, slopes, slopes);
            }
            TensorPrimitives.Divide(slopes, total, slopes);

            var byCurvature = (1 / width - byWidth / total) * width * width * width / 2;
            var totalCurvatureDerivative = deviation * deviation * atMode.CurvatureDerivatives.Sum();
            byMode = byMode / total + byCurvature * deviation * totalCurvatureDerivative;
            for (var row = 0; row < linearPredictors.Length; row++)
            {
                var throughCurvature = byCurvature * deviation * atMode.CurvatureDerivatives[row];
                var throughMode = byMode * atMode.Curvatures[row] / curvature;
                slopes[row] += deviation * (throughCurvature - throughMode);
            }
            slopes[^1] += byCurvature * (2 * deviation * information + mode * totalCurvatureDerivative)
                - byMode * (atMode.Residuals.Sum() + deviation * mode * information) / curvature;
            return new Integral(atMode.Value - Math.Log(width * total), slopes);
        }

        // Newton's method. A step moves the linear predictors by at most 1, because longer ones can overshoot.
        private double FindMode()
        {
            var mode = 0.0;
            var maxStep = 1 / Math.Abs(deviation);
            for (var k = 0; k < MaxSteps; k++)
            {
                var slice = Evaluate(mode);
                var step = (deviation * slice.Residuals.Sum() + mode)
                    / (1 + deviation * deviation * slice.Curvatures.Sum());
                mode -= Math.Clamp(step, -maxStep, maxStep);
                if (!(Math.Abs(step) > Tolerance))
                    break;
            }
            return mode;
        }

        private Slice Evaluate(double intercept)
        {
            var slice = new Slice(0, new double[linearPredictors.Length], new double[linearPredictors.Length],
                new double[linearPredictors.Length]);
            var value = intercept * intercept / 2;
            for (var row = 0; row < linearPredictors.Length; row++)
            {
                var linearPredictor = linearPredictors[row] + deviation * intercept;
                var (loss, residual, curvature) =
                    model.FixedEffectsModel.Distribution.Evaluate(outcomes[row], linearPredictor);
                value += loss;
                slice.Residuals[row] = residual;
                slice.Curvatures[row] = curvature;
                slice.CurvatureDerivatives[row] = curvature * model.VarianceSlope(outcomes[row] + residual);
            }
            return slice with { Value = value };
        }
    }
}
