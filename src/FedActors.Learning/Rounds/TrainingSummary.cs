namespace FedActors.Learning.Rounds;

/// <param name="Rounds">The rounds that improved the model.</param>
/// <param name="L2">The weight of the penalty.</param>
public sealed record TrainingSummary(string Algorithm, int Rounds, double L2, long Seed);
