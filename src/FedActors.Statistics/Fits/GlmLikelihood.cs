using FedActors.Core.Numerics;
using FedActors.Tables.Patients;

//  The sums of a generalised linear model
//      With weights w, residuals r and curvatures c: the gradient X'(w r) and the Hessian X' diag(w c) X.
//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 2.5.

namespace FedActors.Statistics.Fits;

/// <summary>What a generalised linear model needs for its deviances and its checks. Each sum has the rows' weights.
/// </summary>
/// <param name="Hospitals">Those with a row.</param>
/// <param name="NullLoss">The loss of a model without terms.</param>
/// <param name="Saturated">The log-likelihood of a perfect prediction.</param>
/// <param name="Pearson">Pearson's chi-square; 0 unless the distribution needs it.</param>
internal sealed record GlmTotals(double Hospitals, double NullLoss, double Saturated, double Pearson)
{
    public const int Length = 4;

    public static GlmTotals Read(FinalSums final) =>
        new(final.Diagnostics[0], final.Diagnostics[1], final.Diagnostics[2], final.Diagnostics[3]);

    public double[] ToNumbers() => [Hospitals, NullLoss, Saturated, Pearson];
}

/// <summary>The likelihood of a generalised linear model.</summary>
public record GlmLikelihood(Distribution Distribution, int Columns, InterceptKind Intercept)
    : RowLikelihood(Columns, Intercept)
{
    private const int RowsPerBlock = 32;

    public override bool HasDispersion => Distribution.HasDispersion;

    /// <summary>The distribution at a point. It differs from <see cref="Distribution"/> if it has a parameter.
    /// </summary>
    public virtual Distribution FindDistribution(double[] point) => Distribution;

    // The same bits as AddRow for one row after the other.
    public override Derivatives Differentiate(PatientTable rows, double[] point)
    {
        var gradient = new double[Parameters];
        var hessian = new double[Derivatives.GetHessianLength(Parameters)];
        var loss = 0.0;
        Span<double> buffer = stackalloc double[RowsPerBlock];
        for (var first = 0; first < rows.Rows; first += RowsPerBlock)
        {
            var curvatures = buffer[..Math.Min(RowsPerBlock, rows.Rows - first)];
            loss = AccumulateGradient(rows, first, point, loss, gradient, curvatures);
            var values = rows.Values.Slice(first * rows.Features, curvatures.Length * rows.Features);
            OuterProducts.AddRows(values, curvatures, hessian);
        }
        return new Derivatives(rows.Rows, loss, gradient, hessian);
    }

    public override void CheckForManipulation(PatientTable rows, double[] point)
    {
        // With an inverse link, a larger linear predictor means a smaller outcome.
        var direction = Math.Sign(Distribution.GetMeanDerivative(linearPredictor: 1));
        Tripwire.Check(rows, Array.ConvertAll(point[..Columns], parameter => direction * parameter));
    }

    public override PatientTable Profile(PatientTable rows, double[] point) =>
        Intercept == InterceptKind.EachHospital ? HospitalIntercept.Absorb(this, rows, point) : rows;

    public override Likelihood Stratify() => this with { Intercept = InterceptKind.EachHospital };

    public override double CountProfiled(FinalSums final) =>
        Intercept == InterceptKind.EachHospital ? GlmTotals.Read(final).Hospitals : 0;

    public override NullModelTerm GetNullModelTerm(double outcome, double offset) =>
        Distribution.GetNullModelTerm(outcome, offset);

    public override bool CanFit(double outcomeMean) => double.IsFinite(Distribution.Link(outcomeMean));

    // The intercept of a model without terms.
    public override double[] CreateInitialParameters(ColumnMoments moments)
    {
        var point = new double[Columns];
        var linearPredictor = Distribution.Link(moments.NullMean);
        if (Intercept != InterceptKind.FirstColumn || !double.IsFinite(linearPredictor))
            return point;
        point[0] = Distribution.RemovesOffsets ? linearPredictor : linearPredictor - moments.MeanOffset;
        return point;
    }

    public override int GetDiagnosticsLength() => GlmTotals.Length;

    public override double[] SumDiagnostics(PatientTable rows, PatientTable prepared, Fit fit)
    {
        var point = fit.Search!.Point;
        var distribution = FindDistribution(point);
        var nullPredictor = Intercept == InterceptKind.None ? 0 : distribution.Link(fit.Moments!.NullMean);
        var nullLoss = 0.0;
        var saturated = 0.0;
        for (var row = 0; row < rows.Rows; row++)
        {
            var outcome = rows.Labels[row];
            var offset = rows.Offsets?[row] ?? 0;
            nullLoss += rows.GetWeight(row) * distribution.Evaluate(outcome, nullPredictor + offset).Loss;
            saturated += rows.GetWeight(row) * distribution.GetSaturatedLogLikelihood(outcome);
        }
        var pearson = distribution.NeedsPearson ? SumPearson(prepared, point) : 0;
        return new GlmTotals(Hospitals: 1, nullLoss, saturated, pearson).ToNumbers();
    }

    public override double EstimateDispersion(FinalSums final, double residualDf) =>
        HasDispersion ? GlmTotals.Read(final).Pearson / Math.Max(1, residualDf) : 1;

    public override double ComputeMaxLogLikelihood(FinalSums final, double observations) =>
        GlmTotals.Read(final).Saturated - final.Derivatives.Loss;

    protected override double AddRow(PatientTable rows, int row, double[] point, double[] gradient, double[] hessian)
    {
        var (loss, residual, curvature) = Evaluate(rows, row, point);
        ShortVector.AddFusedMultiple(rows.Row(row), residual, gradient);
        OuterProducts.Add(rows.Row(row), curvature, hessian);
        return loss;
    }

    // Adds some rows to the loss and the gradient, and writes their curvatures. Returns the new loss.
    private double AccumulateGradient(
        PatientTable rows, int first, double[] point, double loss, double[] gradient, Span<double> curvatures)
    {
        for (var i = 0; i < curvatures.Length; i++)
        {
            var rowLoss = Evaluate(rows, first + i, point);
            ShortVector.AddFusedMultiple(rows.Row(first + i), rowLoss.Gradient, gradient);
            curvatures[i] = rowLoss.Curvature;
            loss += rowLoss.Loss;
        }
        return loss;
    }

    // One row's loss and its derivatives, times the row's weight.
    private RowLoss Evaluate(PatientTable rows, int row, double[] point)
    {
        var weight = rows.GetWeight(row);
        if (weight == 0)
            return default;
        var linearPredictor = rows.ComputeLinearPredictor(row, point.AsSpan(0, Columns));
        var (loss, residual, curvature) = FindDistribution(point).Evaluate(rows.Labels[row], linearPredictor);
        return new RowLoss(weight * loss, weight * residual, weight * curvature);
    }

    // With any link, residual² / curvature is (outcome - mean)² / variance.
    private double SumPearson(PatientTable rows, double[] point)
    {
        var sum = 0.0;
        for (var row = 0; row < rows.Rows; row++)
        {
            var (_, residual, curvature) = Evaluate(rows, row, point);
            if (curvature > 0)
                sum += residual * residual / curvature;
        }
        return sum;
    }
}
