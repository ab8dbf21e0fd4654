using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Data.Programs;

/// <summary>
/// Trains and tests models with a hospital's own program. One call at a time. A task either trains or tests. A program
/// that trains gets no test patient. A program that tests must not train: see <see cref="EvaluatedWeights"/>.
/// </summary>
public sealed class ProgramTrainer : ITrainer
{
    private readonly PatientFolder _all;
    private readonly ProgramSite _site;
    private PatientFolder _patients;                                            // those of the job
    private ProgramJob? _job;
    private bool _hasPassedControl;

    /// <param name="folder">For the program, its tasks and the patients. No other trainer uses it. Ignored if the
    /// hospital starts the program itself: then <see cref="TrainerProgram.Meets"/> is the folder.</param>
    /// <param name="log">Receives log messages about the program. They contain no patient value.</param>
    /// <param name="clock">Ends an idle program, and later deletes its patients. Null: the system's clock.</param>
    public ProgramTrainer(
        TrainerProgram program, PatientFolder patients, string folder, Action<string> log, TimeProvider? clock = null)
        : this(program, patients, new ProgramSite(folder, log) { Clock = clock ?? TimeProvider.System })
    {
    }

    internal ProgramTrainer(TrainerProgram program, PatientFolder patients, ProgramSite site)
    {
        _all = patients;
        _patients = patients;
        _site = site with { Folder = Path.GetFullPath(program.IsAttached ? program.Meets : site.Folder) };
        Choice = new ProgramChoice(program, _site, patients.MayQuote);
        Tasks = new TaskRunner(Choice, _site, fault => Failed?.Invoke(fault));
    }

    /// <summary>Called when a task has finally failed. The federation only sees an update of zeros.</summary>
    public Action<FaultException>? Failed { get; init; }

    /// <summary>The full path of the folder where the program works.</summary>
    internal string Folder => _site.Folder;

    internal ProgramChoice Choice { get; }

    internal TaskRunner Tasks { get; }

    private ProgramJob Job => _job ?? throw new InvalidOperationException("The trainer was not prepared for a job.");

    /// <summary>Ends the programs that a killed node has left running.</summary>
    /// <param name="trainers">The folder with one folder for each of the node's trainers. It need not exist.</param>
    public static async Task EndAbandonedAsync(string trainers)
    {
        if (!Directory.Exists(trainers))
            return;
        foreach (var folder in Directory.GetDirectories(trainers).SelectMany(WorkFolder.List))
            await WorkFolder.EndProcessesAsync(folder);
    }

