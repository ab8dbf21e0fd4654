using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Data.Networks;
using FedActors.Data.Processes;
using FedActors.Data.Programs;
using FedActors.Data.Queries;
using FedActors.Learning.Export;
using FedActors.Learning.Networks;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Data;

/// <summary>The training programs of a hospital's node. Gives each job its own trainer. Thread-safe.</summary>
public sealed class HospitalTrainers : IAsyncDisposable
{
    private readonly HospitalPrograms _settings;
    private readonly RunningPrograms _running;
    private readonly ImmutableDictionary<string, MeetingFolder> _meetings;      // by the name of the program
    private readonly WorkFolderSweep _sweep;

    /// <param name="clock">Decides when old files are deleted.</param>
    internal HospitalTrainers(HospitalPrograms settings, TimeProvider clock)
    {
        _settings = settings;
        _running = new RunningPrograms(settings);
        _meetings = settings.All.Where(program => program.IsAttached).ToImmutableDictionary(
            program => program.Name, program => new MeetingFolder(program.Meets, clock, settings));
        _sweep = new WorkFolderSweep(settings, Jobs, [.. _meetings.Values], clock);
    }

    internal bool HasPrograms => !_settings.All.IsEmpty;

    internal OpenJobs Jobs { get; } = new();

    internal GpuPool Gpus { get; init; } = GpuPool.FindOnThisMachine();

    /// <summary>Checks a hospital's datasets, and opens its trainers. See <see cref="TrainerFactory"/>.</summary>
    /// <exception cref="FaultException">A file of a program cannot be read.</exception>
    public static LoadedTrainer Load(
        ImmutableArray<DatasetPlan> datasets, HospitalPrograms programs, byte[] holdoutKey, SnapshotFolder snapshots)
    {
        var ofPrograms = CheckPrograms(programs);
        var trainers = new HospitalTrainers(programs, TimeProvider.System);
        var data = new HospitalDatasets(trainers, new SnapshotStore(snapshots), programs.Log);
        var notes = new List<string>();
        var findings = datasets.Select(dataset => data.Check(dataset, holdoutKey, notes)).ToImmutableArray();
        return new LoadedTrainer(data, findings) { Notes = [.. notes, .. ofPrograms] };
    }

    /// <inheritdoc />
    public async ValueTask DisposeAsync()
    {
        await _sweep.DisposeAsync();
        await Jobs.DisposeAsync();
        foreach (var meeting in _meetings.Values)
            await meeting.DisposeAsync();
    }

    /// <summary>Makes the trainer of one job. Starts no program, and writes no file.</summary>
    /// <param name="tables">Trains the models of FedActors. It refuses the job of an unknown program.</param>
    /// <param name="listPatients">Called only if a program trains the job.</param>
    internal ITrainer Open(AnalysisRun run, TabularTrainer tables, Func<ITableModel, PatientFolder> listPatients)
    {
        if (run.Model is not ITableModel { Facts.Program: { } wanted } job)
            return tables;
        var program = _settings.All.FirstOrDefault(program => program.Name == wanted.Name);
        if (program is null)
            return tables;
        var home = Path.Combine(_settings.Folder, program.Name);
        var meeting = _meetings.GetValueOrDefault(program.Name);
        var site = new ProgramSite(Path.Combine(home, WorkFolder.Name(run.Hash)), _settings.Log)
        {
            Gpus = Gpus,
            Archive = home,
            ConfirmTime = _settings.ConfirmTime,
            IsShared = meeting is not null,
        };
        var turns = meeting ?? (IProgramTurns)_running;
        return new JobProgram(new ProgramTrainer(program, listPatients(job), site), turns, _settings);
    }

    /// <summary>The runner of a job's network. It starts no process yet.</summary>
    /// <exception cref="FaultException">The node lacks the environment, or the file is not that of the job.</exception>
    internal INetworkRunner OpenRunner(ITableModel job, PatientSource source)
    {
        var model = job.Facts;
        var environment = _settings.Environments.FirstOrDefault(one => one.Name == model.Environment)
            ?? throw new FaultException(EnvironmentCheck.DescribeMissing(model.Environment));
        var file = job.Job.Terms.FindFile(AttachedFile.Network)!;
        var graph = _settings.LocateFile(job.Job.Terms.Study, file);
        if (!File.Exists(graph))
            throw new FaultException(new Fault(NetworkFaults.NetworkUnfit,
                "The network's file has not come with the job.", "job.model.file", "Submit the job again."));
        if (NetworkFile.Check(NetworkFile.ReadOutline(graph, file.Sha256), model) is { } untrue)
            throw new FaultException(untrue);
        var task = new RunnerJob(model.Network!, graph, source.Folders)
        {
            IsPrivate = job.Job.HasNoise,
            Trains = !job.OnlyEvaluates,
        };
        return new PythonRunner(environment, task, text => _settings.Log($"Job {job.Job.Name}: {text}"));
    }

    // Returns what the node's log should say.
    private static ImmutableArray<string> CheckPrograms(HospitalPrograms programs)
    {
        var descriptions = programs.All.Where(program => !program.IsAttached)
            .SelectMany(program => Describe(program, programs.Folder));
        return [.. descriptions, .. programs.All.Select(DescribeMissingIsolation).OfType<string>()];
    }

    /// <summary>Null if this machine isolates the program.</summary>
    internal static string? DescribeMissingIsolation(TrainerProgram program)
    {
        if (program.IsAttached)
            return $"The hospital itself starts the training program '{program.Name}'. "
                + "The node does not know which code runs, and does not limit what this code reads, writes or sends.";
        if (!Sandbox.IsHere)
            return $"The training program '{program.Name}' is not isolated, because bubblewrap (bwrap) is missing or "
                + "does not work here. The program can use the network, and can read and change all that the node's "
                + "user can: keys, privacy ledger, other patients. On Linux, install bubblewrap and allow user "
                + "namespaces.";
        return null;
    }

    private static IEnumerable<string> Describe(TrainerProgram program, string folder)
    {
        var output = $"Its output goes to {ProgramProcess.LogFile} in each job's folder below "
            + $"{Path.Combine(folder, program.Name)}.";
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
        if (program.DescribeHiddenGpus() is { } hidden)
            yield return hidden;
        if (Sandbox.DescribeGap(program) is { } gap)
            yield return gap;
    }
}
