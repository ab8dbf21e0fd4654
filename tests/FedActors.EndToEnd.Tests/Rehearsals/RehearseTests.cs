using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using FedActors.Core.Quantization;
using FedActors.Hospital.Records;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Simulation.Rehearsals;
using FedActors.Tables.Inputs;

namespace FedActors.EndToEnd.Tests.Rehearsals;

/// <summary><c>fedactors rehearse</c> on real nodes. They are processes where a test is about processes.
/// </summary>
[Platform(Include = "Linux")]
[Parallelizable(ParallelScope.All)]
[Category("Slow")]
public sealed class RehearseTests
{
    private const string Noise = "privacy { mode = patient-local, epsilon = 2 }";

    [Test]
    public void Six_nodes_train_the_main_sample_with_shared_noise()
    {
        using var job = new MadeUpJob();

        var (exitCode, _, progress) = Fedactors.RunHere("rehearse", "samples/breast-tumour/job.conf", "--out", job.Out);

        Assert.That(exitCode, Is.Zero, progress);
        AssertSignedAndRecorded(job, progress);
        Assert.That(ListGrantedEpsilons(job), Is.EqualTo([2.0, 2.0, 2.0, 2.0, 2.0]).Within(1e-3));
        Assert.That(TrainedModel.Read(job.Out).Parameters, Has.Length.EqualTo(61).And.Some.Not.Zero);
        Assert.That(Directory.GetDirectories(job.PathOf("out", "nodes")).Select(Path.GetFileName),
            Is.EquivalentTo(["hub", "amsterdam", "berlin", "madrid", "milan", "paris"]));
    }

    [Test]
    [Category(Needs.Programs)]
    [NonParallelizable]
    public void A_cluster_from_the_templates_trains_the_simulated_model_and_removes_its_database()
    {
        using var job = new MadeUpJob();

        var (exitCode, _, progress) = Fedactors.RunHere("rehearse", job.JobFile, "--cluster", "--out", job.Out);

        Assert.That(exitCode, Is.Zero, progress);
        AssertSameResult(job, progress);
        Assert.That(File.ReadAllText(job.PathOf("out", "nodes", "berlin", "log")), Does.Contain("Welcome from"));
        Assert.That(progress.Split("PostgreSQL is running in ")[1].Split('.')[0], Does.Not.Exist);
    }

    [Test]
    public void A_table_with_gaps_categories_and_repeated_rows_gives_the_simulated_model()
    {
        using var job = new MadeUpJob("""
            model.kind = mlp, training.batch-size = 8, inputs { sex {}, "*" {} }
            data.query = "SELECT hospital, sex, age, sick FROM 'patients.csv'"
            """);

        AssertSameResult(job, Rehearse(job, exitCode: 0));
    }

    [Test]
    public void A_hospital_whose_patients_are_all_excluded_adds_zeros_and_they_are_counted()
    {
        // Three hospitals must remain.
        const string Four = "if(hospital = 'berlin' AND age % 2 = 0, 'rome', hospital) AS hospital";
        using var job = new MadeUpJob($$"""
            training { algorithm = newton, rounds = 10 }, evaluation.held-out = 0, inputs { age {}, sex {} }
            where = "site != 'milan'", data.query = "SELECT * REPLACE ({{Four}}), hospital AS site FROM 'patients.csv'"
            """);

        AssertSameResult(job, Rehearse(job, exitCode: 0));

        var patients = JsonNode.Parse(File.ReadAllText(job.PathOf("out", "result.json")))!["patients"]!;
        Assert.That(((int)patients["total"]!, (int)patients["used"]!), Is.EqualTo((150, 100)));
    }

    [Test]
    public void Hospitals_refuse_an_epsilon_that_a_simulation_refuses()
    {
        using var job = new MadeUpJob($"{Noise}, privacy.epsilon = 9");

        Assert.That(Rehearse(job, exitCode: 2), Does.Contain("FA-6020").And.Contain("berlin"));
    }