    /// <inheritdoc />
    public async ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken stop)
    {
        _job = ProgramJob.From(job);
        Tasks.ForgetPatients();
        var fault = await AcceptAsync(_job) ?? SelectPatients(_job);
        if (fault is not null)
            return new Readiness(fault, 0);
        // A simulation says this once for all hospitals.
        if (!_all.MayQuote && _all.Trained > 0 && _all.WithoutTarget(_job.Model) is { } note)
            _site.Log(note);
        return new Readiness(null, _patients.Trained);
    }

    /// <inheritdoc />
    public async ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken stop)
    {
        var job = ProgramJob.From(task.Job);
        if (HasNobody())
        {
            update.Span.Clear();
            return TrainingResult.WithoutPatients;
        }
        var training = new ProgramTask(job, TaskKind.Training, task.Round, task.Seed, task.Model)
        {
            ModelHash = task.ModelHash,
            Progress = task.Progress,
            Validates = true,
        };
        return await Tasks.RunAsync(training, ChoosePatients(training), ReadUpdate, stop);

        TrainingResult ReadUpdate(TaskFiles files) =>
            files.ReadResult(job.Model.Layout, task.Model.Span, update.Span, _patients);
    }

    /// <inheritdoc />
    public async ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        if (HasNobody())
            return new ProgramEvaluation(Job, _patients.HeldOut).Read(null, null);
        var test = await EvaluateAsync(PlanEvaluation(model), stop);
        return test.Predictions;
    }

    /// <inheritdoc />
    public async ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        var task = PlanEvaluation(model) with { Validates = true };
        var validation = ChoosePatients(task).HeldOut;
        // Most programs fail without held-out rows.
        if (HasNobody() || validation.Count == 0)
            return new ProgramEvaluation(Job, validation).Read(null, null);
        var test = await EvaluateAsync(task, stop);
        return test.Predictions;
    }

    /// <summary>Tests a model, and asks the program for pictures of held-out patients. Only a simulation calls this.
    /// </summary>
    public Task<DrawnEvaluation> EvaluateAndDrawAsync(ReadOnlyMemory<byte> model, CancellationToken stop) =>
        EvaluateAsync(PlanEvaluation(model) with { WantsPictures = true }, stop);

    /// <summary>Ends the program until there is a task again. Deletes its patients, tasks and results.</summary>
    public Task RestAsync() => Tasks.RestAsync();

    /// <inheritdoc />
    public ValueTask DisposeAsync() => Tasks.DisposeAsync();

    private async Task<Fault?> AcceptAsync(ProgramJob job)
    {
        if (Choice.HasAccepted(job.Hash))
            return null;
        _hasPassedControl = false;
        // The program of the last plan has the old settings, and its copy may be deleted now.
        await Tasks.EndLastPlanAsync();
        return Choice.Accept(job.Hash, job.Program.Sha256);
    }

    // No refusal may depend on the patients that the job selects.
    private Fault? SelectPatients(ProgramJob job)
    {
        try
        {
            _patients = _all.Of(job.Model);
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
        if (_patients.Gaps is { Length: > 0 } gaps)
            _site.Log(gaps);
        return FindMissingFiles();
    }

    // A simulation has checked the files of all its hospitals already.
    private Fault? FindMissingFiles() => _all.MayQuote ? _patients.MissingFiles() : _all.WithAllRows().MissingFiles();

    // Most programs fail without training patients, and the count of failures would tell of this hospital.
    private bool HasNobody() => _patients.Trained == 0;

    private PatientFolder ChoosePatients(ProgramTask task) =>
        task.Validates ? _patients.ForValidation : _patients.ForTest;

    private ProgramTask PlanEvaluation(ReadOnlyMemory<byte> model) => new(Job, TaskKind.Test, Round: 0, Seed: 0, model);

    private async Task<DrawnEvaluation> EvaluateAsync(ProgramTask task, CancellationToken stop)
    {
        if (_hasPassedControl)
            return await RunEvaluationAsync(task, stop);
        var control =
            await RunEvaluationAsync(task with { Kind = TaskKind.Control, Seed = 1, WantsPictures = false }, stop);
        var test = await RunEvaluationAsync(task, stop);
        if (EvaluatedWeights.CheckControl(Choice.Program, test.Predictions, control.Predictions) is { } difference)
        {
            var fault = new FaultException(difference);
            _site.Log(fault.Message);
            Failed?.Invoke(fault);
            throw fault;
        }
        _hasPassedControl = true;
        return test;
    }

    private Task<DrawnEvaluation> RunEvaluationAsync(ProgramTask task, CancellationToken stop) =>
        Tasks.RunAsync(task, ChoosePatients(task), files => ReadEvaluation(task, files), stop);

    private DrawnEvaluation ReadEvaluation(ProgramTask task, TaskFiles files)
    {
        var predictions = files.ReadPredictions(task.Job, ChoosePatients(task));
        if (EvaluatedWeights.HasFigures(predictions))
        {
            var layout = task.Job.Model.Layout;
            var returned = files.ReadWeights(layout);
            if (EvaluatedWeights.CheckReturned(Choice.Program, layout, task.Model.Span, returned) is { } change)
                throw new FaultException(change);
        }
        return new DrawnEvaluation(predictions, task.WantsPictures ? files.ReadImages() : []);
    }
}
