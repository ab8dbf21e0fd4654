namespace FedActors.Learning.Models;

/// <summary>Creates the model that a job describes. Jobs send no code.</summary>
internal static class ModelCatalog
{
    /// <summary>The model of <paramref name="plan"/>.</summary>
    public static IModel Create(ModelPlan plan) => plan.Kind switch
    {
        ModelKind.Mlp => new MultilayerPerceptron(
            plan.Features.Length, plan.Hidden, plan.Activation, plan.Outcome, plan.Classes.Length),
        _ when !plan.IsBuiltIn => throw new ArgumentOutOfRangeException(nameof(plan), plan.Kind, "No such model."),
        _ => new LinearModel(plan.Layout.Outcome, plan.Features.Length, plan.Classes.Length),
    };
}
