using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

//  Cox proportional hazards, stratified
//      A patient's hazard is exp(w·x) times the baseline hazard of the stratum. This model does not fit the baseline.
//      Parameters: w in the order of the features; there is no bias.
//  Loss:     that of PartialLikelihood.cs with Efron's method for ties, divided by the batch's size.

namespace FedActors.Learning.Models;

/// <summary>Cox regression for a fixed number of features. A patient's loss depends on the other patients at risk, so
/// there is no gradient per patient.</summary>
/// <param name="features">At least 1.</param>
/// <exception cref="ArgumentOutOfRangeException">Fewer than 1 feature.</exception>
public sealed class CoxRegression(int features)
    : CheckedModel(features, ModelLayout.Linear([features], "bias", 0, OutcomeKind.Survival))
{
    /// <inheritdoc />
    public override string Formula =>
        "risk until a time = 1 - exp(-H * exp(sum of weight * input)), with H = cumulativeHazard at that time";

    /// <inheritdoc />
    public override string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs) =>
        graph.Linear(inputs, parameters, Features, outputs: 1);

    private protected override void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        for (var row = 0; row < patients.Rows; row++)
            answers[row] = EightLanes.Dot(parameters, patients.Row(row));
    }

    private protected override double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        gradient.Clear();
        var likelihood = new PartialLikelihood(batch.Patients, SortByRisk(batch), isBreslow: false);
        var loss = likelihood.Add(parameters.ToArray(), gradient, hessian: []);
        TensorPrimitives.Multiply(gradient, 1.0 / batch.Count, gradient);
        return loss / batch.Count;
    }

    private static int[] SortByRisk(PatientBatch batch)
    {
        var outcomes = batch.Patients.Outcomes;
        if (batch.IsAll)
            return [.. outcomes.RiskOrder];
        var ranks = new int[batch.Count];
        for (var i = 0; i < ranks.Length; i++)
            ranks[i] = outcomes.RiskRank[batch.RowAt(i)];
        return [.. ranks.Order().Select(rank => outcomes.RiskOrder[rank])];
    }
}
