using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Evaluation;
using FedActors.Runners.Scripts.Folders;
using FedActors.Runners.Scripts.Tasks;
using FedActors.Statistics.Evaluation;

namespace FedActors.Runners.Scripts;

/// <summary>
/// Trains and tests models with a script. One call at a time. A task either trains or tests. A script
/// that trains gets no test patient. A script that tests must not train: see <see cref="EvaluatedWeights"/>.
/// </summary>
public sealed class ScriptTrainer : ITrainer
{
    private readonly PatientFolder _all;
    private readonly ScriptWorkspace _workspace;
    private PatientFolder _patients;                                            // those of the job
    private ScriptJob? _job;
    private bool _hasPassedControl;

    public ScriptTrainer(ScriptWorkspace workspace, PatientFolder patients)
    {
        _all = patients;
        _patients = patients;
        _workspace = workspace with { Folder = Path.GetFullPath(workspace.Folder) };
        Tasks = new TaskRunner(_workspace, new ScriptFaults(_workspace, patients.MayQuote));
    }

    /// <summary>The full path of the folder where the script works.</summary>
    internal string Folder => _workspace.Folder;

    internal bool UsesGpus => _workspace.Environment.Gpus > 0;

    internal TaskRunner Tasks { get; }

    private ScriptJob Job => _job ?? throw new InvalidOperationException("The trainer was not prepared for a job.");

    /// <summary>Ends the scripts that a killed node has left running.</summary>
    /// <param name="trainers">The folder with one folder for each environment. It need not exist.</param>
    public static async Task EndAbandonedAsync(string trainers)
    {
        foreach (var folder in WorkFolder.ListAll(trainers))
            await WorkFolder.EndProcessesAsync(folder);
    }

    /// <inheritdoc />
    public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) => new(Prepare(job));

    private Readiness Prepare(ITableModel job)
    {
        _job = ScriptJob.From(job);
        Tasks.ForgetPatients();
        if ((EnvironmentRules.FindObstacle(_workspace.Environment, _workspace.Gpus) ?? SelectPatients(_job))
            is { } fault)
            return new Readiness(fault, 0);
        // A simulation says this once for all hospitals.
        if (!_all.MayQuote && _all.Trained > 0 && _all.WithoutTarget(_job.Model) is { } note)
            _workspace.Log(note);
        return new Readiness(null, _patients.Trained);
    }

    /// <inheritdoc />
    public async ValueTask<TrainingResult> TrainAsync(
        TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
    {
        var job = ScriptJob.From(task.Plan);
        if (HasNobody())
        {
            update.Span.Clear();
            return TrainingResult.WithoutPatients;
        }
        var training = new ScriptTask(job, TaskKind.Training, task.Round, task.Seed, task.Model)
        {
            ModelHash = task.ModelHash,
            Progress = task.Progress,
            Validates = true,
        };
        var result = await Tasks.RunAsync(training, ChoosePatients(training), ReadUpdate, cancellationToken);
        return result with { WasRestarted = Tasks.WasRestarted };

        TrainingResult ReadUpdate(TaskFiles files) =>
            files.ReadResult(job.Model.Layout, task.Model.Span, update.Span, _patients);
    }

    /// <inheritdoc />
    public async ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken)
    {
        if (HasNobody())
            return new ScriptEvaluation(Job, _patients.HeldOut).Read(null, null);
        var test = await EvaluateAsync(PlanEvaluation(model), cancellationToken);
        return test.Predictions;
    }

    /// <inheritdoc />
    public async ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken)
    {
        var task = PlanEvaluation(model) with { Validates = true };
        var validation = ChoosePatients(task).HeldOut;
        // Most scripts fail without held-out rows.
        if (HasNobody() || validation.Count == 0)
            return new ScriptEvaluation(Job, validation).Read(null, null);
        var test = await EvaluateAsync(task, cancellationToken);
        return test.Predictions;
    }

    /// <summary>Tests a model, and asks the script for pictures of held-out patients. Only a simulation calls this.
    /// </summary>
    public Task<EvaluationWithPictures> EvaluateAndDrawAsync(
        ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        EvaluateAsync(PlanEvaluation(model) with { WantsPictures = true }, cancellationToken);

    /// <summary>Ends the script until there is a task again. Deletes its patients, tasks and results.</summary>
    public Task RestAsync() => Tasks.RestAsync();

    /// <inheritdoc />
    public ValueTask DisposeAsync() => Tasks.DisposeAsync();

    /// <summary>A new trainer with the same patients, which works in another folder.</summary>
    internal ScriptTrainer CopyTo(string folder) => new(_workspace with { Folder = folder, HasDryRun = false }, _all);

    // No refusal may depend on the patients that the job selects.
    private Fault? SelectPatients(ScriptJob job)
    {
        try
        {
            _patients = _all.SelectUsable(job.Model);
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
        if (_patients.Files.DescribeMissing() is { } missing)
            _workspace.Log(missing);
        return FindMissingFiles();
    }

    // A simulation has checked the files of all its hospitals already.
    private Fault? FindMissingFiles() =>
        _all.MayQuote ? _patients.Files.CheckMissing() : _all.WithAllRows().Files.CheckMissing();

    // Most scripts fail without training patients, and the count of failures would tell of this hospital.
    private bool HasNobody() => _patients.Trained == 0;

    private PatientFolder ChoosePatients(ScriptTask task) =>
        task.Validates ? _patients.ForValidation : _patients.ForTest;

    private ScriptTask PlanEvaluation(ReadOnlyMemory<byte> model) => new(Job, TaskKind.Test, Round: 0, Seed: 0, model);

    private async Task<EvaluationWithPictures> EvaluateAsync(ScriptTask task, CancellationToken cancellationToken)
    {
        if (_hasPassedControl)
            return await RunEvaluationAsync(task, cancellationToken);
        // A control and its test need the same process.
        using var reservation = await Tasks.Gpus.ReserveAsync(cancellationToken);
        var control =
            await RunEvaluationAsync(
                task with { Kind = TaskKind.Control, Seed = 1, WantsPictures = false }, cancellationToken);
        var test = await RunEvaluationAsync(task, cancellationToken);
        if (EvaluatedWeights.CheckControl(test.Predictions, control.Predictions) is { } difference)
            throw Tasks.LogAndCreateFailure(task, difference);
        _hasPassedControl = true;
        return test;
    }

    private Task<EvaluationWithPictures> RunEvaluationAsync(ScriptTask task, CancellationToken cancellationToken) =>
        Tasks.RunAsync(task, ChoosePatients(task), files => ReadEvaluation(task, files), cancellationToken);

    private EvaluationWithPictures ReadEvaluation(ScriptTask task, TaskFiles files)
    {
        var predictions = files.ReadPredictions(task.Job, ChoosePatients(task));
        if (EvaluatedWeights.HasFigures(predictions))
        {
            var layout = task.Job.Model.Layout;
            var returned = files.ReadWeights(layout);
            if (EvaluatedWeights.CheckReturned(layout, task.Model.Span, returned) is { } change)
                throw new FaultException(change);
        }
        return new EvaluationWithPictures(predictions, task.WantsPictures ? files.ReadImages() : []);
    }
}
