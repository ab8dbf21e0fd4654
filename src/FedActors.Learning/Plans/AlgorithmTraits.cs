namespace FedActors.Learning.Plans;

/// <summary>The gradient steps that a hospital takes in one round.</summary>
/// <param name="ProximalWeight">The pull towards the round's model.</param>
/// <param name="BatchSize">The patients in a step; null for all.</param>
internal sealed record GradientSteps(int Count, double LearningRate, double ProximalWeight, int? BatchSize);

/// <summary>What an algorithm asks of a <see cref="TrainingBudget"/>.</summary>
internal sealed record BudgetDemand
{
    public int SumsPerRound { get; init; } = 1;

    public int MinPartsPerRound { get; init; } = 1;

    /// <summary>The largest share of a sum that prepares the training; null if the algorithm has no sums of its own.
    /// With such sums, it always counts the patients and corrects the mean risk.</summary>
    public double? PreparationShare { get; init; }
}

/// <param name="Count">The passes over the training rows in each round.</param>
/// <param name="GrowsForFewRows">Whether they are a default that is raised for a small dataset.</param>
internal sealed record RoundPasses(double Count, bool GrowsForFewRows = false);

/// <summary>How a simulation trains the models that it compares with the federated one.</summary>
/// <param name="MayStopEarly">Whether a fit counts although it has not converged.</param>
internal sealed record Baseline(TrainingAlgorithm Algorithm, EvaluationPlan Evaluation, bool MayStopEarly = false);
