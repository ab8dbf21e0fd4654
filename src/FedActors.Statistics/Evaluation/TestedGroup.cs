namespace FedActors.Statistics.Evaluation;

/// <summary>What the exact sums say of one group of tested patients.</summary>
/// <param name="Metrics">With their counts.</param>
/// <param name="Cells">Of the metrics, as if no other group were tested.</param>
/// <param name="Outputs">One for each class or label, one for yes or no, and else none.</param>
internal sealed record TestedGroup(
    string Level, double Patients, EvaluatedMetrics Metrics, MetricCells Cells, OutputSums[] Outputs);
