using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Statistics.Fits;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Tests;

internal static class OneTableFit
{
    /// <summary>The weights of a regression's exact fit.</summary>
    public static double[] Minimise(IModel model, PatientTable patients, double l2)
    {
        var weights = new RegressionWeights(model.Layout, new TargetPlan());
        var scales = ColumnScales.Identity(weights.Likelihood.Columns);
        var method = new FitMethod(weights.Likelihood) { L2 = l2, Scaled = scales, MaxIterations = 500 };
        var search = method.FitLocally(weights.Tabulate(patients)).Search!;
        Assert.That(search.Status, Is.EqualTo(FitStatus.Converged));
        return weights.ToWeights(search.Point, isPenalised: l2 > 0);
    }
}
