//  A hospital's own program as a trainer
//      Write the task -> start the program, or wait for it -> follow its progress -> read the result.
//  Restart:  a task's name follows from its content. So a finished task is not done again, and a program that still
//            works on the task goes on, whether the node crashed or the hub repeats the round.
//  Faults:   a program that ends early, hangs or returns nonsense is ended with all of its children. The task gets a
//            second program. If this one fails too, TrainAsync throws. Only the hospital's log tells why.
//  Tests:    a task either trains or tests. A script that trains gets no held-out patient. A script that tests must
//            not train: see TestedWeights.
//  Patients: the folder holds a copy of them. It is deleted when the job closes, or a day after the last task.
//            A job's lasting folder stays longer: see JobFolders.
//  Protocol: docs/trainers.md

using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Data.Programs;

/// <summary>Trains models with a hospital's own program. One call at a time.</summary>
public sealed class ProgramTrainer : ITrainer
{
    // A program that is asked to end may still save its own files.
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(2);

    // Until then, a hub that waits for a slow hospital may repeat the round.
    internal static readonly TimeSpan Unused = TimeSpan.FromDays(1);

    // The name of a task that tests begins with this.
    private const string TestPrefix = "test-";

    private TrainerProgram _program;
    private readonly PatientFolder _all;
    private readonly Action<string> _log;
    private readonly string _folder;
    private readonly JobFolders _jobs;
    private readonly ITimer _idle;
    private readonly ITimer _unused;
    private readonly SemaphoreSlim _turn = new(1);                              // for a task, or to delete or close
    private readonly CancellationTokenSource _closing = new();
    private readonly Dictionary<string, WrittenTable> _tables = [];             // by the name of their folder
    private PatientFolder _patients;                                            // those of the job
    private JobPlan? _job;
    private ProgramVersion? _version;                                           // null if the hospital starts it
    private Digest? _accepted;                                                  // the plan that runs this version
    private bool _hasPassedControl;
    private ProgramLine? _line;
    private ProgramProcess? _process;
    private string? _open;                                                      // the task that the process works on
    private Task _ending = Task.CompletedTask;
    private Task _cleaning = Task.CompletedTask;

