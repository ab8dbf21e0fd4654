using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Datasets;
using FedActors.Protocol.Faults;
using FedActors.Runners.Scripts;

namespace FedActors.Runners.Patients;

/// <summary>A hospital's datasets and trainers.</summary>
/// <param name="Datasets">What a check of each dataset has found.</param>
public sealed record LoadedTrainer(IHospitalData Data, ImmutableArray<CheckedDataset> Datasets)
{
    /// <summary>The training patients of the largest dataset; 0 if no dataset can be used.</summary>
    public int Trained => Datasets.Select(dataset => dataset.Trained).DefaultIfEmpty().Max();

    /// <summary>What the hospital should know of its data, one sentence each. No sentence contains a patient's
    /// value.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];
}

/// <param name="Trained">Patients to train on.</param>
/// <param name="HeldOut">Patients to evaluate on.</param>
/// <param name="Faults">Why the dataset gives no snapshot now; empty if it gives one.</param>
public sealed record CheckedDataset(string Name, int Trained, int HeldOut, ImmutableArray<Fault> Faults);

/// <summary>Opens a hospital's trainer. The program that hosts the node chooses the trainer.</summary>
/// <param name="runnerOptions">What the node needs to run scripts and networks.</param>
/// <param name="holdoutKey">Decides which patients are held out.</param>
/// <param name="snapshots">The folder of the studies' snapshots.</param>
public delegate LoadedTrainer TrainerFactory(
    ImmutableArray<DatasetOptions> datasets, RunnerOptions runnerOptions, byte[] holdoutKey, SnapshotFolder snapshots);