    [Test]
    [Category("Newcomer")]
    public void Statistics_on_real_nodes_equal_those_of_the_simulation()
    {
        using var job = new MadeUpJob("analysis = describe");

        var (exitCode, _, progress) = Fedactors.Run("rehearse", job.JobFile, "--out", job.Out);

        Assert.That(exitCode, Is.Zero, progress);
        Assert.That(progress, Does.Contain("The access level is planned").And.Not.Contain("explore"));
        Assert.That(ListProcesses(job), Is.Empty);
        AssertSignedAndRecorded(job, progress);
        foreach (var file in (string[])["node.conf", "log", "pid"])
            Assert.That(File.ReadAllText(job.PathOf("out", "nodes", "berlin", file)), Is.Not.Empty);
        var simulated = Fedactors.RunHere("simulate", job.JobFile, "--out", job.PathOf("simulated"), "--json");
        Assert.That(File.ReadAllText(job.PathOf("out", "result.json")),
            Is.EqualTo(File.ReadAllText(job.PathOf("simulated", "result.json"))), simulated.Error);
        Assert.That(File.ReadAllText(job.PathOf("out", "report.html")), Does.Not.Contain("This was a simulation"));
    }

    [Test]
    [Category(Needs.Programs)]
    public void The_hospitals_own_programs_train_the_simulated_model()
    {
        using var job = WithProgram("trains");

        AssertSameResult(job, Rehearse(job, exitCode: 0));
    }

    [Test]
    [Category(Needs.Programs)]
    [NonParallelizable]
    public void A_network_of_eleven_million_weights_is_downloaded_once_and_exported_in_its_own_number_type()
    {
        const int Weights = 11_000_000;
        Needs.RequirePython("python3");
        using var job = new MadeUpJob($$"""
            model { kind = script, run = large.py, start = start.safetensors }
            training.rounds = 2
            """);
        File.WriteAllText(job.PathOf("large.py"), $$"""
            import numpy as np, fedactors as fa
            fa.init({"w": np.zeros({{Weights}}, "f4")})
            while fa.is_running():
                fa.send({"w": fa.receive().weights["w"] + 0.25}, patients=10, loss=1.0)
            """);
        var layout = ModelLayout.Parse([$"w {Weights}"], OutcomeKind.Binary, 1) with { Element = ElementType.Float32 };
        using (var start = File.Create(job.PathOf("start.safetensors")))
            Safetensors.Write(start, layout, new byte[sizeof(float) * Weights]);

        var progress = Rehearse(job, exitCode: 0);

        using var exported = File.OpenRead(job.PathOf("out", "model.safetensors"));
        var (found, numbers) = Safetensors.ReadAll(exported);
        var weights = MemoryMarshal.Cast<byte, float>(numbers).ToArray();
        Assert.That((found.Element, found.Length), Is.EqualTo((ElementType.Float32, Weights)));
        Assert.That(new[] { weights.Min(), weights.Max() }, Is.All.EqualTo(0.5).Within(1e-3));
        Assert.That(Directory.GetFiles(job.Out, "*.json").Select(file => new FileInfo(file).Length),
            Is.All.LessThan(100_000));
        var finished = progress.Split('\n').Where(line => line.EndsWith("44 of 44 MB", StringComparison.Ordinal));
        string[] transfers =
            ["Uploading the file start", "Uploading a file", "Downloading a file", "Downloading the trained model"];
        // Three hospitals get two sums, and send two updates. One of them sends the model.
        Assert.That(transfers.Select(name => finished.Count(line => line.Contains(name, StringComparison.Ordinal))),
            Is.EqualTo([1, 7, 6, 1]), progress);
        Assert.That(progress.Split("(44,000,000 bytes)"), Has.Length.EqualTo(1 + 3), progress);
        var database = Directory.GetFiles(job.PathOf("out", "nodes", "hub"), "state.db*", SearchOption.AllDirectories);
        // The hub keeps the result, and the initial weights of a planned job.
        Assert.That(database.Sum(file => new FileInfo(file).Length) / (double)numbers.Length, Is.InRange(2, 2.2));
    }

    [Test]
    [Category(Needs.Programs)]
    public void A_crashing_program_ends_the_rehearsal()
    {
        using var job = WithProgram("crashes");

        Assert.That(Rehearse(job, exitCode: 1),
            Does.Contain("exited with code 3").And.Match("FA-4052  .*because .* failed.*failed in round 1"));
        Assert.That(job.PathOf("out", "model.json"), Does.Not.Exist);
    }

