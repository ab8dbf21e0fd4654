using System.Collections.Immutable;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Data.Programs;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Data.Tests.Programs;

/// <summary>A real program in Python trains: <c>trainer.py</c>.</summary>
[CancelAfter(60_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category(Needs.Programs)]
[NonParallelizable]
public sealed class ProgramTrainerTests
{
    private const string Python = Needs.Python;

    private static readonly SmallJob Small = Plans.Small(features: 3, patients: 5, name: "job");

    // The program gets the tensors of a logistic regression, and no target.
    private static readonly TrainingJob Plan =
        Small.Bind() with { Model = new ModelPlan(ModelKind.External, []) { Tensors = ["weight 3", "bias 1"] } };

    private readonly PatientFiles _disk = new();
    private readonly List<string> _log = [];

    [SetUp]
    public void RequirePrograms()
    {
        Needs.RequireProgram(Python, "python3-numpy");
        Needs.RequireProgram("/usr/bin/bwrap", "bubblewrap");
    }

    [TearDown]
    public void Delete() => _disk.Dispose();

    [Test]
    public async Task A_program_trains_round_after_round(CancellationToken stop)
    {
        await using var trainer = await TrainerOf("trains");
        Assert.That(await TrainAsync(trainer, 1, stop), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(await TrainAsync(trainer, 2, stop), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(Starts(), Is.EqualTo(1), "the program stays between rounds");
    }

    [Test]
    public async Task An_idle_trainer_deletes_its_copy_of_the_patients_and_can_train_again(CancellationToken stop)
    {
        await using var trainer = await TrainerOf("trains");
        string[] Files() => Directory.GetFiles(Path.Combine(_disk.Folder, "trainer"), "*", SearchOption.AllDirectories);
        await TrainAsync(trainer, 1, stop);
        Assert.That(Files(), Has.Some.EndsWith("patients.csv"));

        await trainer.RestAsync();

        Assert.That(Files(), Has.None.EndsWith("patients.csv").And.None.EndsWith(".safetensors"));
        Assert.That(await TrainAsync(trainer, 2, stop), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
    }

    [TestCase(23, true)]
    [TestCase(24, false)]
    public async Task The_copy_of_the_patients_is_deleted_a_day_after_the_last_task(
        int hours, bool isKept, CancellationToken stop)
    {
        var (clock, folder) = (new FakeTimeProvider(), Path.Combine(_disk.Folder, "trainer"));
        await using (var trainer =
            new ProgramTrainer(ProgramOf([Python, "trainer.py", "trains"]), Patients(), folder, _ => { }, clock))
        {
            await PrepareAsync(trainer);
            await TrainAsync(trainer, 1, stop);
            clock.Advance(TimeSpan.FromHours(hours));
        }
        Assert.That(Directory.GetFiles(folder, "patients.csv", SearchOption.AllDirectories).Length > 0, Is.EqualTo(isKept));
    }

    [Test]
    public async Task A_closed_trainer_starts_no_program(CancellationToken stop)
    {
        var trainer = await TrainerOf("trains");
        await TrainAsync(trainer, 1, stop);
        await trainer.DisposeAsync();
        Assert.CatchAsync<OperationCanceledException>(() => TrainAsync(trainer, 2, stop));
        Assert.That(Starts(), Is.EqualTo(1));
    }

    // Otherwise a hub could let a hospital answer one plan with its result for another one.
    [Test]
    public async Task A_finished_task_counts_only_for_its_own_plan(CancellationToken stop)
    {
        await using var trainer = await TrainerOf("trains");
        async Task<string[]> ResultsOf(TrainingJob plan)
        {
            await trainer.PrepareAsync(plan, stop);
            await trainer.TrainAsync(new TrainingTask(plan, 1, BytesOf(1, 2, 3, 4), 7), new byte[4 * sizeof(double)], stop);
            return Directory.GetFileSystemEntries(Path.Combine(_disk.Folder, "trainer", ProgramProcess.Results));
        }

        var first = await ResultsOf(Plan);

        Assert.That(await ResultsOf(Plan), Is.EquivalentTo(first));
        var other = Small.WithTraining(training => training with { LearningRate = 1e-12 }).Bind();
        Assert.That(await ResultsOf(Plan with { Job = other.Job }), Is.Not.SubsetOf(first));
        Assert.That(await ResultsOf(Plan), Has.None.AnyOf(first), "the first task may have read the other job's patients");
    }

    [Test]
    public async Task A_program_predicts_with_the_model_that_it_received(CancellationToken stop)
    {
        await using var trainer = Trainer([Python, "trainer.py", "predicts"]);
        var form = new ModelDesign(new TargetPlan { Column = "sick", Kind = OutcomeKind.Binary });
        var script = new ModelPlan(ModelKind.External, []) { Tensors = ["weight 3", "bias 1"] };
        var job = Plan with { Model = script.With(form) };
        await trainer.PrepareAsync(job, stop);
        var (model, update) = (BytesOf(1, 2, 3, 4), new byte[4 * sizeof(double)]);
        await trainer.TrainAsync(new TrainingTask(job, 1, model, 7), update, stop);
        var predictions = await trainer.PredictAsync(model, stop);
        Assert.That(predictions.Answers.ToArray(), Is.EqualTo(new double[] { 0.4, 0.5 }));
        Assert.That(predictions.Truth.Labels.ToArray(), Is.EqualTo(new double[] { 1, 0 }));
        predictions = await trainer.PredictAsync(BytesOf(1, 2, 3, 6), stop);
        Assert.That(predictions.Answers.ToArray(), Is.EqualTo(new double[] { 0.6, 0.5 }), "another model needs another run");
    }

    [Test]
    public async Task A_program_cannot_count_for_more_patients_than_there_are(CancellationToken stop)
    {
        await using var trainer = await TrainerOf("claims too much");
        var update = new byte[4 * sizeof(double)];
        var result = await trainer.TrainAsync(new TrainingTask(Plan, 1, BytesOf(1, 2, 3, 4), 7), update, stop);
        Assert.That(result.Patients, Is.EqualTo(3));
    }

    // A link in place of a message would let a program read and delete files of the node.
    [Test]
    public async Task The_node_follows_no_link_of_a_program(CancellationToken stop)
    {
        var shared = Directory.CreateDirectory(Path.Combine(_disk.Folder, "shared")).FullName;
        _disk.Write("kept.json", """{"type":"hello","version":1,"task":null}""");
        await using var trainer =
            Trainer([], program => program with { Meets = shared, Timeout = TimeSpan.FromSeconds(1) });
        await PrepareAsync(trainer);
        var trained = TrainAsync(trainer, 1, stop);
        var link = Path.Combine(shared, "lines", "0123456789abcdef.to-node.1.json");
        while (!Directory.Exists(Path.Combine(shared, "lines")))
            await Task.Delay(10, stop);
        File.CreateSymbolicLink(link, Path.Combine(_disk.Folder, "kept.json"));
        while (new FileInfo(link).LinkTarget is not null)
            await Task.Delay(10, stop);
        Assert.That(File.Exists(Path.Combine(_disk.Folder, "kept.json")));
        Assert.That(Directory.GetFiles(Path.Combine(shared, "lines")), Is.Empty,
            "the node does not answer a linked file");
        Assert.ThrowsAsync<FaultException>(() => trained);
    }

    [Test]
    public async Task A_script_need_not_predict(CancellationToken stop)
    {
        await using var trainer = await TrainerOf("trains");
        Assert.That((await trainer.PredictAsync(BytesOf(1, 2, 3, 4), stop)).Truth.Rows, Is.Zero);
    }

    [Test]
    public async Task The_python3_of_the_path_works_too(CancellationToken stop)
    {
        await using var trainer = await TrainerOf(["python3", "trainer.py", "trains"]);
        Assert.That(await TrainAsync(trainer, 1, stop), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
    }

    [TestCase("crashes once")]
    [TestCase("prints garbage")]
    [TestCase("leaves deep folders")]
    public async Task A_task_survives(string manner, CancellationToken stop)
    {
        await using var trainer = await TrainerOf(manner);
        Assert.That(await TrainAsync(trainer, 1, stop), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
    }

    [TestCase("crashes", "FA-4052")]
    [TestCase("hangs", "FA-4053")]
    [TestCase("returns other shapes", "FA-4054")]
    [TestCase("returns infinite weights", "FA-4054")]
    public async Task A_faulty_program_gets_a_second_chance_and_then_fails(
        string manner, string code, CancellationToken stop)
    {
        await using var trainer = await TrainerOf(manner, program => program with
        {
            Timeout = manner == "hangs" ? TimeSpan.FromSeconds(1) : program.Timeout,
        });
        var fault = Assert.ThrowsAsync<FaultException>(() => TrainAsync(trainer, 1, stop))!.Faults[0];
        Assert.That(fault.Number.Code(), Is.EqualTo(code), fault.ToString());
        Assert.That(Starts(), Is.EqualTo(2));
        Assert.That(_log, Has.Exactly(2).Contains(code), "the hospital's log gives the reason");
    }

    [TestCase("trainer.py", Description = "the script itself")]
    [TestCase("bwrap", Description = "the first of its processes")]
    public async Task A_killed_program_is_replaced(string killed, CancellationToken stop)
    {
        await using var trainer = await TrainerOf("waits once");
        var waits = new Reached();
        var trained = TrainAsync(trainer, 1, stop, waits);
        await waits.Task.WaitAsync(stop);
        var processes = ProcessesWith("waits once");
        var (id, _) = killed == "bwrap" ? processes[0] : processes[^1];
        Assert.That(Signal(id, 9), Is.Zero);
        Assert.That(await trained, Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(Starts(), Is.EqualTo(2));
    }

    [Test]
    public async Task A_program_goes_on_while_its_node_restarts([Values] bool hasGpu, CancellationToken stop)
    {
        ProgramTrainer Open() => Trainer([Python, "trainer.py", "waits once"], program => program with { Gpus = hasGpu ? 1 : 0 });
        var (crashing, waits) = (Open(), new Reached());
        await PrepareAsync(crashing);
        using var crash = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var lost = TrainAsync(crashing, 1, crash.Token, waits);
        await waits.Task.WaitAsync(stop);
        if (hasGpu && OperatingSystem.IsLinux())
            Assert.That(ProcessesWith("waits once").Select(one => FilesOf(one.Id)), Has.Some.Contains("fedactors-gpu0.lock"),
                "the GPU stays locked without the node");
        await crash.CancelAsync();
        Assert.CatchAsync<OperationCanceledException>(() => lost);
        Crash(crashing);
        await using var next = Open();
        await PrepareAsync(next);
        Assert.That(await TrainAsync(next, 1, stop), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(Starts(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_finished_task_is_not_done_again(CancellationToken stop)
    {
        await using (var trainer = await TrainerOf("trains"))
            await TrainAsync(trainer, 1, stop);
        await using var next = await TrainerOf("trains");
        Assert.That(await TrainAsync(next, 1, stop), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        Assert.That(Starts(), Is.EqualTo(1));
        await TrainAsync(next, 2, stop);
        Assert.That(Starts(), Is.EqualTo(2));
        Assert.That(Directory.GetDirectories(Path.Combine(_disk.Folder, "trainer", "tasks")), Has.Length.EqualTo(1),
            "the old task is gone");
    }

    [Test]
    public async Task Child_processes_end_with_their_program(CancellationToken stop)
    {
        var unlikely = $"{Random.Shared.Next(1_000_000, 9_000_000)}.5";
        await using (var trainer = await TrainerOf([Python, "trainer.py", "has children", unlikely]))
        {
            await TrainAsync(trainer, 1, stop);
            Assert.That(ProcessesWith($"sleep {unlikely}"), Is.Not.Empty);
        }
        Assert.That(ProcessesWith($"sleep {unlikely}"), Is.Empty);
    }

    [Test]
    public async Task A_program_sees_its_patients_and_nothing_else(CancellationToken stop)
    {
        _disk.Write("node/key.pem", "secret");
        using var hub = new TcpListener(IPAddress.Loopback, 0);
        hub.Start();
        await using var trainer = await TrainerOf([Python, "trainer.py", "looks around",
            Path.Combine(_disk.Folder, "node", "key.pem"), $"{((IPEndPoint)hub.LocalEndpoint).Port}"]);
        var seen = await TrainAsync(trainer, 1, stop);
        Assert.That(HospitalTrainers.DescribeMissingIsolation(trainer.Choice.Program), Is.Null);
        Assert.That(seen, Is.EqualTo(new double[] { 0, 0, 0, 0 }), "key, network, changed patients, home folders");
    }

    [Test]
    public async Task A_missing_program_is_named([Values("no-such-program", "trainer.py")] string missing)
    {
        await using var trainer = Trainer([missing == "trainer.py" ? Python : missing], program => program with
        {
            Folder = missing == "trainer.py" ? _disk.Folder : program.Folder,
        });
        var fault = (await trainer.PrepareAsync(Plan, default)).Fault!;
        Assert.That(fault.Number, Is.EqualTo(AnalysisFaults.TrainerMissing));
        Assert.That(fault.What, Does.Contain(missing));
    }

    // The program is on another machine, which shares a folder with the node.
    [Test]
    public async Task A_program_can_join_through_a_shared_folder(CancellationToken stop)
    {
        var shared = Path.Combine(_disk.Folder, "shared");
        await using var trainer = Trainer([], program => program with { Meets = shared });
        await PrepareAsync(trainer);
        var trained = TrainAsync(trainer, 1, stop);
        var (session, task, result) = (Path.Combine("shared", "lines", "0123456789abcdef"), "", "");
        _disk.Write($"{session}.to-node.1.json", """{"type":"hello","version":1,"task":null}""");
        while (!File.Exists(Path.Combine(_disk.Folder, $"{session}.to-program.1.json")))
            await Task.Delay(10, stop);
        using (var message = System.Text.Json.JsonDocument.Parse(
            File.ReadAllText(Path.Combine(_disk.Folder, $"{session}.to-program.1.json"))))
            (task, result) = (
                message.RootElement.GetProperty("folder").GetString()!, message.RootElement.GetProperty("result").GetString()!);
        File.Copy(Path.Combine(shared, task, "weights.safetensors"), Path.Combine(shared, $"{result}.safetensors"));
        _disk.Write(Path.Combine("shared", $"{result}.json"), """{"patients":3,"loss":null}""");
        Assert.That(await trained, Is.EqualTo(new double[] { 0, 0, 0, 0 }));
        Assert.That(HospitalTrainers.DescribeMissingIsolation(trainer.Choice.Program), Is.Not.Null);
    }

    [Test]
    public async Task A_program_that_the_hospital_starts_trains_round_after_round(CancellationToken stop)
    {
        var shared = Directory.CreateDirectory(Path.Combine(_disk.Folder, "shared")).FullName;
        await using var trainer = Trainer([], program => program with { Meets = shared });
        await PrepareAsync(trainer);
        var start = new ProcessStartInfo(Python, [Path.Combine(ProgramOf([]).Folder, "trainer.py"), "trains"]);
        start.Environment["FEDACTORS_TRAINER"] = shared;
        using var program = Process.Start(start)!;
        try
        {
            Assert.That(await TrainAsync(trainer, 1, stop), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
            Assert.That(await TrainAsync(trainer, 2, stop), Is.EqualTo(new double[] { 1, 1, 1, 1 }));
        }
        finally
        {
            program.Kill();
        }
    }

    [Test]
    public async Task A_hospital_without_the_jobs_trainer_names_it([Values] bool hasOthers)
    {
        var job = Small.ForProgram("unknown", "weight 4");
        var fault = await PrepareAtNodeAsync(job, hasOthers ? [ProgramOf([Python, "trainer.py"])] : []);
        Assert.That(fault!.What, Does.Contain("has no trainer 'unknown'"));
    }

    [Test]
    public async Task With_noise_a_missing_file_causes_no_refusal_and_without_noise_the_hub_hears_no_count()
    {
        _disk.Write("a.png", "A");
        var records = MadeUpColumns.RecordsOf(2, new Column("file", [0, 1], ["a.png", "b.png"]));
        await using var trainer = new ProgramTrainer(ProgramOf([Python, "trainer.py"]),
            new PatientFolder(records, records with { Rows = [], Patients = [] }, _disk.Query("") with { MayQuote = false }),
            Path.Combine(_disk.Folder, "trainer"), _log.Add);
        var job = Plan with { Model = new ModelPlan(ModelKind.External, []) { Tensors = ["weight 4"] } };

        var withNoise = await trainer.PrepareAsync(
            job with { Job = job.Job.With(new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 4)) }, default);

        Assert.That((withNoise.Fault, withNoise.Patients), Is.EqualTo(((Fault?)null, 1)));
        Assert.That(_log, Has.Some.StartsWith("1 of the 2 files"));
        Assert.That((await trainer.PrepareAsync(job, default)).Fault?.What, Does.StartWith("Some files"));
    }

    [Test]
    public async Task A_refusal_for_a_missing_file_does_not_depend_on_the_selected_patients()
    {
        var all = MadeUpColumns.RecordsOf(1, MadeUpColumns.Words("file", ["lost.png"]));
        var nobody = all with { Rows = [], Patients = [] };
        var patients = new PatientFolder(nobody, nobody, _disk.Query("") with { MayQuote = false });
        await using var trainer =
            new ProgramTrainer(
                ProgramOf([Python, "trainer.py"]), patients, Path.Combine(_disk.Folder, "trainer"), _log.Add);
        var job = Plan with { Model = new ModelPlan(ModelKind.External, []) { Tensors = ["weight 4"] } };

        Assert.That((await trainer.PrepareAsync(job, default)).Fault?.What, Does.StartWith("Some files"));
    }

    [Test]
    public async Task Without_a_selected_patient_a_program_does_not_run_and_its_hospital_sends_zeros(
        CancellationToken stop)
    {
        var nobody = MadeUpColumns.RecordsOf(1, new Column("age", [50])) with { Rows = [], Patients = [] };
        var patients = new PatientFolder(nobody, nobody, _disk.Query(""));
        await using var trainer = new ProgramTrainer(
            ProgramOf([Python, "trainer.py", "trains"]), patients, Path.Combine(_disk.Folder, "trainer"), _log.Add);

        Assert.That((await trainer.PrepareAsync(Plan, stop)).Fault, Is.Null);
        Assert.That(await TrainAsync(trainer, 1, stop), Is.All.Zero);
        Assert.That((await trainer.PredictAsync(BytesOf(1, 2, 3, 1), stop)).Answers.Length, Is.Zero);
    }

    private async Task<Fault?> PrepareAtNodeAsync(SmallJob job, ImmutableArray<TrainerProgram> programs)
    {
        var none = MadeUpColumns.RecordsOf(1, new Column("age", [50]));
        await using var node =
            new HospitalTrainers(new HospitalPrograms(programs, _disk.Folder, _log.Add), TimeProvider.System);
        await using var trainer = node.Open(job.Open(), new TabularTrainer(none, none), _ => Patients());
        return (await trainer.PrepareAsync(job.Bind(), default)).Fault;
    }

    private async Task<ProgramTrainer> TrainerOf(string manner, Func<TrainerProgram, TrainerProgram>? change = null)
    {
        var trainer = Trainer([Python, "trainer.py", manner], change);
        await PrepareAsync(trainer);
        return trainer;
    }

    private async Task<ProgramTrainer> TrainerOf(ImmutableArray<string> command)
    {
        var trainer = Trainer(command);
        await PrepareAsync(trainer);
        return trainer;
    }

    private static async Task PrepareAsync(ProgramTrainer trainer)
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

    private ProgramTrainer Trainer(ImmutableArray<string> command, Func<TrainerProgram, TrainerProgram>? change = null)
    {
        var program = ProgramOf(command);
        var site = new ProgramSite(Path.Combine(_disk.Folder, "trainer"), Log) { Gpus = new([0], _disk.Folder) };
        return new ProgramTrainer(change is null ? program : change(program), Patients(), site);

        void Log(string line)
        {
            lock (_log)
                _log.Add(line);
        }
    }

    private static TrainerProgram ProgramOf(ImmutableArray<string> command) => new("chest", command, "node.conf")
    {
        Folder = Path.Combine(AppContext.BaseDirectory, "Programs"),
        Files = ["trainer.py"],
        Timeout = TimeSpan.FromSeconds(30),
    };

    private static async Task<double[]> TrainAsync(
        ProgramTrainer trainer, int round, CancellationToken stop, IProgress<StepProgress>? progress = null)
    {
        var update = new byte[4 * sizeof(double)];
        var task = new TrainingTask(Plan, round, BytesOf(1, 2, 3, round), 7) { Progress = progress };
        var result = await trainer.TrainAsync(task, update, stop);
        Assert.That(result.HasFailed, Is.False);
        return MemoryMarshal.Cast<byte, double>(update).ToArray();
    }

    private static byte[] BytesOf(params double[] model) => MemoryMarshal.AsBytes(model.AsSpan()).ToArray();

    private int Starts() =>
        File.ReadAllText(Path.Combine(_disk.Folder, "trainer", "log.txt"), Encoding.Latin1).Split("started\n").Length - 1;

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

    // A node that crashes loses its timers and its line, but leaves its program alone.
    private static void Crash(ProgramTrainer trainer)
    {
        Read<ITimer>("_idle").Dispose();
        Read<ITimer>("_unused").Dispose();
        Read<ProgramSession>("_session").StopListening();

        T Read<T>(string field) =>
            (T)typeof(TaskRunner).GetField(field, BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(trainer.Tasks)!;
    }
}
