using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts;
using FedActors.Runners.Scripts.Folders;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Runners.Tests.Scripts;

/// <summary>A real program in Python trains: <c>trainer.py</c>.</summary>
[CancelAfter(60_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category(Needs.Programs)]
[NonParallelizable]
public sealed class ScriptTrainerTests
{
    private const string Python = Needs.Python;

    private static readonly SmallJob Small = TestPlans.Small(features: 3, patients: 5, name: "job");

    private readonly PatientFiles _disk = new();
    private readonly List<string> _log = [];
    private string _manner = "trains";

    // The script gets the tensors of a logistic regression, and no target.
    private TrainingPlan Plan =>
        Small.ForScript(_manner.Replace(' ', '-'), "weight 3", "bias 1").WithTarget(new TargetSettings()).Bind();

    [SetUp]
    public void RequirePrograms()
    {
        Needs.RequireProgram(Python, "python3-numpy");
        Needs.RequireProgram("/usr/bin/bwrap", "bubblewrap");
    }

    [TearDown]
    public void Delete() => _disk.Dispose();

    [Test]
    public async Task A_program_trains_round_after_round(CancellationToken cancellationToken)
    {
        await using var trainer = await TrainerOf("trains");
        Assert.That(await TrainAsync(trainer, 1, cancellationToken), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(await TrainAsync(trainer, 2, cancellationToken), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(Starts(), Is.EqualTo(1), "the program stays between rounds");
    }

    [Test]
    public async Task An_idle_trainer_deletes_its_copy_of_the_patients_and_can_train_again(
        CancellationToken cancellationToken)
    {
        await using var trainer = await TrainerOf("trains");
        string[] Files() => Directory.GetFiles(Path.Combine(_disk.Folder, "trainer"), "*", SearchOption.AllDirectories);
        await TrainAsync(trainer, 1, cancellationToken);
        Assert.That(Files(), Has.Some.EndsWith("patients.csv"));

        await trainer.RestAsync();

        Assert.That(Files(), Has.None.EndsWith("patients.csv").And.None.EndsWith(".safetensors"));
        Assert.That(await TrainAsync(trainer, 2, cancellationToken), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
    }

    [TestCase(23, true)]
    [TestCase(24, false)]
    public async Task The_copy_of_the_patients_is_deleted_a_day_after_the_last_task(
        int hours, bool isKept, CancellationToken cancellationToken)
    {
        var (clock, folder) = (new FakeTimeProvider(), Path.Combine(_disk.Folder, "trainer"));
        await using (var trainer = new ScriptTrainer(Site with { Clock = clock }, Patients()))
        {
            await PrepareAsync(trainer);
            await TrainAsync(trainer, 1, cancellationToken);
            clock.Advance(TimeSpan.FromHours(hours));
        }
        Assert.That(
            Directory.GetFiles(folder, "patients.csv", SearchOption.AllDirectories).Length > 0, Is.EqualTo(isKept));
    }

    [Test]
    public async Task A_closed_trainer_starts_no_program(CancellationToken cancellationToken)
    {
        var trainer = await TrainerOf("trains");
        await TrainAsync(trainer, 1, cancellationToken);
        await trainer.DisposeAsync();
        Assert.CatchAsync<OperationCanceledException>(() => TrainAsync(trainer, 2, cancellationToken));
        Assert.That(Starts(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_program_predicts_with_the_model_that_it_received(CancellationToken cancellationToken)
    {
        await using var trainer = Trainer("predicts");
        var form = new ModelDesign(new TargetPlan { Column = "sick", Kind = OutcomeKind.Binary });
        var script = Plan.Model;
        var plan = Plan with { Model = script.With(form) };
        await trainer.PrepareAsync(plan, cancellationToken);
        var (model, update) = (BytesOf(1, 2, 3, 4), new byte[4 * sizeof(double)]);
        await trainer.TrainAsync(new TrainingTask(plan, 1, model, 7), update, cancellationToken);
        var predictions = await trainer.PredictAsync(model, cancellationToken);
        Assert.That(predictions.Values.ToArray(), Is.EqualTo(new double[] { 0.4, 0.5 }));
        Assert.That(predictions.Truth.Labels.ToArray(), Is.EqualTo(new double[] { 1, 0 }));
        predictions = await trainer.PredictAsync(BytesOf(1, 2, 3, 6), cancellationToken);
        Assert.That(
            predictions.Values.ToArray(), Is.EqualTo(new double[] { 0.6, 0.5 }), "another model needs another run");
    }

    [Test]
    public async Task A_program_cannot_count_for_more_patients_than_there_are(CancellationToken cancellationToken)
    {
        await using var trainer = await TrainerOf("claims too much");
        var update = new byte[4 * sizeof(double)];
        var result =
            await trainer.TrainAsync(new TrainingTask(Plan, 1, BytesOf(1, 2, 3, 4), 7), update, cancellationToken);
        Assert.That(result.Patients, Is.EqualTo(3));
    }

    [Test]
    public async Task A_script_need_not_predict(CancellationToken cancellationToken)
    {
        await using var trainer = await TrainerOf("trains");
        Assert.That((await trainer.PredictAsync(BytesOf(1, 2, 3, 4), cancellationToken)).Truth.Rows, Is.Zero);
    }

    [Test]
    public async Task The_python3_of_the_path_works_too(CancellationToken cancellationToken)
    {
        await using var trainer = await TrainerOf("trains", python => python with { Python = "python3" });
        Assert.That(await TrainAsync(trainer, 1, cancellationToken), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
    }

    [TestCase("crashes once")]
    [TestCase("prints garbage")]
    [TestCase("leaves deep folders")]
    public async Task A_task_survives(string manner, CancellationToken cancellationToken)
    {
        await using var trainer = await TrainerOf(manner);
        Assert.That(await TrainAsync(trainer, 1, cancellationToken), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
    }

    [TestCase("crashes", "FA-4052")]
    [TestCase("hangs", "FA-4053")]
    [TestCase("returns other shapes", "FA-4054")]
    [TestCase("returns infinite weights", "FA-4054")]
    public async Task A_faulty_program_gets_a_second_chance_and_then_fails(
        string manner, string code, CancellationToken cancellationToken)
    {
        await using var trainer = await TrainerOf(manner, program => program with
        {
            Timeout = manner == "hangs" ? TimeSpan.FromSeconds(1) : program.Timeout,
        });
        var fault =
            Assert.ThrowsAsync<HospitalFailedException>(() => TrainAsync(trainer, 1, cancellationToken))!.Faults[0];
        Assert.That(fault.Number.Code(), Is.EqualTo(code), fault.ToString());
        Assert.That(Starts(), Is.EqualTo(2));
        Assert.That(_log, Has.Exactly(2).Contains(code), "the hospital's log gives the reason");
    }

    [TestCase("python", Description = "the script itself")]
    [TestCase("bwrap", Description = "the first of its processes")]
    public async Task A_killed_program_is_replaced(string killed, CancellationToken cancellationToken)
    {
        await using var trainer = await TrainerOf("waits once");
        var waits = new Reached();
        var trained = TrainAsync(trainer, 1, cancellationToken, waits);
        await waits.Task.WaitAsync(cancellationToken);
        var processes = ProcessesWith("waits-once");
        var (id, _) = killed == "bwrap" ? processes[0] : processes[^1];
        Assert.That(Signal(id, 9), Is.Zero);
        Assert.That(await trained, Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(Starts(), Is.EqualTo(2));
    }

    [Test]
    public async Task A_program_goes_on_while_its_node_restarts(
        [Values] bool hasGpu, CancellationToken cancellationToken)
    {
        ScriptTrainer Open() => Trainer("waits once", program => program with { Gpus = hasGpu ? 1 : 0 });
        var (crashing, waits) = (Open(), new Reached());
        await PrepareAsync(crashing);
        using var crash = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var lost = TrainAsync(crashing, 1, crash.Token, waits);
        await waits.Task.WaitAsync(cancellationToken);
        if (hasGpu && OperatingSystem.IsLinux())
            Assert.That(
                ProcessesWith("waits-once").Select(one => FilesOf(one.Id)), Has.Some.Contains("fedactors-gpu0.lock"),
                "the GPU stays locked without the node");
        await crash.CancelAsync();
        Assert.CatchAsync<OperationCanceledException>(() => lost);
        crashing.Tasks.Abandon();
        await using var next = Open();
        await PrepareAsync(next);
        Assert.That(await TrainAsync(next, 1, cancellationToken), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(Starts(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_control_and_its_test_use_one_process_although_another_program_waits_for_the_GPU(
        CancellationToken cancellationToken)
    {
        await using var trainer = Trainer("predicts", program => program with { Gpus = 1 });
        var design = new ModelDesign(new TargetPlan { Column = "sick", Kind = OutcomeKind.Binary });
        await trainer.PrepareAsync(Plan with { Model = Plan.Model.With(design) }, cancellationToken);
        var test = trainer.PredictAsync(BytesOf(1, 2, 3, 1), cancellationToken);

        // The other program begins to wait during the control.
        while (!ScriptProcess.HasPidFile(trainer.Folder) && !test.IsCompleted)
            await Task.Yield();
        using var other = await GpuLock.TakeAsync(Site.Environment with { Gpus = 1 }, Site.Gpus, cancellationToken);

        await test;
        Assert.That(Starts(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_finished_task_is_not_done_again(CancellationToken cancellationToken)
    {
        await using (var trainer = await TrainerOf("trains"))
            await TrainAsync(trainer, 1, cancellationToken);
        await using var next = await TrainerOf("trains");
        Assert.That(await TrainAsync(next, 1, cancellationToken), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(Starts(), Is.EqualTo(1));
        await TrainAsync(next, 2, cancellationToken);
        Assert.That(Starts(), Is.EqualTo(2));
        Assert.That(Directory.GetDirectories(Path.Combine(_disk.Folder, "trainer", "tasks")), Has.Length.EqualTo(1),
            "the old task is gone");
    }

    [Test]
    public async Task Child_processes_end_with_their_program(CancellationToken cancellationToken)
    {
        var unlikely = $"{Random.Shared.Next(1_000_000, 9_000_000)}";
        await using (var trainer = await TrainerOf($"has children_{unlikely}"))
        {
            await TrainAsync(trainer, 1, cancellationToken);
            Assert.That(ProcessesWith($"sleep {unlikely}"), Is.Not.Empty);
        }
        Assert.That(ProcessesWith($"sleep {unlikely}"), Is.Empty);
    }

    [Test]
    public async Task A_program_sees_its_patients_and_nothing_else(CancellationToken cancellationToken)
    {
        _disk.Write("node/key.pem", "secret");
        using var hub = new TcpListener(IPAddress.Loopback, 0);
        hub.Start();
        var key = Convert.ToHexString(Encoding.UTF8.GetBytes(Path.Combine(_disk.Folder, "node", "key.pem")));
        await using var trainer = await TrainerOf($"looks around_{key}_{((IPEndPoint)hub.LocalEndpoint).Port}");
        var seen = await TrainAsync(trainer, 1, cancellationToken);
        Assert.That(seen, Is.EqualTo(new double[] { 0, 0, 0, 0 }), "key, network, changed patients, home folders");
    }

    [Test]
    public async Task A_refusal_for_a_missing_file_does_not_depend_on_the_selected_patients()
    {
        var all = MadeUpColumns.RecordsOf(1, MadeUpColumns.Words("file", ["lost.png"]));
        var nobody = all with { Rows = [], Patients = [] };
        var patients = new PatientFolder(nobody, nobody, _disk.Query("") with { MayQuote = false });
        await using var trainer = new ScriptTrainer(Site, patients);

        Assert.That((await trainer.PrepareAsync(Plan, default)).Fault?.What, Does.StartWith("Some files"));
    }

    [Test]
    public async Task Without_a_selected_patient_a_program_does_not_run_and_its_hospital_sends_zeros(
        CancellationToken cancellationToken)
    {
        var nobody = MadeUpColumns.RecordsOf(1, new Column("age", [50])) with { Rows = [], Patients = [] };
        var patients = new PatientFolder(nobody, nobody, _disk.Query(""));
        await using var trainer = new ScriptTrainer(Site, patients);

        Assert.That((await trainer.PrepareAsync(Plan, cancellationToken)).Fault, Is.Null);
        Assert.That(await TrainAsync(trainer, 1, cancellationToken), Is.All.Zero);
        Assert.That((await trainer.PredictAsync(BytesOf(1, 2, 3, 1), cancellationToken)).Values.Length, Is.Zero);
    }

    private ScriptWorkspace Site => new(
        Path.Combine(_disk.Folder, "trainer"),
        new("default", Python, "node.conf") { Timeout = TimeSpan.FromSeconds(30) },
        _ => File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Scripts", "trainer.py")), Log)
    {
        Gpus = new([0], _disk.Folder),
    };

    private async Task<ScriptTrainer> TrainerOf(
        string manner, Func<PythonEnvironment, PythonEnvironment>? change = null)
    {
        var trainer = Trainer(manner, change);
        await PrepareAsync(trainer);
        return trainer;
    }

    private async Task PrepareAsync(ScriptTrainer trainer)
    {
        var readiness = await trainer.PrepareAsync(Plan, default);
        Assert.That(readiness.Fault, Is.Null);
        Assert.That(readiness.Patients, Is.EqualTo(3));
    }

    private PatientFolder Patients()
    {
        var records = MadeUpColumns.RecordsOf(
            5, new Column("age", [50, 60, 70, double.NaN, 90]), new Column("sick", [1, 0, 0, 1, 0]));
        return new PatientFolder(
            records with { Rows = [0, 1, 2], Patients = [0, 1, 2] }, records with { Rows = [3, 4], Patients = [0, 1] },
            _disk.Query(""));
    }

    private ScriptTrainer Trainer(string manner, Func<PythonEnvironment, PythonEnvironment>? change = null)
    {
        _manner = manner;
        return new ScriptTrainer(
            Site with { Environment = change?.Invoke(Site.Environment) ?? Site.Environment }, Patients());
    }

    private void Log(string line)
    {
        lock (_log)
            _log.Add(line);
    }

    private async Task<double[]> TrainAsync(
        ScriptTrainer trainer, int round, CancellationToken cancellationToken, IProgress<StepProgress>? progress = null)
    {
        var update = new byte[4 * sizeof(double)];
        var task = new TrainingTask(Plan, round, BytesOf(1, 2, 3, round), 7) { Progress = progress };
        var result = await trainer.TrainAsync(task, update, cancellationToken);
        Assert.That(result.HasFailed, Is.False);
        return MemoryMarshal.Cast<byte, double>(update).ToArray();
    }

    private static byte[] BytesOf(params double[] model) => MemoryMarshal.AsBytes(model.AsSpan()).ToArray();

    private int Starts() =>
        File.ReadAllText(Path.Combine(_disk.Folder, "trainer", "log.txt"), Encoding.Latin1).Split("started\n")
            .Length - 1;

    // The oldest first.
    private static List<(int Id, string Command)> ProcessesWith(string text) =>
    [
        .. Directory.GetDirectories("/proc").Select(Path.GetFileName).Where(name => int.TryParse(name, out _))
            .Select(name => (Id: int.Parse(name!), Command: CommandOf(name!)))
            .Where(one => one.Command.Contains(text, StringComparison.Ordinal) && one.Id != Environment.ProcessId)
            .OrderBy(one => one.Id),
    ];

    private static string CommandOf(string id)
    {
        try
        {
            return File.ReadAllText($"/proc/{id}/cmdline");
        }
        catch (IOException)
        {
            return "";
        }
    }

    private static string FilesOf(int id) => string.Join(' ',
        Directory.GetFiles($"/proc/{id}/fd").Select(file => new FileInfo(file).LinkTarget));

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Signal(int process, int signal);

    private sealed class Reached : IProgress<StepProgress>
    {
        private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Task => _reached.Task;

        public void Report(StepProgress value) => _reached.TrySetResult();
    }
}
