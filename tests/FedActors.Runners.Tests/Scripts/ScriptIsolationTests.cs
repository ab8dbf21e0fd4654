using System.Runtime.InteropServices;
using System.Text.Json;
using FedActors.Datasets.Faults;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts;
using FedActors.Runners.Scripts.Folders;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Runners.Tests.Scripts;

/// <summary>What a script gets, keeps and cannot do. Each test writes a function whose number becomes the update.
/// </summary>
[CancelAfter(60_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category(Needs.Programs)]
[NonParallelizable]
public sealed class ScriptIsolationTests : IDisposable
{
    private const string CountsItsTasks = """
        with open(task.folder / "tasks", "a") as file:
            file.write("x")
        return len((task.folder / "tasks").read_text())
        """;

    private static readonly SmallJob Probe = TestPlans.Small(patients: 5, name: "job").ForScript("probe", "weight 1")
        .WithTarget(new TargetSettings());

    private static readonly TrainingPlan Job = Probe.Bind();

    private readonly PatientFiles _disk = new();
    private readonly List<string> _log = [];
    private int _round;

    // The path is too long for the address of a socket.
    private string Folder => Path.Combine(_disk.Folder, new string('a', 120), "trainer");

    [SetUp]
    public void RequirePrograms()
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
        Needs.RequireProgram("/usr/bin/bwrap", "bubblewrap");
    }

    public void Dispose() => _disk.Dispose();

    [Test]
    public async Task A_script_gets_the_jobs_settings_and_the_hospitals_variables(CancellationToken cancellationToken)
    {
        var program = Write("""
            assert repr(task.settings) == "{'epochs': 2, 'flip': True, 'gain': 1.0, 'loss': 'dice', 'rate': 0.005}"
            return int(os.environ["OMP_NUM_THREADS"])
            """);
        await using var trainer = Open(program with { Variables = program.Variables.Add("OMP_NUM_THREADS", "3") });
        var job = Probe.WithModel(
            model => model with { Settings = ["epochs=2", "flip=on", "gain=1.0", "loss=dice", "rate=5e-3"] });

        Assert.That(await RunAsync(trainer, job.Bind(), cancellationToken), Is.EqualTo(3));
    }

    [Test]
    public async Task A_cache_of_paths_lasts_for_all_rounds_and_across_a_restart(CancellationToken cancellationToken)
    {
        var program = Write("""
            with open(task.folder / "paths", "a") as file:
                print(task.data / "patients.csv", file=file)
            paths = (task.folder / "paths").read_text().splitlines()
            return paths.count(paths[0])
            """);
        await using (var trainer = Open(program))
        {
            Assert.That(await RunAsync(trainer, Job, cancellationToken), Is.EqualTo(1));
            Assert.That(await RunAsync(trainer, Job, cancellationToken), Is.EqualTo(2));
        }
        await using var restarted = Open(program);

        Assert.That(await RunAsync(restarted, Job, cancellationToken), Is.EqualTo(3));
    }

    [Test]
    public async Task A_program_makes_no_user_namespace_and_no_filtered_call_but_has_threads_and_children(
        CancellationToken cancellationToken)
    {
        await using var trainer = Open(Write("""
            assert subprocess.run(["unshare", "--user", "true"]).returncode != 0
            assert ctypes.CDLL(None).ptrace(0, 0, 0, 0) == -1
            assert not any(os.access(folder, os.W_OK) for folder in ("/", "/dev", "/trainer/jobs"))
            with multiprocessing.Pool(1) as children, ThreadPoolExecutor() as threads:
                return children.apply(abs, [-1]) + threads.submit(abs, -2).result()
            """));

        Assert.That(await RunAsync(trainer, Job, cancellationToken), Is.EqualTo(3));
    }

    [Test]
    public async Task A_detached_child_ends_with_its_script_without_the_nodes_help(CancellationToken cancellationToken)
    {
        var child = $"sleep\0{Random.Shared.Next(1_000_000, 9_000_000)}";
        var ended = Path.Combine(Folder, JobFolders.Name(Job), "end");
        await using var trainer = Open(Write($$"""
            subprocess.Popen({{JsonSerializer.Serialize(child.Split('\0'))}}, start_new_session=True)
            os.mkfifo(task.folder / "end")
            threading.Thread(target=lambda: ((task.folder / "end").read_text(), os._exit(0))).start()
            return 1
            """));
        await RunAsync(trainer, Job, cancellationToken);
        Assert.That(IsChildAlive(), Is.True);

        await File.WriteAllTextAsync(ended, "", cancellationToken);

        Assert.That(IsChildAlive, Is.False.After(20_000, 20));

        bool IsChildAlive() =>
            ProcessStatus.ListIds().Any(id => ReadCommand(id).StartsWith(child, StringComparison.Ordinal));

        static string ReadCommand(int id)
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
    }

    [Test]
    public async Task A_script_has_a_socket_at_any_path_length_and_can_write_only_to_its_own_folders(
        CancellationToken cancellationToken)
    {
        await using var trainer = Open(Write("""
            assert Path("/trainer/socket").is_socket()
            writable = {Path(folder) for folder, _, _ in os.walk("/trainer") if os.access(folder, os.W_OK)}
            assert writable == {Path("/trainer/script"), Path("/trainer/results"), task.folder}, writable
            for name in [*writable, "/trainer/socket", "/trainer/log.txt", "/trainer/process", "/tmp"]:
                assert subprocess.run(["mv", name, f"{name}-moved"]).returncode != 0, name
            assert not any(os.path.isdir(f"/proc/self/fd/{number}") for number in range(1000))
            return 1
            """), isAtNode: true);

        Assert.That(await RunAsync(trainer, Job, cancellationToken), Is.EqualTo(1));
    }

    [Test]
    public async Task No_script_starts_if_the_node_cannot_create_its_socket(CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(Path.Combine(Folder, "socket"));
        await using var trainer = Open(Write("return 1"));

        var failure = Assert.ThrowsAsync<HospitalFailedException>(() => RunAsync(trainer, Job, cancellationToken))!;

        Assert.That(failure.Faults[0].Number, Is.EqualTo(DataFaults.TrainerFolderUnusable));
        Assert.That(failure.Faults[0].What, Does.Contain("socket"));
        Assert.That(Path.Combine(Folder, ScriptProcess.LogFile), Does.Not.Exist);
    }

    [Test]
    public async Task A_result_that_is_a_link_or_a_pipe_is_refused(
        [Values(".json", ".safetensors")] string suffix,
        [Values("os.symlink(outside, result)", "os.mkfifo(result)")] string swap, CancellationToken cancellationToken)
    {
        // Both would be accepted as a result.
        _disk.Write("node/.json", """{"patients":1}""");
        var header = """{"weight":{"dtype":"F64","shape":[1],"data_offsets":[0,8]}}"""u8.ToArray();
        File.WriteAllBytes(Path.Combine(_disk.Folder, "node", ".safetensors"),
            [.. BitConverter.GetBytes(header.LongLength), .. header, .. BitConverter.GetBytes(7.0)]);
        var outsideFile = Path.Combine(_disk.Folder, "node", suffix);
        await using var trainer = Open(Write($$"""
            outside, rename = "{{outsideFile}}", os.replace
            os.replace = lambda part, result: {{swap}} if result.suffix == "{{suffix}}" else rename(part, result)
            return 1
            """));

        var failure = Assert.ThrowsAsync<HospitalFailedException>(() => RunAsync(trainer, Job, cancellationToken))!;

        Assert.That(failure.Faults[0].Number, Is.EqualTo(DataFaults.TrainerResultUnfit), failure.Message);
        Assert.That(outsideFile, Does.Exist);
    }

    [Test]
    public async Task A_script_that_keeps_swapping_links_gains_nothing_from_copies_restarts_and_cleanups(
        CancellationToken cancellationToken)
    {
        _disk.Write("node/key", "secret");
        var node = Path.Combine(_disk.Folder, "node");
        var script = Open(Write($$"""
            def swap(pairs, exchange=ctypes.CDLL(None).renameat2):
                while True:
                    for one, other in pairs:
                        exchange(-100, bytes(one), -100, bytes(other), 2)

            pairs = []
            for place in (task.folder, Path("/trainer/results"), Path("/trainer/script"), Path("/tmp")):
                own = place / os.urandom(8).hex()
                (own / "folder").mkdir(parents=True)
                (own / "folder" / "key").write_text("own")
                (own / "file").write_text("own")
                (own / "folder-link").symlink_to("{{node}}")
                (own / "file-link").symlink_to("{{node}}/key")
                os.mkfifo(own / "pipe")
                pairs += [(own / name, own / f"{name}-link") for name in ("folder", "file")]
            found = subprocess.run(["grep", "-rs", "secret", task.folder], capture_output=True).stdout
            assert not found and not os.path.exists("{{node}}")
            threading.Thread(target=swap, args=[pairs], daemon=True).start()
            return 1
            """));
        await using var trainer = new DeterminismCheck(script, round: 2, _log.Add);

        await RunAsync(trainer, Job, cancellationToken);
        await RunAsync(trainer, Job, cancellationToken);
        await script.Tasks.EndScriptAsync();
        await RunAsync(trainer, Job, cancellationToken);
        await script.RestAsync();
        UntrustedFiles.DeleteFolder(Folder);

        Assert.That(_log, Is.Empty);
        Assert.That(Directory.GetFileSystemEntries(node).Select(File.ReadAllText), Is.EqualTo(["secret"]));
    }

    [TestCase("memory", "kept = b'x' * (200 << 20)")]
    [TestCase("processes", "kept = [os.system('sleep 60 &') for _ in range(40)]")]
    public async Task A_program_that_exceeds_a_limit_is_ended(
        string key, string code, CancellationToken cancellationToken)
    {
        var program = Write($"{code}\nthreading.Event().wait()");
        program = program with { Variables = program.Variables.Add("OPENBLAS_NUM_THREADS", "1") };
        await using var trainer =
            Open(key == "memory" ? program with { Memory = 100 << 20 } : program with { Processes = 16 });

        var fault =
            Assert.ThrowsAsync<HospitalFailedException>(() => RunAsync(trainer, Job, cancellationToken))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(DataFaults.TrainerOverLimit), $"{fault}");
        Assert.That(fault.Fix, Does.EndWith($"{key}."));
    }

    [Test]
    public async Task A_script_writes_to_a_copy_of_its_files_and_a_new_process_gets_a_new_one(
        CancellationToken cancellationToken)
    {
        var python = Write("""
            Path("probe.py").write_text("raise SystemExit")
            os.mkdir("lightning_logs")
            return 1
            """);
        await using (var trainer = Open(python))
            await RunAsync(trainer, Job, cancellationToken);
        await using var restarted = Open(python);

        Assert.That(await RunAsync(restarted, Job, cancellationToken), Is.EqualTo(1));
    }

    [Test]
    public async Task The_author_gets_the_traceback_of_a_script_that_fails_before_init(
        CancellationToken cancellationToken)
    {
        await using var trainer = Open(Write("return 1", beforeInit: "import monai_2"), isAtNode: true);

        var fault = Assert.ThrowsAsync<HospitalFailedException>(() => RunAsync(trainer, Job, cancellationToken))!;

        Assert.That(fault.Message,
            Does.StartWith("FA-4050").And.Contain("probe.py\", line ").And.Contain("No module named 'monai_2'"));
    }

    [Test]
    public async Task No_traceback_that_leaves_the_hospital_can_hold_a_patient(CancellationToken cancellationToken)
    {
        const string Steal = """
            found = subprocess.run("cat $(find /trainer /tmp -name '*.csv') /dev/null", shell=True, capture_output=True)
            assert not found.stdout, found.stdout
            """;
        var python = Write("return 1", Steal);
        await using var trainer = Open(python, isAtNode: true);
        Assert.ThrowsAsync<HospitalFailedException>(() => RunAsync(trainer, Job, cancellationToken));
        // The patients are in the folder now, and the dry run comes again.
        File.Delete(Path.Combine(Folder, "dry-run-passed"));

        var fault = Assert.ThrowsAsync<HospitalFailedException>(() => RunAsync(trainer, Job, cancellationToken))!;

        Assert.That(fault.Message, Does.StartWith("FA-4052").And.Contain("in round 2").And.Not.Contain("31337"));
        Assert.That(File.ReadAllText(Path.Combine(Folder, ScriptProcess.LogFile)), Does.Contain("31337"));
        Assert.That(_log, Has.Some.Contain(ScriptProcess.LogFile).And.None.Contain("31337"));
    }

    [Test]
    public async Task A_trainer_tells_of_a_restart_only_after_its_script_has_trained(
        CancellationToken cancellationToken)
    {
        await using var trainer = Open(Write("return 1"));
        await trainer.PrepareAsync(Job, cancellationToken);
        var restarts = new List<bool>();

        foreach (var round in (int[])[1, 2, 3])
        {
            var task = new TrainingTask(Job, round, new byte[sizeof(double)], 7);
            restarts.Add((await trainer.TrainAsync(task, new byte[sizeof(double)], cancellationToken)).WasRestarted);
            if (round == 2)
                await trainer.Tasks.EndScriptAsync();
        }

        Assert.That(restarts, Is.EqualTo([false, false, true]));
    }

    [TestCase("calls = []", "calls.append(1)\nreturn len(calls)", "remembers earlier tasks")]
    [TestCase("", "return np.random.random() + random.random()", null)]
    [TestCase("", CountsItsTasks, null)]
    public async Task A_repeated_round_names_the_cause_if_a_new_process_gives_another_update(
        string beforeInit, string body, string? cause, CancellationToken cancellationToken)
    {
        var warnings = new List<string>();
        await using var trainer = new DeterminismCheck(Open(Write(body, beforeInit)), round: 2, warnings.Add);

        await RunAsync(trainer, Job, cancellationToken);
        await RunAsync(trainer, Job, cancellationToken);

        Assert.That(warnings, cause is null ? Is.Empty : Has.One.Contains(cause));
    }

    private PythonEnvironment Write(string body, string beforeInit = "")
    {
        _disk.Write("probe.py", $$"""
            import ctypes, multiprocessing, os, random, subprocess, threading
            from concurrent.futures import ThreadPoolExecutor
            from pathlib import Path
            import numpy as np
            import fedactors as fa

            def probe(task):
                {{body.ReplaceLineEndings("\n    ")}}

            {{beforeInit}}
            fa.init({"weight": np.zeros(1)})
            while fa.is_running():
                task = fa.receive()
                fa.send({"weight": task.weights["weight"] + probe(task)}, patients=1)
            """);
        return new PythonEnvironment("default", Needs.Python, "node.conf");
    }

    private ScriptTrainer Open(PythonEnvironment python, bool isAtNode = false)
    {
        var records = MadeUpColumns.RecordsOf(1, new Column("age", [31337]));
        var source = _disk.Query("") with { MayQuote = !isAtNode };
        var site = new ScriptWorkspace(
            Folder, python, _ => File.ReadAllBytes(Path.Combine(_disk.Folder, "probe.py")), _log.Add)
        {
            HasDryRun = isAtNode,
        };
        return new ScriptTrainer(site, new PatientFolder(records, records with { Rows = [], Patients = [] }, source));
    }

    private async Task<double> RunAsync(ITrainer trainer, TrainingPlan plan, CancellationToken cancellationToken)
    {
        Assert.That((await trainer.PrepareAsync(plan, cancellationToken)).Fault, Is.Null);
        var update = new byte[sizeof(double)];
        await trainer.TrainAsync(
            new TrainingTask(plan, ++_round, new byte[sizeof(double)], 7), update, cancellationToken);
        return MemoryMarshal.Read<double>(update);
    }
}
