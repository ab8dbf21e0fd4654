using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Plans;

namespace FedActors.Learning.DpAuto;

/// <summary>How much of the budget a sum of dp-auto's preparation gets. With many patients, it needs little.
/// </summary>
/// <param name="Precision">The length of the noise that the mean of the patients' vectors should have.</param>
/// <param name="LargestShare">The most that the sum may take of the training's parts.</param>
internal sealed record BudgetAllocation(double Precision, double LargestShare)
{
    /// <summary>So small a share hardly costs the steps anything.</summary>
    public double MinShare { get; init; } = 0.005;

    /// <param name="length">The numbers in the sum.</param>
    public int ChooseParts(TrainingPlan plan, AnalysisState state, int length) =>
        (int)Math.Clamp(
            CountRequiredParts(state, length), plan.Budget!.ToParts(MinShare), plan.Budget.ToParts(LargestShare));

    /// <summary>Whether the largest share reaches the precision.</summary>
    /// <inheritdoc cref="ChooseParts"/>
    public bool IsAffordable(TrainingPlan plan, AnalysisState state, int length) =>
        CountRequiredParts(state, length) <= plan.Budget!.ToParts(LargestShare);

    private double CountRequiredParts(AnalysisState state, int length) =>
        state.Find<NoisyCounts>()!.CountParts(Precision / Math.Sqrt(length));
}
