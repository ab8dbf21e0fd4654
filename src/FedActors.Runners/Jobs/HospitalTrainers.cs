using FedActors.Core.Steps;
using FedActors.Datasets.Queries;
using FedActors.Learning.Export;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runners.Networks;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts;
using FedActors.Runners.Scripts.Folders;

namespace FedActors.Runners.Jobs;

/// <summary>The scripts and networks of a hospital's node. Gives each job its own trainer. Thread-safe.</summary>
public sealed class HospitalTrainers : IAsyncDisposable
{
    private readonly RunnerOptions _settings;
    private readonly RunningScripts _running;
    private readonly WorkFolderSweep _sweep;

    /// <param name="clock">Decides when old files are deleted.</param>
    internal HospitalTrainers(RunnerOptions settings, TimeProvider clock)
    {
        _settings = settings;
        _running = new RunningScripts(settings);
        _sweep = new WorkFolderSweep(settings, Jobs, clock);
    }

    internal OpenJobs Jobs { get; } = new();

    internal GpuPool Gpus { get; init; } = GpuPool.FindOnThisMachine();

    /// <inheritdoc />
    public async ValueTask DisposeAsync()
    {
        await _sweep.DisposeAsync();
        await Jobs.DisposeAsync();
    }

    /// <summary>The trainer of a job's script. It starts no process yet, and writes no file.</summary>
    /// <exception cref="FaultException">The node lacks the environment.</exception>
    internal ITrainer OpenScript(AnalysisRun run, PatientFolder patients)
    {
        var environment = FindEnvironment(((ITableModel)run.Model!).Metadata.Environment);
        var folder = Path.Combine(_settings.Folder, environment.Name, WorkFolder.Name(run.Hash));
        var workspace =
            new ScriptWorkspace(folder, environment, file => _settings.ReadFile(run.Context.Terms.Study, file), Log)
            {
                HasDryRun = true,
                Gpus = Gpus,
            };
        return new JobScript(new ScriptTrainer(workspace, patients), _running);

        void Log(string text) => _settings.Log($"Job {run.Context.Name}: {text}");
    }

    /// <summary>The runner of a job's network. It starts no process yet.</summary>
    /// <exception cref="FaultException">The node lacks the environment, or the file is not that of the job.</exception>
    internal INetworkRunner OpenRunner(ITableModel job, PatientSource source)
    {
        var model = job.Metadata;
        var environment = FindEnvironment(model.Environment);
        var file = job.Context.Terms.FindFile(AttachedFile.Network)!;
        var graph = _settings.LocateFile(job.Context.Terms.Study, file);
        if (!File.Exists(graph))
            throw new FaultException(new Fault(NetworkFaults.NetworkUnfit,
                "The network file did not arrive with the job.", "job.model.file", "Submit the job again."));
        if (NetworkFile.Check(NetworkFile.ReadOutline(graph, file.Sha256), model) is { } untrue)
            throw new FaultException(untrue);
        var task = new RunnerJob(model.Network!, graph, source.Folders)
        {
            IsPrivate = job.Context.HasNoise,
            Trains = !job.OnlyEvaluates,
        };
        return new PythonRunner(environment, task, text => _settings.Log($"Job {job.Context.Name}: {text}"), Gpus);
    }

    /// <summary>What the node's log should say about an environment when the node starts.</summary>
    internal static IEnumerable<string> Describe(PythonEnvironment environment)
    {
        yield return ProcessLimits.Describe(environment);
        if (environment.Gpus == 0 && !GpuPool.FindOnThisMachine().Cards.IsEmpty)
            yield return $"This machine has a GPU, but jobs in the environment '{environment.Name}' see none. To give "
                + "them one, set gpus = 1 there.";
        if (Sandbox.DescribeMissingIsolation(environment) is { } gap)
            yield return gap;
    }

    private PythonEnvironment FindEnvironment(string name) =>
        _settings.Environments.FirstOrDefault(environment => environment.Name == name)
            ?? throw new FaultException(EnvironmentCheck.DescribeMissing(name));
}
