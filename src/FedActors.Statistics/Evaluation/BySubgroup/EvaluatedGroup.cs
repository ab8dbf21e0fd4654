using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Statistics.Evaluation.BySubgroup;

/// <summary>What the exact sums say of one group of tested patients.</summary>
/// <param name="Metrics">With their counts.</param>
/// <param name="Outputs">One for each class or label, one for yes or no, and otherwise none.</param>
internal sealed record EvaluatedGroup(string Level, double Patients, EvaluatedMetrics Metrics, OutputSums[] Outputs);

/// <summary>A level of a subgroup that has enough tested patients for estimates of its own.</summary>
/// <param name="Index">In <see cref="SubgroupVariable.Levels"/>.</param>
internal sealed record EvaluatedLevel(string Name, int Index);
