using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;

namespace FedActors.Learning.DpAuto;

/// <summary>Adam for a PyTorch network, whose runner computes each patient's gradient and loss.</summary>
internal sealed class NetworkAdam(TrainingPlan plan) : AdamDescent(plan)
{
    // Without a preconditioner, each weight can be updated on its own, which saves memory for a large network.
    protected override bool NeedsWholeModel => false;

    protected override IQuestion CreateQuestion(AnalysisState state) =>
        ModelQuestion.CreateNetworkStep(Plan, () => Plan.ReadNetworkWeights(state.Weights), Clip, unit: 1);

    protected override AnalysisState Observe(AnalysisState state, DecryptedSum sum)
    {
        var totalLoss = AuxiliaryTotals.Decode(Plan.StepLength - 1, Plan.Noise!, range: 1, sum.Decoded);
        var meanLoss = totalLoss / state.Find<NoisyCounts>()!.EstimatePatients(sum);
        return state with { Loss = GradientAndLoss.ReadLoss(Plan.Model, meanLoss) };
    }

    // PyTorch stores a layer's outputs in the first dimension.
    protected override int GetFanIn(ModelTensor matrix) => matrix.Length / matrix.Shape[0];
}
