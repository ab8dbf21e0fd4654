using System.Collections.Immutable;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Formulas;

namespace FedActors.Data.Programs;

/// <summary>What the trainer of a program must know of a job.</summary>
/// <param name="Name">The name that the program gets.</param>
/// <param name="Hash">Identifies the job with all its settings.</param>
/// <param name="Folder">The job's lasting folder, relative to the trainer's folder.</param>
/// <param name="Metrics">The metrics that the program may report.</param>
internal sealed record ProgramJob(
    string Name, Digest Hash, string Folder, ModelFacts Model, ImmutableArray<Metric> Metrics)
{
    /// <summary>Which program the job wants, and its settings.</summary>
    public NamedProgram Program => Model.Program!;

    /// <param name="model">A program computes it.</param>
    public static ProgramJob From(ITableModel model) => new(
        model.Job.ShortName, model.Hash, JobFolders.Name(model), model.Facts, model.OwnMetrics);
}
