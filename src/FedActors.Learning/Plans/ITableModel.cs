using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Learning.Models;
using FedActors.Protocol.Cryptography;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Learning.Plans;

/// <summary>The weights of a job that predict a target from a table of patients. A hospital needs no more to choose
/// the rows and the script for them. The job may train the weights, or only evaluate them.</summary>
public interface ITableModel : IJobModel
{
    JobContext Context { get; }

    /// <summary>Identifies the job, whatever its sums have decided.</summary>
    Digest Hash { get; }

    ModelMetadata Metadata { get; }

    /// <summary>Whether the job evaluates a finished model on all its patients.</summary>
    bool OnlyEvaluates { get; }

    /// <summary>The columns that only divide the test into subgroups. The script does not get them, so they
    /// cannot change its model.</summary>
    ImmutableArray<string> WithheldColumns { get; }

    /// <summary>The metrics that the script may report.</summary>
    ImmutableArray<Metric> CustomMetrics { get; }

    /// <summary>The <see cref="CustomMetrics"/>, then the metrics of the target.</summary>
    ImmutableArray<Metric> ListMetrics();
}
