using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Data.Programs;

namespace FedActors.Data;

/// <summary>All trainers of a hospital's node. The job says which one trains.</summary>
/// <param name="tables">For the models that FedActors trains.</param>
/// <param name="programs">The hospital's own programs, by name.</param>
/// <param name="log">The hospital's own log.</param>
public sealed class HospitalTrainers(
    TabularTrainer tables, ImmutableSortedDictionary<string, ProgramTrainer> programs, Action<string> log)
    : ITrainer, IClipsPatients, ITrainsGroups, ITrainsTables
{
    private static readonly Records Nobody = new(new Table([], 0), [], []);
    private static readonly PatientFolder NoFiles = new(Nobody, Nobody, new PatientSource("", ""));

    private TabularTrainer _tables = tables;
    private ITrainer _current = tables;

    /// <summary>For nodes whose patients are in tables.</summary>
    public static TrainerKind Kind { get; } = new(Load, AnalysisCatalog.Create, ProgramFiles.DigestOf);

    internal bool HasPrograms => !programs.IsEmpty;

    /// <summary>Checks a hospital's datasets, and opens its trainers. See <see cref="TrainerFactory"/>.</summary>
    /// <exception cref="FaultException">A file of a program cannot be read.</exception>
    public static LoadedTrainer Load(
        ImmutableArray<DatasetPlan> datasets, HospitalPrograms programs, byte[] holdoutKey, SnapshotFolder snapshots)
    {
        var (trainers, ofPrograms, starts) = Open(new TabularTrainer(Nobody, Nobody), programs, NoFiles);
        var store = new SnapshotStore(snapshots.Path, snapshots.Flush);
        var data = new HospitalDatasets(datasets, trainers, holdoutKey, store, programs.Log);
        var notes = new List<string>();
        var findings = datasets.Select(dataset => data.Check(dataset, notes)).ToImmutableArray();
        return new LoadedTrainer(data, findings) { Notes = [.. notes, .. ofPrograms], Starts = starts };
    }

    /// <summary>Frees the patients of the last job, before those of the next one are read.</summary>
    internal void Forget()
    {
        Use(new TabularTrainer(Nobody, Nobody));
        Use(NoFiles);
    }

    internal void Use(TabularTrainer ofJob) => _current = _tables = ofJob;

    internal void Use(PatientFolder ofJob)
    {
        foreach (var program in programs.Values)
            program.Use(ofJob);
    }

    /// <summary>The node's trainer, what its log should say, and the start weights among the programs' files.</summary>
    /// <exception cref="FaultException">A file of a program cannot be read.</exception>
    public static (HospitalTrainers Trainer, ImmutableArray<string> Notes, ImmutableArray<Digest> Starts) Open(
        TabularTrainer tables, HospitalPrograms programs, PatientFolder patients)
    {
        var all = programs.All.ToImmutableSortedDictionary(program => program.Name, program => new ProgramTrainer(
            program, patients, Path.Combine(programs.Folder, program.Name), programs.Log));
        return (new HospitalTrainers(tables, all, programs.Log),
            [
                .. programs.All.Where(program => !program.Command.IsEmpty).Select(program =>
                    (program.Files.IsEmpty
                        ? $"The training program '{program.Name}' lists no files, so no SHA-256 identifies it. "
                        : $"The files of the training program '{program.Name}' have the SHA-256 "
                            + $"{ProgramFiles.DigestOf(program)}. ")
                    + $"Its output goes to {Path.Combine(programs.Folder, program.Name, ProgramProcess.LogFile)}."),
                .. all.Values.SelectMany(one => one.WhatIsNotEnforced()),
            ],
            [.. programs.All.Select(ProgramFiles.StartOf).OfType<Digest>()]);
    }

    /// <inheritdoc />
    public TabularTrainer Tables => _tables;

    /// <inheritdoc />
    public int Patients => ((IClipsPatients)_current).Patients;

    /// <inheritdoc />
    public async ValueTask<Readiness> PrepareAsync(JobPlan job, CancellationToken stop)
    {
        var next = job.Model.Kind != ModelKind.External ? _tables
            : programs.TryGetValue(job.Model.Trainer, out var program) ? (ITrainer)program
            : null;
        if (next is null)
            return new Readiness(TabularTrainer.NoProgram(job.Model), 0);
        // The node takes a network's result for a sum of clipped gradients. So the hub may not choose any program.
        if (job.Model.Network.Length > 0 && next is ProgramTrainer { TrainsNetworks: false })
            return new Readiness(new Fault(FaultNumber.HospitalUnfit,
                $"The job declares a network, but the trainer '{job.Model.Trainer}' is not fedactors-torch.",
                "job.model.trainer", "Install fedactors-torch as docs/images.md says, or remove the network."), 0);
        // The program of an earlier job would keep its memory, its GPUs and its copy of the patients.
        foreach (var other in programs.Values.Where(other => other != next))
            await other.RestAsync();
        _current = next;
        if (job.Privacy.Groups is not null && next is ProgramTrainer trusted)
        {
            foreach (var sentence in trusted.WhatIsNotEnforced())
                log($"Trainer trusted: the epsilon of '{job.Name}' holds only if the program keeps the groups apart. "
                    + $"{sentence}");
        }
        return await next.PrepareAsync(job, stop);
    }

    /// <inheritdoc />
    public ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken stop) =>
        _current.TrainAsync(task, update, stop);

    /// <inheritdoc />
    public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop) =>
        _current.PredictAsync(model, stop);

    /// <inheritdoc />
    public ValueTask ClippedSumAsync(
        ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
        CancellationToken stop) => ((IClipsPatients)_current).ClippedSumAsync(model, patients, clip, sum, stop);

    /// <inheritdoc />
    public ValueTask TrainGroupAsync(TrainingTask task, int group, Memory<byte> update, CancellationToken stop) =>
        ((ITrainsGroups)_current).TrainGroupAsync(task, group, update, stop);

    /// <inheritdoc />
    public async ValueTask DisposeAsync()
    {
        foreach (var program in programs.Values)
            await program.DisposeAsync();
        await _tables.DisposeAsync();
    }
}
