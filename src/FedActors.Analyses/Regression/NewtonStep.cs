using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Regression;

/// <summary>One step of Newton's method: the loss, the gradient and the Hessian at the proposed point.</summary>
internal sealed class NewtonStep(FitMethod method, Fit fit) : IFitStep
{
    public int Length => Derivatives.Measure(method.Columns);

    public double[] Sum(PatientTable rows)
    {
        var point = fit.Search!.Propose();
        return method.Differentiate(method.Prepare(rows, fit, point), fit, point).ToNumbers();
    }

    public Fit Fold(double[]? totals)
    {
        var sums = totals is null ? null : Derivatives.Read(totals, method.Columns);
        var next = method.Advance(fit, sums, FitStage.Newton);
        return method.IsCox && fit.Search!.Sums == 0 ? next with { AtZero = sums } : next;
    }
}
