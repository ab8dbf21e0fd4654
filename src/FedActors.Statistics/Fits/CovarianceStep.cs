using FedActors.Core.Numerics;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>The sums at the estimates.</summary>
/// <param name="ScoreProducts">The sum of s sᵀ, where s is the part of the gradient of one patient or row. Empty unless
/// the errors are robust.</param>
/// <param name="Diagnostics">The total of <see cref="Likelihood.SumDiagnostics"/>. Empty if gradient steps have found
/// the point.</param>
public sealed record FinalSums(Derivatives Derivatives, double[] ScoreProducts, double[] Diagnostics);

/// <summary>The last sum of a fit.</summary>
internal sealed class CovarianceStep(FitMethod method, Fit fit) : IFitStep
{
    public int Length => DiagnosticsOffset + (IsGiven ? 0 : Likelihood.GetDiagnosticsLength());

    private Likelihood Likelihood => method.Likelihood;
    private int ProductsOffset => RowCounts.Length + Derivatives.GetLength(method.Parameters);
    private int DiagnosticsOffset => ProductsOffset + (IsRobust ? PackedSymmetricMatrix.Length(method.Parameters) : 0);
    private StandardErrors Errors { get; } = method.ChooseErrors(fit);
    private bool IsRobust => Errors != StandardErrors.Model;
    private double[] Point => fit.Search!.Point;
    private bool IsGiven => fit.Search?.Status == FitStatus.Given;

    public double[] Sum(PatientTable rows)
    {
        if (rows.Rows == 0)
            return new double[Length];
        var prepared = method.Prepare(rows, fit, Point);
        var products = IsRobust ? SumScoreProducts(prepared) : [];
        var diagnostics = IsGiven ? [] : Likelihood.SumDiagnostics(rows, prepared, fit);
        return
        [
            .. RowCounts.Count(rows.Unsplit ?? rows).ToNumbers(),
            .. Likelihood.Differentiate(prepared, Point).ToNumbers(),
            .. products,
            .. diagnostics,
        ];
    }

    public Fit Update(double[]? totals)
    {
        var next = fit with { Stage = FitStage.Finished };

        // A training keeps its model, even if nothing can be said about it.
        if (totals is null)
            return IsGiven ? next : throw Minimiser.CreateScaleFault("large");
        next = next with { Counts = RowCounts.Read(totals) };
        if (method.ChooseErrors(next) != Errors)
            return next with { Stage = FitStage.Errors };
        var derivatives = Derivatives.Read(totals.AsSpan(RowCounts.Length), method.Parameters);
        var final = new FinalSums(derivatives, totals[ProductsOffset..DiagnosticsOffset], totals[DiagnosticsOffset..]);
        next = next with { Final = final };
        if (IsGiven)
            return next with { Search = fit.Search! with { Aliased = method.Objective.FindAliased(derivatives) } };
        return Likelihood.Continue(next);
    }

    // Source: Liang, Zeger, Biometrika 1986;73:13.
    private double[] SumScoreProducts(PatientTable prepared)
    {
        var units = Errors == StandardErrors.Cluster ? prepared : prepared.SeparateRows();
        var scores = Likelihood.ListScores(units, Point);

        // A row that stands for w independent ones adds its product w times. Its weighted score would add it w² times.
        if (method.Weights == WeightKind.Frequency && Errors == StandardErrors.Hc0)
            scores = scores.Select((score, row) =>
                Array.ConvertAll(score, part => part == 0 ? 0 : part / Math.Sqrt(units.GetWeight(row))));
        return OuterProducts.Sum(scores, method.Parameters);
    }
}
