using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using FedActors.Simulation.Rehearsals;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>A researcher runs several jobs on real nodes, and reads them on the command line.</summary>
[SupportedOSPlatform("linux")]
public sealed class ManyJobsTests : SharedNodes
{
    private const string Berlin = "berlin";
    private const string AllHospitals = "participation { require = [berlin, madrid, paris], attempts = 9 }";
    private const string Network = $"{AllHospitals}, model {{ kind = mlp, hidden = [4] }}";

    private static readonly Dictionary<string, string> ShortJobs = new()
    {
        ["statistics"] = $"{AllHospitals}, analysis = describe",
        ["regression"] = $"{AllHospitals}, training {{ algorithm = newton, rounds = 20 }}",
        ["short-network"] = Network,
    };

    private readonly int _port = FreePorts.Reserve();

    private string Endpoint => $"127.0.0.1:{_port}";

    [Test]
    public async Task Short_jobs_finish_beside_a_network_and_equal_their_runs_alone_although_the_hub_is_killed()
    {
        var network = await HoldAsync("network", $"{Network}, participation.attempts = 1000");
        Federation.Brake.HoldAt(1);
        foreach (var (name, keys) in ShortJobs)
        {
            await Federation.SubmitAsync(name, keys);
            await Federation.Brake.WhenHeldAsync(Federation.Study.Qualify(name));
        }

        await Federation.KillAsync("hub");
        await StartHubAsync();

        await Federation.Brake.AdvanceToAsync(HeldJob.Rounds, network.FullName);
        foreach (var name in ShortJobs.Keys)
            Assert.That(Fedactors.RunHere("job", "watch", name, "--node", Endpoint).ExitCode, Is.Zero, name);
        Assert.That(network.CountCommits(), Is.EqualTo(HeldJob.Rounds - 1));
        await network.FinishAsync();
        await network.AssertSimulatedModelAsync();
        foreach (var (name, keys) in ShortJobs)
        {
            await Federation.SubmitAsync($"{name}-alone", keys);
            await HubSaysAsync($"Job study.{name}-alone finished");
            Assert.That(ExportWithoutName(name), Is.EqualTo(ExportWithoutName($"{name}-alone")));
        }
    }

    [Test]
    public async Task A_job_that_one_policy_refuses_fails_once_and_costs_the_other_hospitals_nothing()
    {
        Federation.WritePolicy(Berlin, "maximum-rounds = 1");
        await Federation.Study.ProposeAsync();
        var job = Federation.WriteJob("refused", $"{AllHospitals}, privacy {{ mode = patient-local, epsilon = 2 }}");

        var (exitCode, _, _) = Fedactors.RunHere("job", "run", job, "--study", OpenStudy.Default,
            "--out", Federation.Office.PathOf("run"), "--identity", Federation.Office.Researcher);

        var failedAttempts = Ask("rounds", "list", "--job", "refused")["failedAttempts"]!.AsArray();
        // The hub's log is complete only after the hub has stopped.
        await Federation.EndAsync("hub", "TERM");
        Federation.WritePolicy(Berlin);
        var log = Federation.HeardOf("hub");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(exitCode, Is.EqualTo(2));
            Assert.That(log.Split('\n').Count(line => line.Contains("FA-6015", StringComparison.Ordinal)),
                Is.EqualTo(1), log);
            Assert.That(failedAttempts, Has.Count.AtMost(1));
            foreach (var hospital in Federation.Hospitals.Except([Berlin]))
            {
                var status = RunCommand("privacy", "status", "--ledger", Federation.LedgerFile(hospital));
                Assert.That((double)status["spent"]!["epsilon"]!, Is.Zero, hospital);
                Assert.That((double)status["spent"]!["delta"]!, Is.Zero, hospital);
            }
        }
    }

    [Test]
    [Category("Measurement")]
    [Explicit("It measures, for minutes, and wants a quiet machine.")]
    public async Task Measures_20_small_jobs_at_once_and_one_after_the_other()
    {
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
                    await Federation.SubmitAsync(name);
                foreach (var name in names)
                    await HubSaysAsync($"Job study.{name} finished");
            }
            return watch.Elapsed;
        }
    }

    [Test]
    [Category("Measurement")]
    [Explicit("It measures, for minutes, and wants a quiet machine.")]
    public async Task Measures_the_start_of_a_hub_with_1000_ended_jobs_and_of_an_empty_hub()
    {
        foreach (var hospital in Federation.Hospitals)
            Federation.Office.Local.Nodes[hospital].Dispose();
        var empty = await MeasureMedianStartAsync();

        for (var number = 1; number <= 1000; number++)
        {
            await Federation.SubmitAsync($"ended-{number}");
            Ask("job", "abort", $"ended-{number}");
            await HubSaysAsync($"Job study.ended-{number} was aborted");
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
                await Federation.KillAsync("hub");
                var watch = Stopwatch.StartNew();
                await StartHubAsync();
                times.Add(watch.Elapsed);
            }
            return times.Order().ElementAt(2);
        }
    }

    protected override ProcessFederation CreateFederation()
    {
        var federation = new ProcessFederation { Processes = ["hub"] };
        federation.Write($"management.port = {_port}", hasLedgers: true);
        return federation;
    }

    private static JsonNode RunCommand(params string[] arguments)
    {
        var (exitCode, output, error) = Fedactors.RunHere([.. arguments, "--json"]);
        Assert.That(exitCode, Is.Zero, error);
        return JsonNode.Parse(output)!;
    }

    // Waits until the hub has recovered its jobs, and answers commands.
    private async Task StartHubAsync()
    {
        Federation.Start("hub");
        await HubSaysAsync("The management endpoint is listening");
        Assert.That(() => Fedactors.RunHere("hospitals", "list", "--node", Endpoint).ExitCode,
            Is.Zero.After(3).Minutes.PollEvery(50).MilliSeconds, "The hub did not become ready.");
    }

    private Task<string> HubSaysAsync(string text) => Federation.WhoSaysAsync(text, "hub");

    private JsonNode Ask(params string[] command) =>
        RunCommand([.. command, "--identity", Federation.Office.Researcher]);

    // The result has the hashes of the model and of its weights.
    private string ExportWithoutName(string job)
    {
        var folder = Federation.Office.PathOf("exported", job);
        Ask("job", "export", job, "--out", folder);
        var result = JsonNode.Parse(File.ReadAllText(Path.Combine(folder, "result.json")))!.AsObject();
        result.Remove("job");
        return $"{result}";
    }
}
