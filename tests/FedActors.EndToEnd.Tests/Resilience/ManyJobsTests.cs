using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using FedActors.Simulation.Rehearsals;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>A researcher runs several jobs on real nodes, and reads them on the command line.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category("Slow")]
[Parallelizable(ParallelScope.All)]
public sealed class ManyJobsTests
{
    private const string Berlin = "berlin";
    private const string AllHospitals = "cohort { require = [berlin, madrid, paris], attempts = 9 }";
    private const string Network = $"{AllHospitals}, model {{ kind = mlp, hidden = [4] }}";
    private const string EndlessNetwork = $"{Network}, training.rounds = 100000";

    private static readonly Dictionary<string, string> ShortJobs = new()
    {
        ["statistics"] = $"{AllHospitals}, analysis = describe",
        ["regression"] = $"{AllHospitals}, training {{ algorithm = newton, rounds = 20 }}",
        ["short-network"] = Network,
    };

    // The long network cannot end during the test, however fast or slow the machine is. It never has a result, so the
    // test compares its model after every round. The short network shows that a network's result is equal too.
    [Test]
    public async Task Short_jobs_finish_beside_a_network_and_equal_their_runs_alone_although_the_hub_is_killed()
    {
        await using var together = new OperatedFederation();
        await together.StartAsync();
        together.Submit("network", EndlessNetwork);
        await together.HubSaysAsync("Round 2 is committed");

        // No job can finish while berlin is stopped. So the kill interrupts all of them.
        together.Processes.Signal(Berlin, "STOP");
        foreach (var (name, keys) in ShortJobs)
            together.Submit(name, keys);
        var roundsBeforeKill = together.ListModels("network").Count;
        await together.KillHubAsync();
        together.Processes.Signal(Berlin, "CONT");
        await together.StartHubAsync();

        foreach (var name in ShortJobs.Keys)
            Assert.That(together.Watch(name), Is.Zero, $"{name} failed.\n{together.Processes.Heard}");
        // One more round may have been committed just before the kill.
        Assert.That(() => together.ListModels("network").Count,
            Is.GreaterThan(roundsBeforeKill + 1).After(3).Minutes.PollEvery(100).MilliSeconds);
        Assert.That((string?)together.Ask("job", "show", "network")["stage"], Is.EqualTo("running"));
        var models = together.ListModels("network");
        together.Ask("job", "abort", "network");

        await using var alone = new OperatedFederation();
        await alone.StartAsync();
        alone.Submit("network", EndlessNetwork);
        Assert.That(() => alone.ListModels("network").Count,
            Is.AtLeast(models.Count).After(10).Minutes.PollEvery(500).MilliSeconds);
        alone.Ask("job", "abort", "network");
        await alone.HubSaysAsync("Job study.network is aborted");
        Assert.That(models, Is.Unique.And.EqualTo(alone.ListModels("network").Take(models.Count)));
        foreach (var (name, keys) in ShortJobs)
        {
            alone.Submit(name, keys);
            await alone.HubSaysAsync($"Job study.{name} is done");
            AssertSameFiles(together.Export(name), alone.Export(name), hasModel: name != "statistics");
        }
    }