    [TestCase("hub", false)]
    [TestCase("milan", true, Category = Needs.Programs)]
    public async Task A_killed_node_is_named_and_no_process_stays(string node, bool hasProgram)
    {
        using var job = hasProgram ? WithProgram("trains") : new MadeUpJob();
        using var rehearsal = await HoldAsync(job);

        using var victim = FindNode(job, node);
        victim.Kill();

        var (exitCode, _, error) = rehearsal.Wait();
        Assert.That(error, Does.Contain($"FA-8001  Node {node} was killed"));
        Assert.That(exitCode, Is.EqualTo(1));
        Assert.That(ListProcesses(job), Is.Empty);
    }

    [Test]
    public async Task An_exact_fit_gives_the_simulated_result_although_a_hospital_is_killed()
    {
        using var job = new MadeUpJob(
            "model.kind = cox, target { time = days, event = sick }, training { algorithm = newton, rounds = 8 }");
        using var rehearsal = await HoldAsync(job);
        using var victim = FindNode(job, "milan");
        victim.Kill();
        job.Brake.Release();

        var (exitCode, _, error) = rehearsal.Wait();
        Assert.That(exitCode, Is.Zero, error);
        Assert.That(error, Does.Contain("Node milan was killed").And.Contain("being restarted"));
        AssertSameResult(job, error);
    }

    [Test]
    public void A_hub_that_cannot_start_is_named_with_its_reason()
    {
        using var job = new MadeUpJob();
        var port = FreePorts.Reserve();
        using var other = new TcpListener(IPAddress.Loopback, port);
        other.Start();

        var (exitCode, _, error) = Fedactors.Run("rehearse", job.JobFile, "--out", job.Out, "--port", $"{port}");

        Assert.That(exitCode, Is.EqualTo(1));
        Assert.That(error, Does.Match("FA-8001  Node hub .*FA-7023"));
    }

    [Test]
    public async Task The_nodes_stop_when_the_command_is_killed()
    {
        using var job = new MadeUpJob();
        using var rehearsal = await HoldAsync(job);
        Assert.That(ListProcesses(job), Has.Count.EqualTo(5));

        rehearsal.Kill();

        // The nodes are not children of this process, so no event tells of their end.
        Assert.That(() => ListProcesses(job), Is.Empty.After(3).Minutes.PollEvery(100).MilliSeconds);
    }

    [Test]
    public async Task A_job_with_noise_charges_each_ledger_and_kept_nodes_answer_until_the_command_is_stopped()
    {
        using var job = new MadeUpJob(Noise);
        var port = FreePorts.Reserve();
        var endpoint = $"127.0.0.1:{port + 1}";
        using var rehearsal =
            Fedactors.Start("rehearse", job.JobFile, "--out", job.Out, "--keep", "--json", "--port", $"{port}");
        await rehearsal.HearAsync($"job list --node {endpoint}");

        var shown = Fedactors.RunHere("job", "show", "trial", "--node", endpoint).Output;
        using var signal = Process.Start("sh", ["-c", $"kill -TERM {rehearsal.Id}"]);

        var (exitCode, output, error) = rehearsal.Wait();
        Assert.That(exitCode, Is.Zero, error);
        Assert.That(shown, Does.Contain("trial: done").And.Not.Contain($"{JsonNode.Parse(output)!["weightsSha256"]!}"));
        AssertSignedAndRecorded(job, error);
        Assert.That(ListGrantedEpsilons(job), Is.EqualTo([2.0, 2.0, 2.0]).Within(1e-3));
        Assert.That(job.PathOf("out", "model.json"), Does.Exist);
        Assert.That(ListProcesses(job), Is.Empty);
    }

