using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Datasets;
using FedActors.Protocol.Faults;
using FedActors.Runners.Jobs;
using FedActors.Runners.Scripts;

namespace FedActors.Runners.Patients;

/// <summary>A hospital's datasets, checked and ready for jobs.</summary>
/// <param name="Datasets">What a check of each dataset has found.</param>
public sealed record LoadedDatasets(IHospitalData Data, ImmutableArray<CheckedDataset> Datasets)
{
    /// <summary>The training patients of the largest dataset; 0 if no dataset can be used.</summary>
    public int Trained => Datasets.Select(dataset => dataset.Trained).DefaultIfEmpty().Max();

    /// <summary>What the hospital should know of its data, one sentence each. No sentence contains a patient's
    /// value.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>Checks a hospital's datasets, and prepares to open jobs on them.</summary>
    /// <inheritdoc cref="DatasetLoader" path="/param"/>
    public static LoadedDatasets Load(
        ImmutableArray<DatasetOptions> datasets, RunnerOptions runnerOptions, byte[] holdoutKey,
        SnapshotFolder snapshots)
    {
        var trainers = new HospitalTrainers(runnerOptions, TimeProvider.System);
        var data = new HospitalDatasets(trainers, new SnapshotStore(snapshots), runnerOptions.Log);
        var notes = new List<string>();
        var checks = datasets.Select(dataset => HospitalDatasets.Check(dataset, holdoutKey, notes)).ToImmutableArray();
        notes.AddRange(runnerOptions.Environments.SelectMany(HospitalTrainers.Describe));
        return new LoadedDatasets(data, checks) { Notes = [.. notes] };
    }
}

/// <param name="Trained">Patients to train on.</param>
/// <param name="HeldOut">Patients to evaluate on.</param>
/// <param name="Faults">Why the dataset gives no snapshot now; empty if it gives one.</param>
public sealed record CheckedDataset(string Name, int Trained, int HeldOut, ImmutableArray<Fault> Faults)
{
    /// <summary>What prevents a snapshot as soon as somebody opts out; null if nothing does.</summary>
    public Fault? ObstacleToOptOuts { get; init; }
}

/// <summary>Loads a hospital's datasets. Tests replace it with synthetic data.</summary>
/// <param name="runnerOptions">What the node needs to run scripts and networks.</param>
/// <param name="holdoutKey">Decides which patients are held out.</param>
/// <param name="snapshots">The folder of the studies' snapshots.</param>
public delegate LoadedDatasets DatasetLoader(
    ImmutableArray<DatasetOptions> datasets, RunnerOptions runnerOptions, byte[] holdoutKey, SnapshotFolder snapshots);
