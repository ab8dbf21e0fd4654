using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;

namespace FedActors.Core.Rounds;

/// <summary>A trainer with a hospital's patients.</summary>
/// <param name="Trained">Patients to train on.</param>
/// <param name="HeldOut">Patients to evaluate on.</param>
public sealed record LoadedTrainer(ITrainer Trainer, int Trained, int HeldOut)
{
    /// <summary>What the hospital should know of its data, one sentence each. No sentence contains a patient's
    /// value.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>Start weights that came with the hospital's own programs. The hospital accepts them.</summary>
    public ImmutableArray<Digest> Starts { get; init; } = [];

    /// <summary>The column that tells which rows belong to one patient. Null if each row is a patient.</summary>
    public string? PatientId { get; init; }
}

/// <summary>
/// What a node's program knows of its kind of trainer. A hospital opens trainers. A hub completes jobs that leave the
/// preparation of their inputs open.
/// </summary>
/// <param name="Open">Opens a hospital's trainer.</param>
/// <param name="Needed">The statistics job that must run before a job; null if the job leaves nothing open.</param>
/// <param name="Complete">The job with everything decided, from the result of its statistics job, or from nothing if it
/// needs none. Adds a sentence to the list for each column that it leaves out. Throws a
/// <see cref="Faults.FaultException"/> if the patients cannot be used.</param>
/// <param name="After">The statistics job that follows a job, for example to complete its model; null if none
/// follows.</param>
/// <param name="AddTo">Adds the result of that job to the model's result file.</param>
/// <param name="VersionOf">The SHA-256 that identifies the files of a hospital's own program.</param>
public sealed record TrainerKind(
    TrainerFactory Open, Func<JobPlan, JobPlan?> Needed,
    Func<JobPlan, ImmutableArray<double>, List<string>, JobPlan> Complete,
    Func<JobPlan, ImmutableArray<double>, JobPlan?> After, Action<JsonNode, ImmutableArray<double>> AddTo,
    Func<TrainerProgram, Digest> VersionOf);

/// <summary>Opens a hospital's trainer. The program that hosts the node chooses the trainer.</summary>
/// <param name="programs">The hospital's own programs, which train what the job asks them for.</param>
/// <param name="holdoutKey">Decides which patients are held out.</param>
public delegate LoadedTrainer TrainerFactory(PatientSource patients, HospitalPrograms programs, byte[] holdoutKey);

/// <param name="Folder">Where the programs work, below the node's data folder.</param>
/// <param name="Log">Receives log messages about the programs.</param>
public sealed record HospitalPrograms(ImmutableArray<TrainerProgram> All, string Folder, Action<string> Log);