    private static void AssertSameResult(MadeUpJob job, string progress)
    {
        var simulated = Fedactors.RunHere("simulate", job.JobFile, "--no-comparison", "--out", job.PathOf("simulated"));
        Assert.That(simulated.ExitCode, Is.Zero, simulated.Error);
        var models = Directory.GetFiles(job.PathOf("simulated"), "model.*");
        Assert.That(models, Has.Length.AtLeast(2));
        Assert.That(File.ReadAllText(job.PathOf("out", "result.json")),
            Is.EqualTo(File.ReadAllText(job.PathOf("simulated", "result.json"))));
        Assert.That(File.ReadAllText(job.PathOf("out", "report.html")),
            Does.Contain("used to train the model").And.Not.Contain("This was a simulation"));
        foreach (var model in models.Concat(Directory.GetFiles(job.PathOf("simulated"), "*.csv")))
        {
            var exported = job.PathOf("out", Path.GetFileName(model));
            Assert.That(File.ReadAllBytes(exported), Is.EqualTo(File.ReadAllBytes(model)), exported);
        }
        Assert.That(ListProcesses(job), Is.Empty);
        AssertSignedAndRecorded(job, progress);
    }

    // Runs the command that the export has printed.
    private static void AssertSignedAndRecorded(MadeUpJob job, string progress)
    {
        var fingerprint = progress.Split("--fingerprint ")[1][..64];
        var verified = Fedactors.RunHere("result", "verify", job.Out, "--fingerprint", fingerprint, "--json");
        Assert.That(verified.ExitCode, Is.Zero, verified.Error);
        var result = JsonNode.Parse(File.ReadAllText(job.PathOf("out", "result.json")))!;
        Assert.That($"{JsonNode.Parse(verified.Output)!["computed"]}", Is.EqualTo($"{result["hospitals"]}"));

        var config = job.PathOf("out", "nodes", $"{result["hospitals"]![0]}", "node.conf");
        var listed = Fedactors.RunHere("releases", "list", "--config", config, "--json");
        var entries = JsonNode.Parse(listed.Output)!["entries"]!;
        var rounds = result["steps"]!.AsArray().Sum(step => (int)step!["rounds"]!);
        Assert.That(entries.AsArray().Count(entry => $"{entry!["kind"]}" == "vector"), Is.AtLeast(rounds));
        Assert.That($"{entries[0]!["person"]}", Is.Not.Empty);
    }

    private static string Rehearse(MadeUpJob job, int exitCode)
    {
        var run = Fedactors.RunHere("rehearse", job.JobFile, "--out", job.Out);
        Assert.That(run.ExitCode, Is.EqualTo(exitCode), run.Error);
        Assert.That(ListProcesses(job), Is.Empty);
        return run.Error;
    }

    private static async Task<Fedactors.RunningProcess> HoldAsync(MadeUpJob job)
    {
        job.Brake.HoldAt(3);
        var rehearsal = Fedactors.Start(job.Brake, "rehearse", job.JobFile, "--out", job.Out);
        await job.Brake.WhenHeldAsync();
        return rehearsal;
    }

    private static IEnumerable<double> ListGrantedEpsilons(MadeUpJob job) =>
        Directory.GetFiles(job.Out, "*.ledger", SearchOption.AllDirectories)
            .Select(file => LedgerContents.Of(file).Ledger!.Grants.Single().Terms.Cost.Epsilon);

    private static MadeUpJob WithProgram(string manner)
    {
        Needs.RequirePython("python3");
        var job = new MadeUpJob($$"""
            model { kind = script, run = {{manner}}.py, start = start.safetensors }
            """);
        File.Copy(Path.Combine(Checkout.Root, "tests", "FedActors.Runners.Tests", "Scripts", "trainer.py"),
            job.PathOf($"{manner}.py"));
        using var start = File.Create(job.PathOf("start.safetensors"));
        Safetensors.Write(start, ModelLayout.Parse(["weight 3", "bias 1"], OutcomeKind.Binary, 1),
            MemoryMarshal.AsBytes<double>([1, 2, 3, 4]));
        return job;
    }

    private static Process FindNode(MadeUpJob job, string node) => Process.GetProcessById(
        int.Parse(File.ReadAllText(job.PathOf("out", "nodes", node, "pid")), CultureInfo.InvariantCulture));

    // The command lines of the rehearsal, its nodes and their sandboxes all name the folder.
    private static List<string> ListProcesses(MadeUpJob job) =>
    [
        .. Directory.GetDirectories("/proc").Select(ReadCommandLine)
            .Where(line => line.Contains(job.Out, StringComparison.Ordinal)),
    ];

    private static string ReadCommandLine(string process)
    {
        try
        {
            return File.ReadAllText(Path.Combine(process, "cmdline"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";                                                          // not a process, or it has ended
        }
    }
}