    [Test]
    public async Task A_job_that_one_policy_refuses_fails_once_and_costs_the_other_hospitals_nothing()
    {
        await using var federation = new OperatedFederation(hasLedgers: true);
        File.AppendAllText(federation.Processes.Office.PathOf(Berlin, "policy.conf"),
            "\npolicy.maximum-rounds = 1");
        await federation.StartAsync();

        var job = federation.Processes.WriteJob(
            "refused", $"{AllHospitals}, privacy {{ mode = patient-local, epsilon = 2 }}");

        var exitCode = federation.Run(job);
        var failedAttempts = federation.Ask("rounds", "list", "--job", "refused")["failedAttempts"]!.AsArray();
        // The hub's log is complete only after the hub has stopped.
        await federation.Processes.EndAsync("hub", "TERM");
        var log = federation.Processes.HeardOf("hub");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(exitCode, Is.EqualTo(2));
            Assert.That(log.Split('\n').Count(line => line.Contains("FA-6015", StringComparison.Ordinal)),
                Is.EqualTo(1), log);
            Assert.That(failedAttempts, Has.Count.AtMost(1));
            foreach (var hospital in ProcessFederation.Hospitals.Except([Berlin]))
            {
                var status = RunCommand("privacy", "status", "--ledger", federation.Processes.LedgerFile(hospital));
                Assert.That((double)status["spent"]!["epsilon"]!, Is.Zero, hospital);
                Assert.That((double)status["spent"]!["delta"]!, Is.Zero, hospital);
            }
        }
    }

    [Test]
    [Category("Measurement")]
    [Explicit("It measures, for minutes, and wants a quiet machine.")]
    [NonParallelizable]
    public async Task Measures_20_small_jobs_at_once_and_one_after_the_other()
    {
        await using var federation = new OperatedFederation([Berlin, "madrid", "paris", "rome"]);
        await federation.StartAsync();
        // The nodes compile their code during the first jobs.
        await RunJobsAsync("warm-up", atOnce: 5);

        var inTurn = await RunJobsAsync("in-turn", atOnce: 1);
        var together = await RunJobsAsync("together", atOnce: 20);

        TestContext.Progress.WriteLine(
            $"20 small jobs: {together.TotalSeconds:F1} s at once, {inTurn.TotalSeconds:F1} s one after the other.");

        async Task<TimeSpan> RunJobsAsync(string prefix, int atOnce)
        {
            var watch = Stopwatch.StartNew();
            foreach (var names in Enumerable.Range(1, 20).Select(number => $"{prefix}-{number}").Chunk(atOnce))
            {
                foreach (var name in names)
                    federation.Submit(name, "cohort.minimum = 4");
                foreach (var name in names)
                    await federation.HubSaysAsync($"Job study.{name} is done");
            }
            return watch.Elapsed;
        }
    }

    [Test]
    [Category("Measurement")]
    [Explicit("It measures, for minutes, and wants a quiet machine.")]
    [NonParallelizable]
    public async Task Measures_the_start_of_a_hub_with_1000_ended_jobs_and_of_an_empty_hub()
    {
        await using var federation = new OperatedFederation();
        await federation.StartHubAsync();
        var empty = await MeasureMedianStartAsync();

        for (var number = 1; number <= 1000; number++)
        {
            federation.Submit($"ended-{number}", "");
            federation.Ask("job", "abort", $"ended-{number}");
            await federation.HubSaysAsync($"Job study.ended-{number} is aborted");
        }
        var full = await MeasureMedianStartAsync();

        TestContext.Progress.WriteLine(
            $"Median of five starts: {full.TotalSeconds:F2} s with 1,000 ended jobs, {empty.TotalSeconds:F2} s with "
                + $"none. The ratio is {full / empty:F2}.");

        async Task<TimeSpan> MeasureMedianStartAsync()
        {
            var times = new List<TimeSpan>();
            while (times.Count < 5)
            {
                await federation.KillHubAsync();
                var watch = Stopwatch.StartNew();
                await federation.StartHubAsync();
                times.Add(watch.Elapsed);
            }
            return times.Order().ElementAt(2);
        }
    }

    private static void AssertSameFiles(string folder, string expectedFolder, bool hasModel)
    {
        string[] files = hasModel ? ["result.json", "model.json", "model.safetensors"] : ["result.json"];
        foreach (var file in files)
        {
            var path = Path.Combine(folder, file);
            var expected = File.ReadAllBytes(Path.Combine(expectedFolder, file));
            Assert.That(File.ReadAllBytes(path), Is.EqualTo(expected), path);
        }
    }

    private static JsonNode RunCommand(params string[] arguments)
    {
        var (exitCode, output, error) = Fedactors.RunHere([.. arguments, "--json"]);
        Assert.That(exitCode, Is.Zero, error);
        return JsonNode.Parse(output)!;
    }

    /// <summary>A federation whose hub starts without a job, and the commands of its researcher.</summary>
    private sealed class OperatedFederation : IAsyncDisposable
    {
        private readonly string _endpoint;

        public OperatedFederation(string[]? hospitals = null, bool hasLedgers = false)
        {
            var port = FreePorts.Reserve();
            _endpoint = $"127.0.0.1:{port}";
            Processes = new ProcessFederation(hospitals: hospitals);
            Processes.Write(job: null, $"management.port = {port}", hasLedgers: hasLedgers);
        }

        public ProcessFederation Processes { get; }

        /// <summary>Starts all nodes, and waits until the hospitals are attached.</summary>
        public async Task StartAsync()
        {
            var hospitals = Processes.Nodes.Except(Processes.Hubs).ToList();
            foreach (var hospital in hospitals)
                Processes.Start(hospital);
            await StartHubAsync();
            foreach (var hospital in hospitals)
                await HubSaysAsync($"{hospital} is attached");
        }

        /// <summary>Starts the hub, and waits until it has recovered its jobs and answers commands.</summary>
        public async Task StartHubAsync()
        {
            Processes.Start("hub");
            await HubSaysAsync("The management endpoint listens");
            Assert.That(() => Fedactors.RunHere("hospitals", "list", "--node", _endpoint).ExitCode,
                Is.Zero.After(3).Minutes.PollEvery(10).MilliSeconds, "The hub did not become ready.");
            await Processes.Study.ProposeAsync();
        }

        public async Task KillHubAsync() =>
            Assert.That(await Processes.EndAsync("hub", "KILL"), Is.EqualTo(ProcessFederation.Killed));

        public Task<string> HubSaysAsync(string text) => Processes.WhoSaysAsync(text, "hub");

        /// <summary>Runs a command at the hub, and returns its answer. The command must succeed.</summary>
        public JsonNode Ask(params string[] command) =>
            RunCommand([.. command, "--identity", Processes.Office.Researcher]);

        public void Submit(string job, string keys)
        {
            Processes.WriteJob(job, keys);
            Processes.SubmitAsync(job).GetAwaiter().GetResult();
        }

        /// <summary>Returns the exit code of <c>job run</c>.</summary>
        public int Run(string file) => Fedactors.RunHere("job", "run", file, "--study", OpenStudy.Usual,
            "--out", Processes.Office.PathOf("run"), "--identity", Processes.Office.Researcher).ExitCode;

        /// <summary>Waits until the job ends, and returns the exit code of <c>job watch</c>.</summary>
        public int Watch(string job) => Fedactors.Run("job", "watch", job, "--node", _endpoint).ExitCode;

        /// <summary>The SHA-256 of the job's model after each round that a hospital has reported.</summary>
        public List<string> ListModels(string job)
        {
            var rounds = Ask("rounds", "list", "--job", job)["rounds"]!.AsArray();
            return [.. rounds.Select(round => (string?)round!["weightsSha256"]).OfType<string>()];
        }

        /// <summary>Exports the job's result, and returns the folder.</summary>
        public string Export(string job)
        {
            var folder = Processes.Office.PathOf("exported", job);
            Ask("job", "export", job, "--out", folder);
            return folder;
        }

        public ValueTask DisposeAsync() => Processes.DisposeAsync();
    }
}
