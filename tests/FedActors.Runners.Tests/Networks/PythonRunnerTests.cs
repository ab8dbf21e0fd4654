using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Runners.Networks;
using FedActors.Runners.Processes;
using FedActors.Runners.Tests.Processes;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Runners.Tests.Networks;

/// <summary>The node's side of the pipes. A made-up interpreter stands for both processes, and obeys each
/// file.</summary>
[Category(Needs.Programs)]
[Platform(Include = "Linux")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PythonRunnerTests : IDisposable
{
    private const string Interpreter = """
        #!/usr/bin/python3
        import os, struct, threading
        from fedactors.networks._frames import serve

        sums = []

        def handle(message, body):
            if message["type"] == "read":
                return {}, struct.pack("f", eval(body.decode()))
            if message["type"] == "sum":
                sums.append(1)
                return {"used": len(sums)}, b""
            if message["type"] == "predict":
                kept = b"x" * (400 << 20)
                threading.Event().wait()
            return {"block": 1, "sizes": [1, 1, 1]}, b""

        serve(handle)
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
    private readonly List<string> _log = [];

    private GpuPool Gpus => new([0], _folder);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task A_file_that_crashes_the_decoder_costs_only_itself_and_the_log_does_not_name_it()
    {
        File.WriteAllText(Path.Combine(_folder, "miller"), "os.abort()");
        File.WriteAllText(Path.Combine(_folder, "smith"), "0.5");
        await using var runner = Open();

        Assert.That(await ReadAsync(runner, "miller"), Is.Null);
        Assert.That(await ReadAsync(runner, "smith"), Is.EqualTo([0.5f]));
        Assert.That(_log.Single(), Does.Contain("decoder exited").And.Not.Contain("miller"));
    }

    [Test]
    public async Task The_processes_see_no_file_of_a_patient_and_a_name_cannot_leave_the_folder()
    {
        var path = Path.Combine(_folder, "scan");
        File.WriteAllText(path, $"os.path.exists('{path}')");
        await using var runner = Open();

        Assert.That(await ReadAsync(runner, "scan"), Is.EqualTo([0f]));
        foreach (var name in (string[])[path, $"../{Path.GetFileName(_folder)}/scan", ".", "absent"])
            Assert.That(await ReadAsync(runner, name), Is.Null, name);
    }

    [Test]
    [NonParallelizable]
    [CappedCost]
    public async Task A_file_or_series_past_the_limit_is_skipped_unread([Values("scan", "series")] string name)
    {
        Directory.CreateDirectory(Path.Combine(_folder, "series"));
        WriteSparse("scan", (1L << 30) + 1);
        foreach (var slice in Enumerable.Range(0, 5))
            WriteSparse($"series/{slice}", 1L << 29);
        await using var runner = Open();

        Assert.That(await ReadAsync(runner, name), Is.Null);
        LimitsPage.AssertNames(_log.Single(), "1 GiB");

        void WriteSparse(string path, long bytes)
        {
            using var file = File.Create(Path.Combine(_folder, path));
            file.SetLength(bytes);
        }
    }

    [Test]
    public async Task A_worker_can_put_no_link_where_the_node_would_find_it()
    {
        var python = Path.Combine(_folder, "python");
        var link = Path.Combine(_folder, "link");
        File.WriteAllText(
            Path.Combine(_folder, "links"), $"os.system('ln -s / {link}; ln -sf / {python} 2> /dev/null') != 0");
        await using var runner = Open();

        Assert.That(await ReadAsync(runner, "links"), Is.EqualTo([1f]));
        Assert.That(Path.Exists(link), Is.False);
        Assert.That(new FileInfo(python).LinkTarget, Is.Null);
    }

    [Test]
    public async Task A_runner_beyond_its_memory_is_ended()
    {
        await using var runner = Open();

        await Assert.ThatAsync(
            async () => await runner.ComputeAsync(NetworkPass.Prediction, [0], new RowBlock(1, 1), [[0]], default),
            Throws.InstanceOf<FaultException>().With.Message.Contain("FA-4153").And.Message.Contain("more memory"));
    }

    [Test]
    [CancelAfter(60_000)]
    public async Task A_runner_keeps_its_GPU_until_its_step_has_ended_and_another_program_waits(
        CancellationToken cancellationToken)
    {
        await using var runner = Open(gpus: 1);
        Assert.That(await CountSumsAsync(runner, cancellationToken), Is.EqualTo(1));
        var nobody = MadeUpColumns.RecordsOf(0);
        var records = new HospitalRecords(new("own"), nobody, nobody);
        var trainer = new NetworkTrainer(runner, ((ITableModel)TestPlans.Small().Bind()).Metadata, records);
        IJobData patients = new ModelPatients(nobody, nobody, trainer);
        Task<GpuLock> other;
        using (await patients.ReserveAsync(cancellationToken))
        {
            other = GpuLock.TakeAsync(GpuLockTests.Need(1), Gpus, cancellationToken);
            Assert.That(await CountSumsAsync(runner, cancellationToken), Is.EqualTo(2));
            Assert.That(await CountSumsAsync(runner, cancellationToken), Is.EqualTo(3));
        }

        (await other).Dispose();

        Assert.That(await CountSumsAsync(runner, cancellationToken), Is.EqualTo(1));
    }

    [Test]
    [CancelAfter(60_000)]
    public async Task A_runner_that_is_never_idle_lets_a_waiting_program_go_first(CancellationToken cancellationToken)
    {
        await using var runner = Open(gpus: 1);
        await CountSumsAsync(runner, cancellationToken);
        var other = GpuLock.TakeAsync(GpuLockTests.Need(1), Gpus, cancellationToken);

        var nextStep = runner.ReserveGpusAsync(cancellationToken);

        using (await other)
            Assert.That(nextStep.IsCompleted, Is.False);
        using var reservation = await nextStep;
        Assert.That(await CountSumsAsync(runner, cancellationToken), Is.EqualTo(1));
    }

    // The sums that the current process has computed.
    private static async Task<long> CountSumsAsync(PythonRunner runner, CancellationToken cancellationToken) =>
        (await runner.SumAsync([0], new RowBlock(1, 1), gradient: null, cancellationToken)).Used;

    private static async Task<float[]?> ReadAsync(PythonRunner runner, string name) =>
        (await runner.ReadAsync(new FileReference(0, name), default)).Values;

    private PythonRunner Open(int gpus = 0)
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
        var python = Path.Combine(_folder, "python");
        File.WriteAllText(python, Interpreter);
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(python, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var network = new NetworkDescription("", [new ImageColumn("scan", [1, 1, 1])], [], OutcomeKind.Binary, 1);
        var environment = new PythonEnvironment("default", python, "node.conf") { Memory = 300 << 20, Gpus = gpus };
        return new PythonRunner(environment, new RunnerJob(network, GraphPath: python, [_folder]), _log.Add, Gpus);
    }
}
