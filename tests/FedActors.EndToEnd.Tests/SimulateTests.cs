using System.Diagnostics;
using System.Runtime.Intrinsics.X86;
using System.Text.Json;

namespace FedActors.EndToEnd.Tests;

/// <summary>Runs the biopsies without noise: normally, and with kills, a full disk and bad input.</summary>
[Parallelizable(ParallelScope.All)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class SimulateTests
{
    private const string Job = "samples/breast-tumour/without-noise.conf";
    private const int SumsBeforeTraining = 4;

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-e2e-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void A_job_writes_every_result_file_and_exits_with_code_0()
    {
        var (exit, output, error) = Fedactors.Run("simulate", Job, "--out", Out());

        Assert.That(exit, Is.Zero, error);
        Assert.That(output,
            Does.Contain("Federated model").And.Contain("berlin alone").And.Contain("369").And.Contain("report.html"));
        string[] files = ["summary.json", "report.html", "model.json", "model.safetensors", "rounds.jsonl", "state.db"];
        Assert.That(files.Where(file => !File.Exists(Path.Combine(Out(), file))), Is.Empty);
        var summary = Summary();
        Assert.That(summary.GetProperty("schema").GetString(), Is.EqualTo("fedactors.summary/2"));
        Assert.That(summary.GetProperty("federated").GetProperty("auroc").GetDouble(), Is.EqualTo(.9946).Within(.002));
        Assert.That(summary.GetProperty("federated").GetProperty("accuracy").GetDouble(),
            Is.EqualTo(.9675).Within(.002));
        Assert.That(summary.GetProperty("alone").GetProperty("mean").GetProperty("accuracy").GetDouble(),
            Is.EqualTo(.8374).Within(.0005));
        Assert.That(File.ReadAllLines(Path.Combine(Out(), "rounds.jsonl")), Has.Length.EqualTo(60));
        Assert.That(output + error, Does.Not.Contain("job simulation."), "the hub's log is not shown");
    }

    [Test]
    public void The_main_job_has_all_three_layers_opens_without_a_warning_and_can_be_repeated()
    {
        string[] command = ["simulate", "samples/cancer-prognosis/job.conf", "--fresh", "--out", Out()];
        Fedactors.RunHere(command);

        var (exit, output, error) = Fedactors.RunHere(command);

        Assert.That(exit, Is.Zero, error);
        Assert.That(error, Does.Not.Contain("warning").And.Not.Contain("note"));
        Assert.That(output, Does.Contain("Privacy: epsilon 2 and delta 1e-6 per patient, with secure aggregation."));
        Assert.That(output, Does.Match("Judged by log loss, the federated model outperforms .*20 single-hospital"));
        Assert.That(Summary().GetProperty("secureAggregation").GetProperty("toleratedDropouts").GetInt32(),
            Is.EqualTo(2));
    }

    [Test]
    public void The_results_contain_the_summed_evaluation_of_the_hospitals()
    {
        Assert.That(Fedactors.RunHere("simulate", Job, "--out", Out(), "--rounds", "11").ExitCode, Is.Zero);

        var rounds = File.ReadAllLines(Path.Combine(Out(), "rounds.jsonl"))
            .Select(line => JsonDocument.Parse(line).RootElement).ToArray();
        var counted = rounds.Where(round => round.GetProperty("byHospitals").ValueKind == JsonValueKind.Object)
            .ToArray();
        Assert.That(counted.Select(round => round.GetProperty("round").GetInt32()), Is.EqualTo(new[] { 6, 11 }));
        foreach (var figures in counted.Select(round => round.GetProperty("byHospitals")))
            Assert.That((figures.GetProperty("hospitals").GetInt32(), figures.GetProperty("n").GetInt32()),
                Is.EqualTo((5, 200)));
        // A line has the test of the model that its round starts with. Its loss is for the same model.
        var last = counted[^1];
        Assert.That(last.GetProperty("byHospitals").GetProperty("logLoss").GetDouble(),
            Is.EqualTo(last.GetProperty("loss").GetDouble()).Within(1e-3));
        var summary = Summary();
        Assert.That(summary.GetProperty("modelRound").GetInt32(), Is.EqualTo(11));
        Assert.That(summary.GetProperty("byHospitals").GetProperty("round").GetInt32(), Is.EqualTo(10));
        var security = summary.GetProperty("secureAggregation");
        Assert.That(
            (security.GetProperty("threshold").GetInt32(), security.GetProperty("toleratedDropouts").GetInt32(),
                security.GetProperty("toleratedColluders").GetInt32()),
            Is.EqualTo((4, 1, 1)));
    }

    [TestCase(2, "Real nodes need 3 hospitals")]
    [TestCase(33, "Masking is slow with 33 hospitals")]
    public void A_simulation_that_leaves_out_masks_says_so_everywhere(int hospitals, string note)
    {
        const string Columns = "range % 47 AS age, range % 5 = 0 AS sick";
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job, $$"""
            job {
              name = wards, target = sick, training { algorithm = fedavg, rounds = 2 }
              data.query = "SELECT 'h' || range % {{hospitals}} AS hospital, {{Columns}} FROM range(2000)"
            }
            """);

        var (exit, _, error) = Fedactors.Run("simulate", job, "--no-comparison", "--out", Out());

        Assert.That(exit, Is.Zero, error);
        Assert.That(error, Does.Contain(note).And.Not.Contain("akka://"));
        Assert.That(File.ReadAllText(Path.Combine(Out(), "report.html")), Does.Contain("skipped masking"));
        using var result = JsonDocument.Parse(File.ReadAllText(Path.Combine(Out(), "result.json")));
        foreach (var document in (JsonElement[])[Summary(), result.RootElement])
            Assert.That(document.GetProperty("secureAggregation").GetProperty("enabled").GetBoolean(), Is.False);
    }

    [Test]
    public void A_job_that_keeps_the_best_but_has_no_hospitals_evaluate_is_refused_before_the_first_round()
    {
        var (exit, _, error) = Fedactors.RunHere(
            "simulate", Job, "--out", Out(), "--set", "job.evaluation.keep=best", "--set",
            "job.evaluation.by-hospitals=off");
        Assert.That(exit, Is.EqualTo(4));
        Assert.That(error, Does.Contain("FA-1008").And.Contain("job.evaluation.keep"));
    }

    [Test]
    public void Newton_equals_the_pooled_model()
    {
        var (exit, output, error) = Fedactors.RunHere(
            "simulate", Job, "--out", Out(), "--set", "job.training.algorithm=newton", "--json");

        Assert.That(exit, Is.Zero, error);
        using var document = JsonDocument.Parse(output);
        Assert.That(document.RootElement.GetProperty("pooled").GetProperty("maxWeightDifference").GetDouble(),
            Is.LessThan(1e-8));
    }

    [TestCase("job.training.algorithm=fedavg", 1, 2, 27)]
    [TestCase("job.training.algorithm=fedadam", 13)]
    public async Task A_run_that_is_killed_in_any_round_resumes_to_the_model_of_an_undisturbed_run(
        string strategy, params int[] rounds)
    {
        string[] command = ["simulate", Job, "--no-comparison", "--set", strategy, "--rounds", "30", "--out"];
        var log = Path.Combine(Out("killed"), "rounds.jsonl");
        foreach (var round in rounds)
        {
            using var run = await HoldAfterAsync(round, [.. command, Out("killed")]);
            Assert.That(() => File.Exists(log) ? File.ReadAllText(log).Count('\n') : 0,
                Is.EqualTo(round).After(60_000, 20));
            run.Kill();
            var (exit, _, error) = run.Wait();
            Assert.That(exit, Is.EqualTo(137), error);
            Assert.That(Models("killed"), Has.Count.EqualTo(round), "committed rounds can be read");
        }

        Fedactors.RunHere([.. command, Out("killed")]);
        Fedactors.RunHere([.. command, Out("undisturbed")]);

        Assert.That(Models("killed"), Has.Count.EqualTo(30).And.EqualTo(Models("undisturbed")));
    }

    [Test]
    public void The_model_has_the_same_bytes_without_the_widest_vectors([Values(null, "tanh", "relu")] string? network)
    {
        string[] model = network is null
            ? []
            : ["--set", "job.model.kind=mlp", "--set", "job.model.hidden=[17]", "--set",
                $"job.model.activation={network}"];
        string[] command =
            ["simulate", Job, "--rounds", "6", "--set", "job.training.batch-size=16", .. model, "--out"];
        Assert.That(Fedactors.RunHere([.. command, Out("widest")]).ExitCode, Is.Zero);
        // Disable only instruction sets that this processor has. Disabling others would repeat the same run.
        List<string> without = Avx512F.IsSupported ? ["AVX512", "AVX2"] : ["AVX2"];
        foreach (var vectors in without)
        {
            (string, string)[] environment =
                [.. without[..(without.IndexOf(vectors) + 1)].Select(name => ($"DOTNET_Enable{name}", "0"))];
            using var run = Fedactors.Start(environment, [.. command, Out(vectors)]);
            Assert.That(run.Wait().ExitCode, Is.Zero);
            Assert.That(Models(vectors), Is.EqualTo(Models("widest")), $"without {vectors}");
        }
    }

    [Test]
    public async Task Two_stop_signals_at_once_end_a_run_without_a_stack_trace()
    {
        using var run = await HoldAfterAsync(2, "simulate", Job, "--out", Out());

        using var kill = Process.Start("bash", ["-c", $"kill -TERM {run.Id}; kill -TERM {run.Id}"]);
        var (exit, _, error) = run.Wait();

        Assert.That(exit, Is.EqualTo(1).Or.EqualTo(143), error);
        Assert.That(error, Does.Not.Contain("Unhandled"));
    }

    [Test]
    public void A_finished_run_is_repeated_only_with_the_fresh_option()
    {
        string[] command = ["simulate", Job, "--rounds", "3", "--out", Out()];
        Fedactors.RunHere(command);
        var first = File.ReadAllText(Path.Combine(Out(), "summary.json"));

        var (exit, output, error) = Fedactors.RunHere(command);
        Assert.That(exit, Is.Zero);
        Assert.That(output + error, Does.Contain("already finished").IgnoreCase);
        Assert.That(File.ReadAllText(Path.Combine(Out(), "summary.json")), Is.EqualTo(first));

        var again = Fedactors.RunHere([.. command, "--fresh"]);
        Assert.That(again.ExitCode, Is.Zero);
        Assert.That(again.Error, Does.Contain("training round 1 of 3"));
    }

    [Test]
    public void A_finished_run_is_repeated_if_the_job_asks_for_more_rounds()
    {
        Fedactors.RunHere("simulate", Job, "--rounds", "3", "--out", Out("short"));
        var more = Fedactors.RunHere("simulate", Job, "--rounds", "6", "--out", Out("short"));
        Fedactors.RunHere("simulate", Job, "--rounds", "6", "--out", Out("long"));

        Assert.That(more.Error, Does.Contain("its rounds are repeated").And.Contain("training round 6 of 6"));
        Assert.That(Models("short"), Is.EqualTo(Models("long")));
    }

    [Test]
    public void A_job_starts_from_the_model_of_the_run_in_the_folder_beside_it()
    {
        string[] further =
        [
            "simulate", Job, "--rounds", "3", "--set", "job.name=further", "--set", "job.start-from=first",
            "--out", Out("further"),
        ];
        var (exit, _, error) = Fedactors.RunHere(further);
        Assert.That(exit, Is.EqualTo(4));
        Assert.That(error, Does.Contain("FA-4008"));

        Fedactors.RunHere("simulate", Job, "--rounds", "4", "--out", Out("first"));
        Assert.That(Fedactors.RunHere(further).Error, Does.Contain("starts from the model of first"));
        Fedactors.RunHere("simulate", Job, "--rounds", "7", "--out", Out("whole"));

        Assert.That(Summary("further").GetProperty("weightsSha256").GetString(),
            Is.EqualTo(Summary("whole").GetProperty("weightsSha256").GetString()));
    }

    [Test]
    public void With_json_standard_output_holds_exactly_one_document()
    {
        var (exit, output, _) = Fedactors.RunHere("simulate", Job, "--rounds", "2", "--out", Out(), "--json");

        Assert.That(exit, Is.Zero);
        using var document = JsonDocument.Parse(output);
        Assert.That(document.RootElement.GetProperty("rounds").GetInt32(), Is.EqualTo(2));
    }

    [TestCase("FA-1001", "nowhere.conf", "simulate", "nowhere.conf")]
    [TestCase("FA-1005", "job.training.rounds", "simulate", Job, "--rounds", "0")]
    [TestCase("FA-1040", "job.evaluation.metric", "simulate", Job, "--set", "job.evaluation.metric=f1-score")]
    [TestCase("FA-1003", "local-steps", "simulate", Job, "--set", "job.training.local-step=3")]
    [TestCase("FA-1008", "job.participation.minimum", "simulate", Job, "--set", "job.participation.minimum=2")]
    [TestCase("FA-1005", "job.participation.minimum", "simulate", Job, "--set", "job.participation.minimum=6")]
    [TestCase("FA-2009", "job.participation.require", "simulate", Job, "--set", "job.participation.require=[rome]")]
    [TestCase("FA-1005", "job.secure-aggregation.weight-cap", "simulate", Job, "--set",
        "job.secure-aggregation.weight-cap=39")]
    [TestCase("FA-1008", "job.secure-aggregation.ring-bits", "simulate", Job, "--set",
        "job.secure-aggregation.weight-cap=16000000", "--set", "job.secure-aggregation.ring-bits=32")]
    [TestCase("FA-2001", "nobody.csv", "simulate", Job, "--set", "job.data.query=SELECT * FROM 'nobody.csv'")]
    [TestCase("FA-2010", "SHA-256", "simulate", "samples/stroke/job.conf")]
    [TestCase("FA-2010", "SHA-256", "simulate", "tests/jobs/heart-disease/job.conf")]
    public void Bad_input_exits_with_code_4_before_the_first_round_and_says_what_to_fix(
        string code, string says, params string[] arguments)
    {
        var (exit, output, error) = Fedactors.RunHere([.. arguments, "--out", Out()]);

        Assert.That(exit, Is.EqualTo(4), error);
        Assert.That(error, Does.Contain(code).And.Contain(says).And.Contain("fix:"));
        Assert.That(output, Is.Empty);
        Assert.That(Directory.Exists(Out()), Is.False, "a refused run left a folder");
    }

    [Test]
    public void An_unwritable_output_folder_has_its_own_fault_number()
    {
        var file = Path.Combine(_folder, "file");
        File.WriteAllText(file, "");

        var (exit, _, error) = Fedactors.RunHere("simulate", Job, "--out", Path.Combine(file, "out"));

        Assert.That(exit, Is.EqualTo(1));
        Assert.That(error, Does.Contain("FA-3001").And.Contain("--out"));
    }

    [Test]
    public void A_folder_that_another_run_writes_to_is_refused()
    {
        Directory.CreateDirectory(Out());
        using var held =
            new FileStream(Path.Combine(Out(), ".lock"), FileMode.Create, FileAccess.ReadWrite, FileShare.None);

        var (exit, _, error) = Fedactors.RunHere("simulate", Job, "--out", Out());

        Assert.That(exit, Is.EqualTo(1));
        Assert.That(error, Does.Contain("FA-3002"));
    }

    [Test]
    public void Starting_over_never_deletes_files_that_no_run_has_written(
        [Values("trainers/train.py", "model.safetensors")] string name)
    {
        var file = Path.Combine(Out(), name);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, "mine");

        Assert.That(Fedactors.RunHere("simulate", Job, "--fresh", "--out", Out()).Error, Does.Contain("FA-3003"));
        Assert.That(File.ReadAllText(file), Is.EqualTo("mine"));
    }

    [Test]
    public void A_finished_run_and_a_table_of_the_user_beside_it_are_not_overwritten()
    {
        string[] command = ["simulate", Job, "--rounds", "2", "--fresh", "--out", Out()];
        Fedactors.RunHere(command);
        Assert.That(Fedactors.RunHere("simulate", Job, "--set", "job.analysis=describe", "--out", Out()).Error,
            Does.Contain("FA-3003"));
        var table = Path.Combine(Out(), "patients.csv");
        File.WriteAllText(table, "age\n70\n");

        Assert.That(Fedactors.RunHere(command).Error, Does.Contain("FA-3003"));
        Assert.That(File.ReadAllText(table), Is.EqualTo("age\n70\n"));
    }

    [Test]
    public void A_folder_that_holds_another_job_is_refused_and_keeps_it()
    {
        Fedactors.RunHere("simulate", Job, "--rounds", "2", "--out", Out());
        var before = File.ReadAllText(Path.Combine(Out(), "summary.json"));

        var (exit, _, error) = Fedactors.RunHere("simulate", Job, "--rounds", "2", "--seed", "5", "--out", Out());

        Assert.That(exit, Is.EqualTo(4), error);
        Assert.That(error, Does.Contain("FA-3003").And.Contain("--fresh"));
        Assert.That(File.ReadAllText(Path.Combine(Out(), "summary.json")), Is.EqualTo(before));
    }

    [Test]
    [Platform(Exclude = "Win")]
    public void A_run_reports_a_full_disk_and_resumes_once_there_is_room()
    {
        string[] command = ["simulate", Job, "--rounds", "40", "--out", Out()];
        // Files may grow to 3,800 KiB, which is enough for only some rounds. SQLite would reuse its log from 4,000 KiB
        // on. The runtime's own memory-mapped files are turned off so that they do not hit the limit.
        var limited =
            "trap '' XFSZ; ulimit -f 3800; export DOTNET_EnableWriteXorExecute=0 DOTNET_EnableDiagnostics=0; exec "
                + $"dotnet '{Path.Combine(AppContext.BaseDirectory, "fedactors.dll")}' {string.Join(' ', command)}";

        using (var starved = new Fedactors.RunningProcess("/bin/bash", ["-c", limited]))
        {
            var (exit, _, error) = starved.Wait();
            Assert.That(exit, Is.EqualTo(1), error);
            Assert.That(error, Does.Contain("FA-3004"));
            Assert.That(error, Does.Contain("training round 1 of 40"));
        }

        var (after, _, said) = Fedactors.RunHere(command);
        Assert.That(after, Is.Zero, said);
        Assert.That(said, Does.Not.Contain("training round 1 of 40"));
        Assert.That(Fedactors.RunHere([.. command[..^1], Out("undisturbed")]).ExitCode, Is.Zero);
        Assert.That(Models(), Is.EqualTo(Models("undisturbed")));
        Assert.That(Summary().GetProperty("weightsSha256").GetString(),
            Is.EqualTo(Summary("undisturbed").GetProperty("weightsSha256").GetString()));
    }

    private async Task<Fedactors.RunningProcess> HoldAfterAsync(int trainingRound, params string[] command)
    {
        var brake = new JobBrake(Out("brake"));
        var tests = trainingRound / 5;
        brake.HoldAt(SumsBeforeTraining + trainingRound + tests + 1);
        var run = Fedactors.Start(brake, command);
        await brake.WhenHeldAsync();
        return run;
    }

    private string Out(string name = "out") => Path.Combine(_folder, name);

    private JsonElement Summary(string name = "out")
    {
        using var document = JsonDocument.Parse(File.ReadAllText(Path.Combine(Out(name), "summary.json")));
        return document.RootElement.Clone();
    }

    private List<string?> Models(string name = "out") =>
        [.. File.ReadLines(Path.Combine(Out(name), "rounds.jsonl")).Select(line =>
    {
        using var document = JsonDocument.Parse(line);
        return document.RootElement.GetProperty("weightsSha256").GetString();
    })];
}
