using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Statistics.Regression;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;

namespace FedActors.Learning.Newton;

/// <summary>Gives the model of a regression's result. From there on, it is like that of a training.</summary>
public static class RegressionModel
{
    /// <summary>Null if the result is no regression that predicts.</summary>
    public static TrainedModel? Find(JobResult result)
    {
        if (result.Predictor is not { } fitted)
            return null;
        var design = DesignJson.Read(fitted.Design);
        var baseline = result.Score?.Baseline;
        var plan = ModelPlan.PlanRegression(design) with { Baseline = baseline };
        var weights = GlobalModel.Of(
            new RegressionWeights(plan.Layout, design.Target).ToWeights(fitted.Coefficients, isPenalised: false));
        return new TrainedModel(result.Job, plan, weights, $"{ModelHash.Compute(plan, weights.Hash)}")
        {
            Variables = StoredVariables.Read(fitted.Outcome),
            Warning = result.Warnings.IsEmpty ? null : string.Join(' ', result.Warnings),
        };
    }
}
