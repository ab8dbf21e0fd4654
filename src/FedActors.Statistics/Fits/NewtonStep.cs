using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>One step of Newton's method: the loss, the gradient and the Hessian at the proposed point.</summary>
internal sealed class NewtonStep(FitMethod method, Fit fit) : IFitStep
{
    public int Length => RowCounts.Length + Derivatives.GetLength(method.Parameters);

    private bool IsFirst => fit.Search!.Sums == 0;

    public double[] Sum(PatientTable rows)
    {
        var point = fit.Search!.Propose();
        var derivatives = method.Differentiate(rows, fit, point);
        var counts = IsFirst ? RowCounts.Count(rows).ToNumbers() : new double[RowCounts.Length];
        return [.. counts, .. derivatives.ToNumbers()];
    }

    public Fit Update(double[]? totals)
    {
        if (totals is null)
            return method.Advance(fit, sums: null);
        var sums = Derivatives.Read(totals.AsSpan(RowCounts.Length), method.Parameters);
        sums = method.Likelihood.Stabilise(sums, fit.Search!.Propose());
        var next = method.Advance(fit, sums);
        if (!IsFirst)
            return next;
        return next with { Counts = RowCounts.Read(totals), First = method.Likelihood.KeepsFirstSums ? sums : null };
    }
}
