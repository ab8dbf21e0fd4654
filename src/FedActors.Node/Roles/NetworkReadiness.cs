using System.Diagnostics;
using FedActors.Core.Steps;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Runners.Networks;
using FedActors.Runners.Processes;

namespace FedActors.Node.Roles;

/// <summary>Finds out whether a hospital can run the network or the script of a job. It executes nothing of the job,
/// and never waits for a process. Not thread-safe.</summary>
/// <param name="cancellationToken">Ends the checks of environments.</param>
internal sealed class NetworkReadiness(HospitalNode node, CancellationToken cancellationToken)
{
    private const int MaxRemembered = 1024;

    // Many jobs can name one file.
    private const int MaxOutlines = 16;

    // The operator may install a missing package while the node runs.
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);

    private readonly LruCache<Digest, ModelMetadata?> _models = new(MaxRemembered);
    private readonly LruCache<Digest, Fault?> _descriptions = new(MaxRemembered);
    private readonly LruCache<Digest, NetworkOutline?> _outlines = new(MaxOutlines);
    private readonly Dictionary<string, Trial> _trials = [];                    // by the name of the environment

    /// <summary>Hears that the check of an environment has ended.</summary>
    public required Action OnChecked { get; init; }

    /// <summary>Why the job's environment cannot run it. Null if it can, or if the job needs none.</summary>
    /// <param name="undecided">The answer until the environment's first check has ended.</param>
    public Fault? CheckEnvironment(CompiledJob job, Fault undecided)
    {
        if (FindModel(job) is not { } model)
            return null;
        var name = model.Environment;
        if (node.Settings.Environments.FirstOrDefault(
            pythonEnvironment => pythonEnvironment.Name == name) is not { } environment)
            return Refuse(EnvironmentCheck.DescribeMissing(name));
        // A script need not use PyTorch.
        if (model.Script is not null)
            return Refuse(EnvironmentRules.FindObstacle(environment));
        if (!_trials.TryGetValue(name, out var trial) || trial.IsDue)
        {
            var check =
                Task.Run(async () => Refuse((await EnvironmentCheck.RunAsync(environment, cancellationToken)).Fault));
            _ = check.ContinueWith(_ => OnChecked(), TaskScheduler.Default);
            trial = _trials[name] = new Trial(check, Earlier: trial?.Fault ?? undecided);
        }
        return trial.Fault;
    }

    /// <summary>A fault if the job's description of its network is not true. Its files must have arrived.</summary>
    public Fault? CheckDescription(CompiledJob job)
    {
        var graph = job.Terms.FindFile(AttachedFile.Network);
        if (graph is null || FindModel(job) is not { Network: not null } model)
            return null;
        var path = new FileStore(node.Data).Locate(job.Terms.Study, graph);
        return _descriptions.GetOrAdd(job.Hash, () => Refuse(CheckFile(path, graph.Sha256, model)));
    }

    // The fault leaves the hospital, and its place is a path there.
    private static Fault? Refuse(Fault? cause) =>
        cause is null ? null : new Fault(JobFaults.CannotRunNetwork, UntrustedText.Sanitize(cause.What), "", cause.Fix);

    private Fault? CheckFile(string path, Digest hash, ModelMetadata model)
    {
        try
        {
            return NetworkFile.Check(_outlines.GetOrAdd(hash, () => NetworkFile.ReadOutline(path, hash)), model);
        }
        // A stranger's file can cause any exception, and must not stop the checks of other jobs.
        catch (Exception e)
        {
            return new Fault(JobFaults.CannotRunNetwork,
                $"The network's file cannot be read: {UnexpectedError.Locate(e)}.", "", "Export the network again.");
        }
    }

    private ModelMetadata? FindModel(CompiledJob job) => _models.GetOrAdd(job.Hash, () =>
    {
        try
        {
            var run = AnalysisRun.Open(job, node.Analyses.Create);
            return run is { Limits.StartsProcess: true, Model: ITableModel model } ? model.Metadata : null;
        }
        catch (FaultException)
        {
            return null;                                                        // the judge refuses such a job
        }
    });

    /// <param name="Earlier">The answer while the check runs.</param>
    private sealed record Trial(Task<Fault?> Check, Fault Earlier)
    {
        private readonly Stopwatch _age = Stopwatch.StartNew();

        public Fault? Fault => Check.IsCompletedSuccessfully ? Check.Result : Earlier;

        public bool IsDue => Check.IsCompleted && Fault is not null && _age.Elapsed > RetryInterval;
    }
}
