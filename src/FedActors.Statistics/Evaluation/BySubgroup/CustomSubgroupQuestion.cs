using System.Collections.Immutable;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Evaluation.BySubgroup;

/// <summary>The <see cref="MetricSums"/> of a script or a mask, once for each level of each subgroup.</summary>
/// <param name="metrics">The empty sums of one group.</param>
/// <param name="levels">For each variable: its levels without the small ones. Empty if it is left out.</param>
internal sealed class CustomSubgroupQuestion(
    ImmutableArray<MetricSums> metrics, EvaluationSubgroups subgroups,
    ImmutableArray<ImmutableArray<EvaluatedLevel>> levels)
{
    private int GroupLength => MetricSums.Length * metrics.Length;

    public TableQuestion CreateQuestion(Predictor predict)
    {
        var length = GroupLength * levels.Sum(own => own.Length);
        return new TableQuestion(length, async (patients, cancellationToken) =>
        {
            var rows = await predict.RepeatAsync(patients, cancellationToken);
            var counts = new double[length];
            MetricSums.Write(ListSums(rows, patients), counts);
            return counts;
        });
    }

    /// <summary>For each level of one variable: the sums of each metric.</summary>
    public List<MetricSums[]> Read(int variable, double[] totals)
    {
        var first = levels.Take(variable).Sum(own => own.Length);
        var groups = totals.Chunk(GroupLength).Skip(first).Take(levels[variable].Length);
        return [.. groups.Select(ReadGroup)];
    }

    private MetricSums[] ReadGroup(double[] totals) => [.. MetricSums.Read(metrics, totals)];

    // Group after group, and in each group metric after metric.
    private IEnumerable<MetricSums> ListSums(Predictions rows, JobPatients patients)
    {
        if (rows.CustomMetricSums.IsEmpty)
            yield break;
        foreach (var (variable, own) in subgroups.Variables.Zip(levels))
        {
            var assigned = variable.Assign(rows.TableRows, patients.Train.Table);
            foreach (var level in own)
            {
                int[] members =
                [
                    .. assigned.Index().Where(row => row.Item == level.Index)
                        .Select(row => rows.CountPatients(row.Index + 1) - 1).Distinct(),
                ];
                for (var metric = 0; metric < metrics.Length; metric++)
                    yield return Add(rows, metric, members);
            }
        }
    }

    private MetricSums Add(Predictions rows, int metric, int[] patients)
    {
        var values = rows.CustomMetricValues[metric];
        if (values.Length == 0)
            return metrics[metric] with { Tested = patients.Length };
        return metrics[metric].WithValues(Array.ConvertAll(patients, patient => values[patient]));
    }
}
