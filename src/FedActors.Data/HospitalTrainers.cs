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
/// <param name="settings">Describes the programs, and has the hospital's own log.</param>
public sealed class HospitalTrainers(
    TabularTrainer tables, ImmutableSortedDictionary<string, ProgramTrainer> programs, HospitalPrograms settings)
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
        var (trainers, ofPrograms) = Open(new TabularTrainer(Nobody, Nobody), programs, NoFiles);
        var store = new SnapshotStore(snapshots.Path, snapshots.Flush);
        var data = new HospitalDatasets(datasets, trainers, holdoutKey, store, programs.Log);
        var notes = new List<string>();
        var findings = datasets.Select(dataset => data.Check(dataset, notes)).ToImmutableArray();
        return new LoadedTrainer(data, findings) { Notes = [.. notes, .. ofPrograms], HasStart = trainers.HasStart };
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

    /// <summary>The node's trainer, and what its log should say.</summary>
    /// <exception cref="FaultException">A file of a program cannot be read.</exception>
    public static (HospitalTrainers Trainer, ImmutableArray<string> Notes) Open(
        TabularTrainer tables, HospitalPrograms programs, PatientFolder patients)
    {
        var all = programs.All.ToImmutableSortedDictionary(program => program.Name, program => new ProgramTrainer(
            program, patients, Path.Combine(programs.Folder, program.Name), programs.Log));
        // A hospital learns of unreadable start weights now, and not from its first job.
        foreach (var program in programs.All)
            _ = ProgramFiles.StartOf(program);
        var descriptions = programs.All.Where(program => !program.Command.IsEmpty)
            .SelectMany(program => Describe(program, programs.Folder));
        return (new HospitalTrainers(tables, all, programs),
            [.. descriptions, .. all.Values.SelectMany(one => one.WhatIsNotEnforced())]);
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
        if (next is ProgramTrainer own && !own.HasAccepted(job)
            && UseNewestSettings(own, job.Model.Trainer) is { } fault)
            return new Readiness(fault, 0);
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
                settings.Log($"Trainer trusted: the epsilon of '{job.Name}' holds only if the program keeps the groups "
                    + $"apart. {sentence}");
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

    private static IEnumerable<string> Describe(TrainerProgram program, string folder)
    {
        var output = $"Its output goes to {Path.Combine(folder, program.Name, ProgramProcess.LogFile)}.";
        if (program.Files.IsEmpty)
            yield return $"The training program '{program.Name}' lists no files, so no SHA-256 identifies it. {output}";
        else
        {
            var version = ProgramFiles.DigestOf(program);
            yield return $"The files of the training program '{program.Name}' have the SHA-256 {version}. {output}";
            if (!program.Approves(version))
                yield return $"The installed version of the training program '{program.Name}' is not approved, so no "
                    + $"job runs it. {ProgramVersions.AdviseApproval(version)}";
        }
        yield return ProgramLimits.Describe(program);
        if (Sandbox.DescribeGap(program) is { } gap)
            yield return gap;
    }

    // The hub reads the fault, so only the hospital's log quotes the node file.
    private Fault? UseNewestSettings(ProgramTrainer trainer, string name)
    {
        try
        {
            var program = settings.ReadAgain().FirstOrDefault(program => program.Name == name);
            if (program is null)
                return Refuse("The node file no longer has this trainer.");
            if (!trainer.TryUse(program))
                return Refuse("The trainer's key folder has changed. This change needs a restart of the node.");
            return null;
        }
        catch (FaultException e)
        {
            return Refuse(e.Message);
        }

        Fault Refuse(string reason)
        {
            settings.Log($"New jobs cannot use the training program '{name}': {reason}");
            return new Fault(FaultNumber.TrainerMissing,
                $"This hospital cannot use its settings for the training program '{name}'.", "node.hospital.trainers",
                "The hospital's log says why.");
        }
    }

    private bool HasStart(Digest start)
    {
        try
        {
            return HasPrograms && settings.ReadAgain().Any(program => StartsFrom(program, start));
        }
        catch (FaultException e)
        {
            settings.Log($"New jobs cannot use the training programs: {e.Message}");
            return false;
        }
    }

    private bool StartsFrom(TrainerProgram program, Digest start)
    {
        try
        {
            return ProgramFiles.StartOf(program) == start;
        }
        catch (FaultException e)
        {
            settings.Log(e.Message);
            return false;
        }
    }
}