    /// <param name="folder">For the program, its tasks and the patients. No other trainer uses it. Ignored if the
    /// hospital starts the program itself: then <see cref="TrainerProgram.Meets"/> is the folder.</param>
    /// <param name="log">Receives log messages about the program. They contain no patient value.</param>
    /// <param name="clock">Ends an idle program, and later deletes its patients. Null: the system's clock.</param>
    public ProgramTrainer(
        TrainerProgram program, PatientFolder patients, string folder, Action<string> log, TimeProvider? clock = null)
    {
        clock ??= TimeProvider.System;
        _program = program;
        _all = patients;
        _patients = patients;
        _log = log;
        _folder = Path.GetFullPath(IsAttached ? program.Meets : folder);
        _jobs = new JobFolders(_folder, clock, now => ConfirmTime(now), log);
        _idle = clock.CreateTimer(
            _ => End("There is no further task."), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _unused = clock.CreateTimer(_ => _ = RestAsync(), null, TimeLeft(), Timeout.InfiniteTimeSpan);
    }

    /// <inheritdoc cref="HospitalPrograms.ConfirmTime"/>
    internal Func<DateTimeOffset, DateTimeOffset> ConfirmTime { get; init; } = now => now;

    /// <summary>What this machine does not enforce for the program, one sentence each. Empty if the program is fully
    /// isolated.</summary>
    public IReadOnlyList<string> WhatIsNotEnforced() => WhatIsNotEnforced(_program);

    /// <inheritdoc cref="WhatIsNotEnforced()"/>
    public static IReadOnlyList<string> WhatIsNotEnforced(TrainerProgram program)
    {
        if (program.Command.IsEmpty)
            return [$"The hospital itself starts the training program '{program.Name}'. "
                + "The node does not know which code runs, and does not limit what this code reads, writes or sends."];
        if (!Sandbox.IsHere)
            return [$"The training program '{program.Name}' is not isolated, because bubblewrap (bwrap) is missing or "
                + "does not work here. The program can use the network, and can read and change all that the node's "
                + "user can: keys, privacy ledger, other patients. On Linux, install bubblewrap and allow user "
                + "namespaces."];
        return [];
    }

    /// <summary>Called when a task has finally failed. The federation only sees an update of zeros.</summary>
    public Action<FaultException>? Failed { get; init; }

    /// <summary>Ends the program until there is a task again. Deletes its patients, tasks and results.</summary>
    public Task RestAsync() => CleanAsync(async () =>
    {
        // Without a line, a shared folder belongs to another job.
        if (!SharesFolder || _line is not null)
            await ForgetJobAsync();
    });

    /// <summary>Ends the program until there is a task again. Its patients and its last result stay.</summary>
    internal Task EndProgramAsync() => CleanAsync(async () =>
    {
        End("Another job needs the machine.");
        await _ending;
    });

    /// <summary>Empties a shared folder, and stops listening there until there is a task again.</summary>
    internal Task LeaveFolderAsync() => CleanAsync(async () =>
    {
        Interlocked.Exchange(ref _line, null)?.Dispose();
        await ForgetJobAsync();
    });

    /// <summary>The full path of the folder where the program works.</summary>
    internal string Folder => _folder;

    internal bool UsesGpus => _program.Gpus > 0;

    /// <summary>Whether the trainers of other jobs use the folder too. See <see cref="MeetingFolder"/>.</summary>
    internal bool SharesFolder { get; init; }

    /// <summary>The folder that keeps the approved versions for all jobs; null if there is none.</summary>
    internal string? Archive { get; init; }

    /// <summary>For tests: the GPUs to use instead of this machine's, and the folder of their locks.</summary>
    internal (int Cards, string Folder) Gpus { get; init; } = (GpuLock.CardsHere(), Path.GetTempPath());

    private bool IsAttached => _program.Command.IsEmpty;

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
    public async ValueTask<Readiness> PrepareAsync(JobPlan job, CancellationToken stop)
    {
        _job = job;
        _tables.Clear();
        _hasPassedControl &= HasAccepted(job);
        var misfit = HasAccepted(job) ? null : await AcceptAsync(job);
        var isPrivate = job.Privacy.Mode != PrivacyMode.Off;
        try
        {
            _patients = _all.Of(job.Model, isPrivate);
        }
        catch (FaultException e)
        {
            misfit = e.Faults[0];
        }
        // No refusal may depend on the patients that the job selects. With noise, none may depend on any patient. A
        // simulation has checked the files of all its hospitals already.
        if (!isPrivate)
            misfit ??= (_all.MayQuote ? _patients : _all.WithAllRows()).MissingFiles();
        if (_patients.Gaps.Length > 0)
            _log(_patients.Gaps + (misfit is null ? " Training goes on without them." : ""));
        if (isPrivate)
            _patients = _patients.WithFiles();
        // A simulation says this once for all hospitals. The trainer of a group knows only a part of the rows.
        if (misfit is null && !_all.MayQuote && _all.WithoutTarget(job.Model) is { } note)
            _log(note);
        return new Readiness(misfit, misfit is null ? _patients.Trained : 0);
    }

    /// <summary>Whether the trainer has accepted this job. The job then keeps its version and its settings.</summary>
    internal bool HasAccepted(JobPlan job) => _accepted == PlanHash.Of(job);

    /// <summary>Gives the trainer the hospital's newest settings, for the next job.</summary>
    /// <returns>False if the trainer needs another folder for these settings. Then nothing changes.</returns>
    internal bool TryUse(TrainerProgram program)
    {
        if (program.Meets != _program.Meets)
            return false;
        _program = program;
        _accepted = null;
        return true;
    }

    /// <inheritdoc />
    public async ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken stop)
    {
        if (HasNobody(task.Job))
        {
            update.Span.Clear();
            return TrainingResult.WithoutPatients;
        }
        var result = await RunAsync(task, TaskKind.Training, false, files => files.ReadResult(
            task.Job.Model.Layout, task.Model.Span, update.Span, _patients), stop);
        return result;
    }

