using System.Collections.Immutable;
using FedActors.Client.JobFiles;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Datasets.Queries;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runners.Scripts;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>A job with its patients, checked and ready to run in a simulation.</summary>
/// <param name="Opened">Its job is the one that the federation gets. That job's own sums decide the rest.</param>
/// <param name="Notes">What the user should know before round 1, one sentence each.</param>
internal sealed record SimulatedJob(OpenedJob Opened, ImmutableArray<string> Notes)
{
    /// <summary>Null unless the job trains a model.</summary>
    public SimulatedTraining? Training { get; init; }

    /// <summary>The job with all that a hub will add to it.</summary>
    public AnalysisRun Run => Training?.Run ?? Opened.Run;

    /// <inheritdoc cref="OpenedJob.Source"/>
    public PatientSource Source => Opened.Source;

    /// <inheritdoc cref="OpenedJob.Cohort"/>
    public Cohort Cohort => Opened.Cohort;

    /// <inheritdoc cref="OpenedJob.Start"/>
    public GlobalModel? Start => Opened.Start;

    /// <summary>Reads the job and its patients, and decides what a federation would decide before it trains.</summary>
    /// <exception cref="FaultException">The job or its data do not allow a run.</exception>
    public static SimulatedJob Load(SimulationOptions options, CancellationToken cancellationToken) =>
        Load(options.OpenFile(), options, cancellationToken);

    /// <inheritdoc cref="Load(SimulationOptions, CancellationToken)"/>
    /// <param name="file">The file that the options name.</param>
    public static SimulatedJob Load(JobFile file, SimulationOptions options, CancellationToken cancellationToken) =>
        Prepare(OpenedJob.Open(file, options, cancellationToken).FitMasks(), options);

    /// <summary>The public number of patients of each hospital. In a simulation, it is the true one, but at least 1.
    /// A hospital without a selected patient takes part all the same.</summary>
    public Dictionary<HospitalId, long> CountPatients()
    {
        var trained = Training?.Data.Hospitals.ToDictionary(data => data.Hospital, data => data.Train.Units);
        return Cohort.Hospitals.ToDictionary(records => records.Hospital, records => Math.Max(1L, Count(records)));

        int Count(HospitalRecords own) => trained?.GetValueOrDefault(own.Hospital) ?? own.Train.Count + own.Test.Count;
    }

    /// <summary>FedActors' own trainer for each hospital.</summary>
    /// <remarks>Without differential privacy, the trainers of a training share its tables. With differential privacy, a
    /// trainer treats unexpected values differently, so it prepares its own tables.</remarks>
    public Dictionary<HospitalId, ITrainer> CreateTrainers()
    {
        if (Run.Context.HasNoise
            || Run.Limits.Validation > 0 || Training?.Data.Hospitals.Length != Cohort.Hospitals.Length)
            return Cohort.Hospitals.ToDictionary(
                records => records.Hospital, ITrainer (records) => new TabularTrainer(records));
        return Training.Data.Hospitals.ToDictionary(
            data => data.Hospital, ITrainer (data) =>
                new TabularTrainer(data.Train, data.Test.Rows > 0 ? data.Test : null));
    }

    /// <summary>The job's script or network for each hospital. If the job has none, FedActors' own trainers.</summary>
    /// <param name="folder">Where the scripts work.</param>
    /// <param name="log">Receives log messages about the scripts.</param>
    /// <param name="warn">Hears if a repeated round gives another update. Null: no round is repeated.</param>
    public Dictionary<HospitalId, ITrainer> CreateTrainers(string folder, Action<string> log, Action<string>? warn)
    {
        if (Opened.IsBuiltIn || Run.Model is not ITableModel model)
            return CreateTrainers();
        var design = model.Metadata.Design;
        var largest = Cohort.Hospitals.MaxBy(records => records.Train.Count)!.Hospital;
        return Cohort.Hospitals.ToDictionary(records => records.Hospital, CreateTrainer);

        ITrainer CreateTrainer(HospitalRecords own)
        {
            if (Opened.Runner is { } runner)
                return new NetworkTrainer(runner, model.Metadata, own);
            var patients =
                Opened.CreateFolder(
                    model, own.Train.KeepUsable(design), own.Test.KeepUsable(design),
                    own.Validation.KeepUsable(design));
            var workspace = Opened.File.CreateScriptWorkspace(Path.Combine(folder, own.Hospital.FileName), log);
            // All hospitals have the same Python here, so one of them checks the script.
            var isChecked = own.Hospital == largest;
            var trainer = new ScriptTrainer(workspace with { HasDryRun = isChecked }, patients);
            if (!isChecked || warn is null)
                return trainer;
            return new DeterminismCheck(trainer, Training!.Model.LateRound, warn);
        }
    }

    /// <summary>Makes the checks of a hospital with the default policy, and of a hub.</summary>
    /// <inheritdoc cref="Load(SimulationOptions, CancellationToken)" path="/exception"/>
    internal static SimulatedJob Prepare(OpenedJob opened, SimulationOptions options)
    {
        var notes = opened.Notes.ToList();
        DefaultLimits.Check(opened, notes);
        if (TrainableModel.Find(opened.Run.Model) is { } model)
        {
            var training = new TrainingSetup(opened, options, notes).Complete(model);
            return new SimulatedJob(training.Opened, [.. notes]) { Training = training };
        }
        opened.RequireHospitals(opened.Run);
        if (opened.Cohort.UnassignedRecords.Count > 0)
            notes.Add(
                Invariant(
                    $"Patients without a hospital are left out: {opened.Cohort.UnassignedRecords.Count:#,0}."));
        return new SimulatedJob(opened, [.. notes]);
    }
}
