using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;

namespace FedActors.Learning.DpAuto;

/// <summary>Adam for the built-in perceptron, which it sees through a <see cref="PerceptronPreconditioner"/>.</summary>
internal sealed class PerceptronAdam(TrainingPlan plan) : AdamDescent(plan)
{
    protected override void Initialize(AnalysisState state, Span<double> weights)
    {
        MapBack(state, weights);
        weights[^1] += state.Find<TargetScale>()?.Centre ?? 0;
    }

    protected override IQuestion CreateQuestion(AnalysisState state)
    {
        var preconditioner = new PerceptronPreconditioner(Layout, state);
        return Plan.CreateQuestion(
            state, WeightCount,
            () => preconditioner.CreateQuery(new RowModel(Plan.Model, Plan.ReadWeights(state.Weights)), Clip));
    }

    protected override void MapBack(AnalysisState state, Span<double> change) =>
        new PerceptronPreconditioner(Layout, state).MapBack(change);

    // The perceptron stores a layer's inputs in the first dimension.
    protected override int GetFanIn(ModelTensor matrix) => matrix.Shape[0];
}
