using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;

namespace FedActors.Data.Scripts;

/// <summary>
/// Trains and tests models with a script. One call at a time. A task either trains or tests. A script
/// that trains gets no test patient. A script that tests must not train: see <see cref="EvaluatedWeights"/>.
/// </summary>
public sealed class ScriptTrainer : ITrainer
{
    private readonly PatientFolder _all;
    private readonly ScriptSite _site;
    private PatientFolder _patients;                                            // those of the job
    private ScriptJob? _job;
    private bool _hasPassedControl;

    public ScriptTrainer(ScriptSite site, PatientFolder patients)
    {
        _all = patients;
        _patients = patients;
        _site = site with { Folder = Path.GetFullPath(site.Folder) };
        Tasks = new TaskRunner(_site, new ScriptFaults(_site, patients.MayQuote));
    }

    /// <summary>The full path of the folder where the script works.</summary>
    internal string Folder => _site.Folder;

    internal bool UsesGpus => _site.Environment.Gpus > 0;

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
    public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken stop) => new(Prepare(job));

    private Readiness Prepare(ITableModel job)
    {
        _job = ScriptJob.From(job);
        Tasks.ForgetPatients();
        if ((EnvironmentRules.FindObstacle(_site.Environment, _site.Gpus) ?? SelectPatients(_job)) is { } fault)
            return new Readiness(fault, 0);
        // A simulation says this once for all hospitals.
        if (!_all.MayQuote && _all.Trained > 0 && _all.WithoutTarget(_job.Model) is { } note)
            _site.Log(note);
        return new Readiness(null, _patients.Trained);
    }

    /// <inheritdoc />
    public async ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken stop)
    {
        var job = ScriptJob.From(task.Job);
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
        var result = await Tasks.RunAsync(training, ChoosePatients(training), ReadUpdate, stop);
        return result with { WasRestarted = Tasks.WasRestarted };

        TrainingResult ReadUpdate(TaskFiles files) =>
            files.ReadResult(job.Model.Layout, task.Model.Span, update.Span, _patients);
    }

    /// <inheritdoc />
    public async ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        if (HasNobody())
            return new ScriptEvaluation(Job, _patients.HeldOut).Read(null, null);
        var test = await EvaluateAsync(PlanEvaluation(model), stop);
        return test.Predictions;
    }

    /// <inheritdoc />
    public async ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        var task = PlanEvaluation(model) with { Validates = true };
        var validation = ChoosePatients(task).HeldOut;
        // Most scripts fail without held-out rows.
        if (HasNobody() || validation.Count == 0)
            return new ScriptEvaluation(Job, validation).Read(null, null);
        var test = await EvaluateAsync(task, stop);
        return test.Predictions;
    }

    /// <summary>Tests a model, and asks the script for pictures of held-out patients. Only a simulation calls this.
    /// </summary>
    public Task<DrawnEvaluation> EvaluateAndDrawAsync(ReadOnlyMemory<byte> model, CancellationToken stop) =>
        EvaluateAsync(PlanEvaluation(model) with { WantsPictures = true }, stop);

    /// <summary>Ends the script until there is a task again. Deletes its patients, tasks and results.</summary>
    public Task RestAsync() => Tasks.RestAsync();

    /// <inheritdoc />
    public ValueTask DisposeAsync() => Tasks.DisposeAsync();

    /// <summary>A new trainer with the same patients, which works in another folder.</summary>
    internal ScriptTrainer CopyTo(string folder) => new(_site with { Folder = folder, HasDryRun = false }, _all);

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
            _site.Log(missing);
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

    private async Task<DrawnEvaluation> EvaluateAsync(ScriptTask task, CancellationToken stop)
    {
        if (_hasPassedControl)
            return await RunEvaluationAsync(task, stop);
        var control =
            await RunEvaluationAsync(task with { Kind = TaskKind.Control, Seed = 1, WantsPictures = false }, stop);
        var test = await RunEvaluationAsync(task, stop);
        if (EvaluatedWeights.CheckControl(test.Predictions, control.Predictions) is { } difference)
            throw Tasks.Fail(task, difference);
        _hasPassedControl = true;
        return test;
    }

    private Task<DrawnEvaluation> RunEvaluationAsync(ScriptTask task, CancellationToken stop) =>
        Tasks.RunAsync(task, ChoosePatients(task), files => ReadEvaluation(task, files), stop);

    private DrawnEvaluation ReadEvaluation(ScriptTask task, TaskFiles files)
    {
        var predictions = files.ReadPredictions(task.Job, ChoosePatients(task));
        if (EvaluatedWeights.HasFigures(predictions))
        {
            var layout = task.Job.Model.Layout;
            var returned = files.ReadWeights(layout);
            if (EvaluatedWeights.CheckReturned(layout, task.Model.Span, returned) is { } change)
                throw new FaultException(change);
        }
        return new DrawnEvaluation(predictions, task.WantsPictures ? files.ReadImages() : []);
    }
}