    /// <inheritdoc />
    public async ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        var job = _job ?? throw new InvalidOperationException("The trainer was not prepared for a job.");
        if (HasNobody(job))
            return new ProgramTest(job, _patients.HeldOut).Read(null, null);
        return (await TestAsync(model, draws: false, stop)).Predictions;
    }

    /// <summary>Tests a model, and asks the program for pictures of held-out patients. Only a simulation calls this.
    /// </summary>
    public Task<(Predictions Predictions, IReadOnlyList<ProgramPicture> Pictures)> TestAndDrawAsync(
        ReadOnlyMemory<byte> model, CancellationToken stop) => TestAsync(model, draws: true, stop);

    /// <inheritdoc />
    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        // A running task could start another program.
        await _turn.WaitAsync();
        await _idle.DisposeAsync();
        await _unused.DisposeAsync();
        await _jobs.DisposeAsync();
        End("The node stops.");
        _turn.Release();
        await _ending;
        await _cleaning;
        _line?.Dispose();
    }

    // Most programs fail without training patients, and the count of failures would tell of this hospital. With noise,
    // the program must run all the same, because it may add the noise.
    private bool HasNobody(JobPlan job) => _patients.Trained == 0 && job.Privacy.Mode == PrivacyMode.Off;

    private async Task<(Predictions Predictions, IReadOnlyList<ProgramPicture> Pictures)> TestAsync(
        ReadOnlyMemory<byte> model, bool draws, CancellationToken stop)
    {
        var job = _job!;
        Predictions? control = null;
        if (!_hasPassedControl)
            control = await RunAsync(new TrainingTask(job, 0, model, 1), TaskKind.Control, false, ReadTest, stop);
        var (test, pictures) = await RunAsync(new TrainingTask(job, 0, model, 0), TaskKind.Test, draws,
            files => (ReadTest(files), draws ? files.ReadImages() : []), stop);
        if (control is not null && TestedWeights.CheckControl(_program, test, control) is { } differs)
        {
            var fault = new FaultException(differs);
            _log(fault.Message);
            Failed?.Invoke(fault);
            throw fault;
        }
        _hasPassedControl = true;
        return (test, pictures);

        Predictions ReadTest(TaskFiles files)
        {
            var figures = files.ReadPredictions(job, _patients);
            if (!TestedWeights.HasFigures(figures))
                return figures;
            var layout = job.Model.Layout;
            if (TestedWeights.CheckReturned(_program, layout, model.Span, files.ReadWeights(layout)) is { } changed)
                throw new FaultException(changed);
            return figures;
        }
    }

    private async Task CleanAsync(Func<Task> clean)
    {
        using var turn = await Turn.TakeAsync(_turn, CancellationToken.None);
        try
        {
            await clean();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log($"{FolderFault(e)}");
        }
    }

    // The last task may be older than the node. The hub gets an hour to offer its round again.
    private TimeSpan TimeLeft() => TimeSpan.FromHours(Math.Clamp(
        (Directory.GetLastWriteTimeUtc(Path.Combine(_folder, ProgramProcess.Tasks)) + Unused - DateTime.UtcNow)
            .TotalHours, 1, Unused.TotalHours));

    // Chooses the job's version of the program. The answer reaches the hub. It depends on settings only.
    private async Task<Fault?> AcceptAsync(JobPlan job)
    {
        _accepted = null;
        var fault = IsAttached ? null : await ChooseVersionAsync(job) ?? FindMissingTools();
        if (fault is null)
            _accepted = PlanHash.Of(job);
        return fault;
    }

    private async Task<Fault?> ChooseVersionAsync(JobPlan job)
    {
        try
        {
            CreatePrivateFolder(Archive ?? _folder);
            // The program of the last plan has the old settings, and its copy may be deleted now.
            End("The job has no further task.");
            await _ending;
            Digest? wanted = job.Model.Program.Length == 0 ? null : Digest.Parse(job.Model.Program);
            var versions = new ProgramVersions(_folder);
            _version = Archive is null
                ? versions.Provide(_program, wanted)
                : versions.ProvideFrom(Archive, _program, wanted);
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return FolderFault(e);
        }
    }

    private static void CreatePrivateFolder(string folder)
    {
        Directory.CreateDirectory(folder);
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    private Fault? FindMissingTools()
    {
        if (Command() is null)
            return new Fault(FaultNumber.TrainerMissing,
                $"The training program '{_program.Name}' needs '{_program.Command[0]}', which is not installed.",
                _program.Where, "Install it, or write its full path into the command.");
        return _program.Gpus > Gpus.Cards
            ? new Fault(FaultNumber.TrainerMissing,
                $"The training program '{_program.Name}' needs {_program.Gpus} GPUs. This machine has {Gpus.Cards}.",
                _program.Where, "Lower the number of GPUs, or train on another machine.")
            : null;
    }

    // Does a task, unless it is done already, and reads the program's result.
    private async Task<T> RunAsync<T>(
        TrainingTask task, TaskKind kind, bool only, Func<TaskFiles, T> read, CancellationToken stop)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, _closing.Token);
        await _turn.WaitAsync(either.Token);
        _idle.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _unused.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        try
        {
            for (var isFirst = true; ; isFirst = false)
            {
                try
                {
                    return await TryAsync(task, kind, only, read, either.Token);
                }
                catch (FaultException e)
                {
                    _log(e.Message);
                    if (isFirst && !IsAttached && !_closing.IsCancellationRequested)
                        continue;
                    Failed?.Invoke(e);
                    throw;
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var fault = new FaultException(FolderFault(e));
            _log(fault.Message);
            throw fault;
        }
        finally
        {
            // The hub may repeat the round, or begin the next one. If no task follows, stop the program.
            _idle.Change(_program.Patience, Timeout.InfiniteTimeSpan);
            _unused.Change(Unused, Timeout.InfiniteTimeSpan);
            _turn.Release();
        }
    }

    private async Task<T> TryAsync<T>(
        TrainingTask task, TaskKind kind, bool only, Func<TaskFiles, T> read, CancellationToken stop)
    {
        Directory.CreateDirectory(_folder);
        var table = await ProvidePatientsAsync(kind);
        _jobs.Use(task.Job);
        // A finished task is not done again. So the id covers everything that the result depends on. With declared
        // noise, each attempt draws a new seed, but any seed will do.
        var id = new CanonicalWriter("FA/trainer-task/v2")
            .Digest(PlanHash.Of(task.Job))
            .Int32(task.Round).Int64(unchecked((long)task.Seed))
            .Digest(task.ModelHash ?? Digest.Of(task.Model.Span)).Digest(_version?.Hash ?? default).Digest(table.Hash)
            .Text($"{kind} {only}").Seal().ToString()[..32];
        if (kind != TaskKind.Training)
            id = TestPrefix + id;
        var files = new TaskFiles(_folder, id);
        if (_process is null && !IsAttached && ProgramProcess.Find(_folder) is { } left)
        {
            _process = left;                                                    // an earlier node started it
            _open = files.IsThere ? id : "another";
            left.Watch(_program);
        }
        try
        {
            if (!files.IsDone)
                await WorkAsync(task, only, table.Folder, files, stop);
            var result = read(files);
            _line?.Commit(id);
            _open = null;
            // A control and its test need the same process.
            if (_program.Gpus > 0 && kind != TaskKind.Control)
                End("The task is done.");                                       // the next job may need the GPU
            return result;
        }
        catch (Exception e) when (e is FaultException or FormatException or System.Text.Json.JsonException)
        {
            End("The task failed.", isFriendly: false);
            await _ending;
            await files.DeleteAsync();
            if (e is FaultException)
                throw;
            throw Unfit(e);
        }
    }

    // Ends the program, and deletes all that it could pass on to the next job.
    private async Task ForgetJobAsync()
    {
        _process ??= IsAttached ? null : ProgramProcess.Find(_folder);
        End("The job has no further task.");
        await _ending;
        await _cleaning;
        _tables.Clear();
        await WorkFolder.DeletePatientsAsync(_folder, IsAttached);
    }

    private async Task<WrittenTable> ProvidePatientsAsync(TaskKind kind)
    {
        var job = _job!;
        var folder = kind == TaskKind.Training ? ProgramProcess.Data : ProgramProcess.TestData;
        if (_tables.GetValueOrDefault(folder) is { } known && known.Kind == kind)
            return known;
        var patients = kind switch
        {
            TaskKind.Training => _patients.ForTraining(),
            TaskKind.Control => _patients.Shuffle([.. Preparation.Of(job.Model).Target.Columns]),
            _ => _patients,
        };
        var hash = await WritePatientsAsync(patients, folder);
        return _tables[folder] = new WrittenTable(kind, folder, hash);
    }

    // A program that the hospital starts may still work on a task of another job, and then read this job's patients.
    // Its result must never count, even if that job returns. So each change of the job draws a new name for the
    // patients.
    private async Task<Digest> WritePatientsAsync(PatientFolder patients, string folder)
    {
        var file = Path.Combine(_folder, WorkFolder.PatientsNameFile);
        var plan = $"{PlanHash.Of(_job!)}";
        if (!File.Exists(file) || !File.ReadAllText(file).StartsWith(plan, StringComparison.Ordinal))
        {
            await ForgetJobAsync();
            if (!IsAttached)
                ProgramProcess.HideLog(_folder);
            File.WriteAllText(file, $"{plan} {Guid.NewGuid()}");
        }
        var table = patients.WriteTo(Path.Combine(_folder, folder));
        return new CanonicalWriter("FA/trainer-patients/v1").Text(File.ReadAllText(file)).Digest(table).Seal();
    }

    // At a node, the message does not repeat what the program wrote.
    private FaultException Unfit(Exception e) => new(new Fault(FaultNumber.TrainerResultUnfit,
        $"The result of the training program '{_program.Name}' does not fit. " + (_patients.MayQuote
            ? e.Message
            : "Its weights have other names or shapes than the model, or are not finite, "
                + "or its predictions or metrics do not fit the job."),
        _program.Where, _patients.MayQuote ? "Correct the program." : "'fedactors simulate' says what does not fit."));

    private async Task WorkAsync(
        TrainingTask task, bool only, string data, TaskFiles files, CancellationToken stop)
    {
        var id = files.Id;
        if (!files.IsThere)
            files.Write(task.Job.Model.Layout, task.Model.Span);
        Directory.CreateDirectory(Path.Combine(_folder, ProgramProcess.Results));
        _line ??= new ProgramLine(_folder, isLocal: !IsAttached);
        var process = IsAttached ? null : await StartAsync(task.Job, id, stop);
        _open = id;
        _line.Give(id, TaskMessage.Create(task, only, id, data));
        await DeleteOthersAsync(id);                                          // takes time, so the program begins first
        ProgramMessage? moved = null;
        var since = Environment.TickCount64;
        while (!files.IsDone)
        {
            var hasExited = process?.HasExited == true;                         // before the next look at the result
            await _line.ChangedAsync(stop);
            if (hasExited && !files.IsDone)
                throw new FaultException(process!.BrokenLimit ?? ExplainEnd(process));
            if (_line.Progress is { } progress)
            {
                if (progress is { Done: { } done, Total: { } total })
                    task.Progress?.Report(new TrainingProgress(done, total));
                if (HasMoved(moved, progress))
                {
                    moved = progress;
                    since = Environment.TickCount64;
                }
            }
            // At first the program also needs time to start.
            if (Environment.TickCount64 - since > (moved is null ? 2 : 1) * _program.Patience.TotalMilliseconds)
                throw new FaultException(Standstill(hasBegun: moved is not null));
        }
    }

    private Fault ExplainEnd(ProgramProcess process) => new(FaultNumber.TrainerFailed,
        $"The training program '{_program.Name}' {process.End} before it had a result."
            + (_patients.MayQuote ? $" Its last words: {PeerText.Safe(process.LastLine)}" : ""),
        _program.Where, $"Read the program's output: {LogFile}.");

    // A program that waits still uses some processor time, for example to say that it is there.
    private bool HasMoved(ProgramMessage? before, ProgramMessage now) =>
        before is null || now.Done != before.Done
        || now.Done is null && now.Cpu - before.Cpu >= _program.Patience.TotalSeconds / 100;

    private Fault Standstill(bool hasBegun) => IsAttached && !hasBegun
        ? new Fault(FaultNumber.TrainerMissing,
            $"The training program '{_program.Name}' did not connect.", _program.Where,
            $"Start it with FEDACTORS_TRAINER={_folder}, or with the name of this folder on the program's machine.")
        : new Fault(FaultNumber.TrainerHangs,
            $"The training program '{_program.Name}' made no progress for {_program.Patience.TotalSeconds:0} s.",
            _program.Where,
            $"Read the program's output{(IsAttached ? "" : $": {LogFile}")}. "
            + "If its steps take longer, raise the program's patience.");

    // A program may go on if it is idle, or if it works on this task.
    private async Task<ProgramProcess> StartAsync(JobPlan job, string id, CancellationToken stop)
    {
        await _ending;
        if (_process is { HasExited: false } running && (_open ?? id) == id)
            return running;
        End("There is a newer task.", isFriendly: false);
        await _ending;
        await DeleteOthersAsync(id);
        _cleaning = Task.WhenAll(_cleaning, Leftovers.RenewAsync(Path.Combine(_folder, ProgramProcess.Results)),
            Leftovers.RenewAsync(Path.Combine(_folder, ProgramProcess.Scratch)));
        _jobs.LinkRuns(job, _version!);
        var gpus = _program.Gpus == 0 ? null : await GpuLock.TakeAsync(_program.Gpus, Gpus.Cards, Gpus.Folder, stop);
        var launch = new ProgramLaunch(
            _program, [Command()!, .. _program.Command[1..]], _folder, _version!.Name, JobFolders.Name(job));
        _process = ProgramProcess.Start(launch, gpus);
        return _process;
    }

    private void End(string reason, bool isFriendly = true)
    {
        var process = Interlocked.Exchange(ref _process, null);
        if (process is null)
            return;
        if (isFriendly)
            _line?.Stop(reason);
        _ending = process.EndAsync(isFriendly ? Farewell : TimeSpan.Zero);
    }

    // A test keeps the round's training, because the hub may repeat the round.
    private async Task DeleteOthersAsync(string id)
    {
        var pattern = id.StartsWith(TestPrefix, StringComparison.Ordinal) ? $"{TestPrefix}*" : "*";
        var tasks = Directory.CreateDirectory(Path.Combine(_folder, ProgramProcess.Tasks));
        foreach (var old in tasks.EnumerateDirectories(pattern).Where(old => old.Name != id))
            await new TaskFiles(_folder, old.Name).DeleteAsync();
    }

    // The program's full path, or its name among its own files; null if there is none.
    private string? Command()
    {
        var name = _program.Command[0];
        if (Path.GetFileName(name) != name)
            return File.Exists(Path.Combine(_version!.Program.Folder, name)) ? name : null;
        string[] endings = OperatingSystem.IsWindows() ? ["", ".exe"] : [""];
        return Environment.GetEnvironmentVariable("PATH")?.Split(Path.PathSeparator)
            .SelectMany(folder => endings.Select(ending => Path.Combine(folder, name + ending)))
            .FirstOrDefault(File.Exists);
    }

    private string LogFile => Path.Combine(_folder, ProgramProcess.LogFile);

    private Fault FolderFault(Exception e) => new(FaultNumber.TrainerFolderUnusable,
        $"The folder of the training program '{_program.Name}' cannot be used: {e.Message}", _folder,
        "Check the space on the disk and the rights of the node's user.");

    private sealed record WrittenTable(TaskKind Kind, string Folder, Digest Hash);
}
