using System.Runtime.InteropServices;
using FedActors.Data.Faults;
using FedActors.Data.Programs;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Data.Tests.Programs;

/// <summary>What a script gets, keeps and cannot do. Each test writes a function whose number becomes the update.
/// </summary>
[CancelAfter(60_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category(Needs.Programs)]
[NonParallelizable]
public sealed class ProgramIsolationTests : IDisposable
{
    private const string CountsItsTasks = """
        with open(task.folder / "tasks", "a") as file:
            file.write("x")
        return len((task.folder / "tasks").read_text())
        """;

    private static readonly SmallJob Probe = Plans.Small(patients: 5, name: "job").ForProgram("probe", "weight 1")
        .WithTarget(new TargetSettings());

    private static readonly TrainingJob Job = Probe.Bind();

    private readonly PatientFiles _disk = new();
    private int _round;

    private string Folder => Path.Combine(_disk.Folder, "trainer");

    [SetUp]
    public void RequirePrograms()
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
        Needs.RequireProgram("/usr/bin/bwrap", "bubblewrap");
    }

    public void Dispose() => _disk.Dispose();

    [Test]
    public async Task A_script_gets_the_jobs_settings_and_the_hospitals_variables(CancellationToken stop)
    {
        var program = Write("""
            assert repr(task.settings) == "{'epochs': 2, 'flip': True, 'gain': 1.0, 'loss': 'dice', 'rate': 0.005}"
            return int(os.environ["OMP_NUM_THREADS"])
            """);
        await using var trainer = Open(program with { Environment = program.Environment.Add("OMP_NUM_THREADS", "3") });
        var job = Probe.WithModel(
            model => model with { Settings = ["epochs=2", "flip=on", "gain=1.0", "loss=dice", "rate=5e-3"] });

        Assert.That(await RunAsync(trainer, job.Bind(), stop), Is.EqualTo(3));
    }

    [Test]
    public async Task A_cache_of_paths_lasts_for_all_rounds_and_across_a_restart(CancellationToken stop)
    {
        var program = Write("""
            with open(task.folder / "paths", "a") as file:
                print(task.data / "patients.csv", file=file)
            paths = (task.folder / "paths").read_text().splitlines()
            return paths.count(paths[0])
            """);
        await using (var trainer = Open(program))
        {
            Assert.That(await RunAsync(trainer, Job, stop), Is.EqualTo(1));
            Assert.That(await RunAsync(trainer, Job, stop), Is.EqualTo(2));
        }
        await using var restarted = Open(program);

        Assert.That(await RunAsync(restarted, Job, stop), Is.EqualTo(3));
    }

    [Test]
    public async Task A_job_finds_nothing_that_another_job_left(CancellationToken stop)
    {
        await using var trainer = Open(Write("""
            mark = "left" + "over"
            found = subprocess.run(["grep", "-rlsD", "skip", mark, "/trainer", "/tmp", "/dev/shm"], capture_output=True)
            for folder in (task.folder, "runs", "/tmp", "/dev/shm", "/trainer/lines", "/trainer/results"):
                Path(folder, "note").write_text(mark)
            print(mark, flush=True)
            return len(found.stdout.splitlines())
            """));

        Assert.That(await RunAsync(trainer, Job, stop), Is.Zero);
        var other = Probe with { Terms = Probe.Terms with { Seed = 2 } };
        Assert.That(await RunAsync(trainer, other.Bind(), stop), Is.Zero, "a job of the same name");
        Assert.That(await RunAsync(trainer, Job, stop), Is.EqualTo(2), "the first job's folder, and runs in it");
    }

    [TestCase(29, 1)]
    [TestCase(31, 0)]
    public async Task A_jobs_folder_is_deleted_30_days_after_its_last_task(int days, int kept, CancellationToken stop)
    {
        var clock = new FakeTimeProvider();
        await using (var trainer = Open(Write(CountsItsTasks), clock))
        {
            await RunAsync(trainer, Job, stop);
            clock.Advance(TimeSpan.FromDays(days));
        }

        Assert.That(Directory.GetDirectories(Path.Combine(Folder, JobFolders.Jobs)), Has.Length.EqualTo(kept));
    }

    [Test]
    public async Task A_program_makes_no_user_namespace_and_no_filtered_call_but_has_threads_and_children(
        CancellationToken stop)
    {
        await using var trainer = Open(Write("""
            assert subprocess.run(["unshare", "--user", "true"]).returncode != 0
            assert ctypes.CDLL(None).ptrace(0, 0, 0, 0) == -1
            assert not any(os.access(folder, os.W_OK) for folder in ("/", "/dev", "/trainer/jobs"))
            with multiprocessing.Pool(1) as children, ThreadPoolExecutor() as threads:
                return children.apply(abs, [-1]) + threads.submit(abs, -2).result()
            """));

        Assert.That(await RunAsync(trainer, Job, stop), Is.EqualTo(3));
    }

    [TestCase("memory", "kept = b'x' * (200 << 20)")]
    [TestCase("processes", "kept = [os.system('sleep 60 &') for _ in range(40)]")]
    public async Task A_program_that_exceeds_a_limit_is_ended(string key, string code, CancellationToken stop)
    {
        var program = Write($"{code}\nthreading.Event().wait()");
        program = program with { Environment = program.Environment.Add("OPENBLAS_NUM_THREADS", "1") };
        await using var trainer =
            Open(key == "memory" ? program with { MemoryMegabytes = 100 } : program with { Processes = 16 });

        var fault = Assert.ThrowsAsync<FaultException>(() => RunAsync(trainer, Job, stop))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(DataFaults.TrainerOverLimit), $"{fault}");
        Assert.That(fault.Fix, Does.EndWith($"{key}."));
    }

    [Test]
    public async Task A_version_runs_only_if_the_hospital_lists_it_and_a_job_keeps_its_version(CancellationToken stop)
    {
        var old = Write("return 1");
        var first = ProgramFiles.DigestOf(old);
        await using var trainer = Open(old with { Approved = [first] });
        Assert.That(await RunAsync(trainer, Naming(first), stop), Is.EqualTo(1));

        var changed = Write("return 2");
        var second = ProgramFiles.DigestOf(changed);
        Assert.That(await RunAsync(trainer, Naming(first), stop), Is.EqualTo(1), "the running job");
        var refusal = (await trainer.PrepareAsync(Naming(second), stop)).Fault;
        Assert.That($"{refusal}", Does.StartWith("FA-4056").And.Contain($"{second}"));
        Assert.That((await trainer.PrepareAsync(Job, stop)).Fault?.Code, Is.EqualTo("FA-4056"), "a job without a hash");

        trainer.Choice.TryUse(changed with { Approved = [first, second] });
        Assert.That(await RunAsync(trainer, Naming(second), stop), Is.EqualTo(2));
        Assert.That(await RunAsync(trainer, Naming(first), stop), Is.EqualTo(1), "the older job continues");

        trainer.Choice.TryUse(changed with { Approved = [second] });
        Assert.That((await trainer.PrepareAsync(Naming(first), stop)).Fault?.Code, Is.EqualTo("FA-4056"), "withdrawn");
    }

    [Test]
    public async Task An_approved_version_that_is_not_installed_does_not_run(CancellationToken stop)
    {
        var wanted = Digest.Of("another version"u8);
        await using var trainer = Open(Write("return 1") with { Approved = [wanted] });

        Assert.That((await trainer.PrepareAsync(Naming(wanted), stop)).Fault?.Code, Is.EqualTo("FA-4051"));
    }

    private static TrainingJob Naming(Digest version) =>
        Probe.WithModel(model => model with { Sha256 = $"{version}" }).Bind();

    private TrainerProgram Write(string body)
    {
        _disk.Write("probe.py", $$"""
            import ctypes, multiprocessing, os, subprocess, threading
            from concurrent.futures import ThreadPoolExecutor
            from pathlib import Path
            import numpy as np
            import fedactors as fa

            def probe(task):
                {{body.ReplaceLineEndings("\n    ")}}

            fa.init({"weight": np.zeros(1)})
            while fa.is_running():
                task = fa.receive()
                fa.send({"weight": task.weights["weight"] + probe(task)}, patients=1)
            """);
        return new TrainerProgram("probe", [Needs.Python, "probe.py"], "node.conf")
        {
            Folder = _disk.Folder,
            Files = ["probe.py"],
        };
    }

    private ProgramTrainer Open(TrainerProgram program, TimeProvider? clock = null)
    {
        var records = MadeUpColumns.RecordsOf(1, new Column("age", [50]));
        var patients = new PatientFolder(records, records with { Rows = [], Patients = [] }, _disk.Query(""));
        return new ProgramTrainer(program, patients, Folder, _ => { }, clock);
    }

    private async Task<double> RunAsync(ProgramTrainer trainer, TrainingJob job, CancellationToken stop)
    {
        Assert.That((await trainer.PrepareAsync(job, stop)).Fault, Is.Null);
        var update = new byte[sizeof(double)];
        await trainer.TrainAsync(new TrainingTask(job, ++_round, new byte[sizeof(double)], 7), update, stop);
        return MemoryMarshal.Read<double>(update);
    }
}
