using System.Collections.Immutable;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;
using FedActors.Runners.Scripts.Folders;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Runners.Scripts;

/// <summary>What the trainer of a script must know of a job.</summary>
/// <param name="Name">The name that the script gets.</param>
/// <param name="Hash">Identifies the job with all its settings and files.</param>
/// <param name="Folder">The job's lasting folder, relative to the workspace.</param>
/// <param name="Metrics">The metrics that the script may report.</param>
/// <param name="Files">The script's files.</param>
internal sealed record ScriptJob(
    string Name, Digest Hash, string Folder, ModelMetadata Model, ImmutableArray<Metric> Metrics,
    ImmutableArray<AttachedFile> Files)
{
    public TrainingScript Script => Model.Script!;

    /// <param name="model">A script computes it.</param>
    public static ScriptJob From(ITableModel model) => new(
        model.Context.ShortName, model.Hash, JobFolders.Name(model), model.Metadata, model.CustomMetrics,
        ScriptFiles.List(model.Context.Terms));
}
