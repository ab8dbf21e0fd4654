using System.Diagnostics;
using System.Net.Http.Json;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using FedActors.Core.Aggregation;
using FedActors.Core.Jobs;
using FedActors.Simulation.Rehearsals;
using FedActors.TestNode;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>
/// Runs a hub and three hospitals as processes. Before and after each kind of journal event, a test kills the process,
/// fails the write, or briefly suspends the process. The final model must equal that of an undisturbed run. Each round
/// must be committed once, and no acknowledged event may be lost.
/// </summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
public sealed class ProcessMatrixTests : IAsyncDisposable
{
    private const string Berlin = "berlin";

    // The events are listed in the order in which they occur. Operator commands arrive while the hub waits for
    // hospitals. A round is aborted when a hospital has lost its session secrets.
    private static readonly string[] OfTheScheduler =
        ["JobSubmitted", "AbortAsked", "HospitalSuspended", "HospitalResumed", "JobPaused", "JobResumed"];
    private static readonly string[] OfARound =
        ["JobAccepted", "RoundOpened", "KeysFixed", "SharesFixed", "SurvivorSetFixed", "RoundCommitted"];
    private static readonly string[] OfAHospital = ["MaskedReady", "SurvivorSetSigned", "SharesReleased"];
    private static readonly string[] OfTheNextModel = ["ModelKnown"];
    private static readonly string[] OfPlainSums = ["LedgersWitnessed"];
    private static readonly string[] OfAFailedRound = ["RoundAborted", "AttemptFailed"];
    private static readonly string[] OfTheEnd = ["JobEnded"];

    // No process dies at these events here: they need another list of members, an earlier job's model, a data officer, or a
    // job that leaves its inputs open. FederatedStatisticsTests has the last one.
    private static readonly string[] LeftOut = ["RosterChanged", "StartChosen", "SurvivorsCleared", "JobPrepared"];

    // A hub that does not answer in this time is asked again.
    private static readonly HttpClient Operator = new() { Timeout = TimeSpan.FromSeconds(2) };

    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private Postgres? _server;
    private ProcessFederation _federation = null!;
    private int _management;
    private int _cells;
    private Task _isRemoved = Task.CompletedTask;                               // the hub removed the killed aggregator

    public async ValueTask DisposeAsync()
    {
        await (_federation?.DisposeAsync() ?? ValueTask.CompletedTask);
        _server?.Dispose();
    }

    [Test]
    public void Every_journal_event_is_in_the_matrix_or_is_listed_as_left_out()
    {
        string[] all =
        [
            .. OfTheScheduler, .. OfARound, Failpoint.Charge, .. OfAHospital, .. OfTheNextModel, .. OfPlainSums,
            .. OfAFailedRound, .. OfTheEnd, .. LeftOut,
        ];
        Assert.That(all, Is.EquivalentTo(Failpoint.Events));
    }

    // On PostgreSQL, each event gets one kill, either before or after the write. Both kills take minutes longer.
    [TestCase("sqlite")]
    [TestCase("postgresql", false, Category = Needs.Programs)]
    public async Task A_process_that_is_killed_at_any_event_loses_nothing_and_changes_no_byte(
        string storage, bool bothWays = true)
    {
        const int Rounds = 16;
        Open(storage, Rounds);

        // An operator command may have no effect unless the previous command was persisted.
        foreach (var place in bothWays ? Places(OfTheScheduler) : OfTheScheduler.Select(name => $"after:{name}"))
            await DiesAsync("hub", place, () => TriggerAsync(place.Split(':')[1]));
        foreach (var hospital in ProcessFederation.Hospitals)
            _federation.Start(hospital);
        foreach (var place in Places(OfARound, bothWays))
            await DiesAsync("hub", place);
        await DiesAtEachAsync([.. OfAHospital, .. OfTheNextModel], bothWays);
        await _federation.EndAsync("hub", "KILL");
        foreach (var place in Places(OfAFailedRound, bothWays))
            await DiesAsync("hub", place, LosesSecretsAsync);
        _federation.Start(Berlin);
        foreach (var place in Places(OfTheEnd, bothWays))
            await DiesAsync("hub", place);
        _federation.Start("hub");
        await _federation.WhoSaysAsync("Job other is aborted: a trial", "hub");

        await EndsAsUndisturbedAsync(Rounds);
    }

    // The program adds 1 to each weight. So the model tells how often each round counted.
    [Test]
    [Category(Needs.Programs)]
    public async Task Hub_hospital_and_program_are_killed_at_any_event_and_each_round_still_counts_once()
    {
        const int Rounds = 16;
        double[] start = [1, 2, 3, 4];
        Needs.RequireProgram(Needs.Python, "python3");
        const string Program = $"command = [{Needs.Python}, trainer.py, trains]";
        var script = Path.Combine(Fedactors.Root, "tests", "FedActors.Data.Tests", "Programs", "trainer.py");
        var version = ProgramHash.Compute("trainer.py", File.ReadAllText(script));
        Open("sqlite", Rounds, $$"""
            model { kind = external, trainer = adds, start = start.safetensors }
            secure-aggregation.range = 32
            data { query = "SELECT 1", trainer { {{Program}} } }
            """, hospital: $"trainers.adds {{ {Program}, start = start.safetensors, sha256 = [\"{version}\"] }}");
        foreach (var site in _federation.Nodes)
        {
            File.Copy(script, _federation.Office.PathOf(site, "trainer.py"));
            using var file = File.Create(_federation.Office.PathOf(site, "start.safetensors"));
            Safetensors.Write(file, ModelLayout.Of(["weight 3", "bias 1"], OutcomeKind.Binary, 1),
                MemoryMarshal.AsBytes(start.AsSpan()));
        }
        foreach (var hospital in ProcessFederation.Hospitals)
            _federation.Start(hospital);

        foreach (var place in Places(OfARound))
        {
            _federation.KillProgram("madrid");
            await DiesAsync("hub", place);
        }
        await DiesAtEachAsync([.. OfAHospital, .. OfTheNextModel]);
        _federation.Start(Berlin);
        _federation.KillProgram(Berlin);
        await _federation.WhoSaysAsync($"Job small is done after {Rounds} rounds", "hub");

        Assert.That(_federation.ResultOf("small"),
            Is.EqualTo($"{GlobalModel.Of([.. start.Select(weight => weight + Rounds)]).Hash}"), _federation.Heard);
        AssertNothingLost(Rounds);
    }

    // The aggregator has no journal. It is killed while the hub or a hospital is suspended at an event: before the
    // write with one storage, and after it with the other. The job is paused until the aggregator is back, so that the
    // aggregator is running at each event.
    [TestCase("sqlite")]
    [TestCase("postgresql", Category = Needs.Programs)]
    public async Task An_aggregator_that_is_killed_at_any_event_of_a_round_loses_nothing_and_changes_no_byte(
        string storage)
    {
        const int Rounds = 45;                          // the kills take about 11 rounds
        string[] events = [.. OfARound, .. OfAFailedRound, .. OfAHospital];
        var stops = events.Select((name, index) =>
            $"{(index % 2 == 0 == (storage == "sqlite") ? "before" : "after")}:{name}=stop").ToArray();
        Open(storage, Rounds, hasAggregator: true);
        _federation.Start("hub", string.Join(",before:JobResumed=stop,", stops.Zip(events, (stop, name) =>
            OfAHospital.Contains(name) ? "" : stop)));
        await JoinsAsync();
        foreach (var hospital in ProcessFederation.Hospitals)
            _federation.Start(hospital);

        foreach (var (stop, name) in stops.Zip(events))
        {
            var (isOfBerlin, isOfFailure) = (OfAHospital.Contains(name), OfAFailedRound.Contains(name));
            if (_cells > 0)
            {
                await TriggerAsync("JobPaused");
                if (isOfBerlin || isOfFailure)
                {
                    await _federation.EndAsync(Berlin, "KILL");
                    _federation.Start(Berlin, isOfBerlin ? stop : "before:MaskedReady=kill");
                }
                await JoinsAsync();
                await Task.WhenAll(TriggerAsync("JobResumed"), _federation.ContinueAsync("hub"));
            }
            if (isOfFailure)
            {
                // On a busy machine, the attempt may fail before berlin reaches its failpoint.
                await _federation.EndsOrStopsAsync(Berlin, "hub");
                _federation.Start(Berlin);
            }
            await AggregatorDiesAsync(
                isOfBerlin ? Berlin : "hub", isAtWork: name is not ("JobAccepted" or "RoundOpened"));
        }
        await _federation.WhoSaysAsync("Job small is done", "hub");

        await EndsAsUndisturbedAsync(Rounds);
    }

    [Test]
    public async Task Every_release_is_charged_even_if_a_process_is_killed_at_any_event()
    {
        const int Rounds = 8;
        Open("sqlite", Rounds, "privacy { mode = patient-local, epsilon = 2, delta = 1e-6, spare = 10 }",
            hasLedgers: true, hasAggregator: true);
        foreach (var hospital in ProcessFederation.Hospitals)
            _federation.Start(hospital);

        foreach (var place in Places(OfARound, bothWays: false))
            await DiesAsync("hub", place);
        await DiesAtEachAsync([Failpoint.Charge, .. OfAHospital]);
        await JoinsAsync();
        // After the charge, berlin begins a new session, which runs on the aggregator.
        _federation.Start(Berlin, $"after:{Failpoint.Charge}=stop,after:MaskedReady=stop");
        await _federation.ContinueAsync(Berlin);
        await AggregatorDiesAsync(Berlin);
        await _federation.WhoSaysAsync($"Job small is done after {Rounds} rounds", "hub");

        foreach (var hospital in ProcessFederation.Hospitals)
        {
            // Each of these events is a separate noisy update that somebody may have seen.
            var released = _federation.Count("masked-ready/1", hospital);
            var charged = _federation.LedgerOf(hospital).Grants.Single().Charged;
            TestContext.Progress.WriteLine($"{hospital} sealed {released} updates, and charged {charged}.");
            Assert.That(charged, Is.GreaterThanOrEqualTo(released));
            Assert.That(released, Is.GreaterThanOrEqualTo(Rounds));
        }
        AssertNothingLost(Rounds);
    }

    [Test]
    public async Task A_hospital_killed_while_recording_ledger_heads_still_reports_a_restored_ledger_to_a_new_hub()
    {
        const int Rounds = 4;
        // A hospital that dies during a round may be charged for that round again.
        Open("sqlite", Rounds,
            "secure-aggregation.enabled = off, privacy { mode = patient-local, epsilon = 2, spare = 10 }",
            hasLedgers: true, hospital: "secure-sums-only = off");
        foreach (var hospital in ProcessFederation.Hospitals)
            _federation.Start(hospital);
        await DiesAtEachAsync(OfPlainSums);
        _federation.Start(Berlin);
        await _federation.WhoSaysAsync($"Job small is done after {Rounds} rounds", "hub");
        AssertNothingLost(Rounds);

        foreach (var node in _federation.Nodes)
            await _federation.EndAsync(node, "KILL");
        // After these steps, only berlin knows the last position of madrid's ledger.
        _federation.RestoreLedger("madrid");
        foreach (var site in (string[])["hub", "paris"])
            _federation.DeleteState(site);
        foreach (var node in _federation.Nodes)
            _federation.Start(node);
        await _federation.WhoSaysAsync("madrid is out: PrivacyRefused, FA-6025", "hub");
        Assert.That(_federation.LedgerOf("madrid").Grants, Is.Empty, "a refusal spends no budget");
    }

    [Test]
    public async Task A_journal_that_fails_at_any_event_loses_nothing_and_changes_no_byte()
    {
        const int Rounds = 60;
        Open("sqlite", Rounds);

        _federation.Start("hub", Failpoints([.. OfTheScheduler, .. OfARound, .. OfAFailedRound, .. OfTheEnd], "fail"));
        foreach (var one in OfTheScheduler)
            await TriggerAsync(one);
        foreach (var hospital in ProcessFederation.Hospitals)
            _federation.Start(hospital);
        await _federation.WhoSaysAsync("Failed after:RoundCommitted", "hub");
        await _federation.EndAsync(Berlin, "KILL");
        _federation.Start(Berlin, Failpoints(OfAHospital, "fail"));
        await _federation.WhoSaysAsync("Failed after:SharesReleased", Berlin);
        await _federation.WhoSaysAsync("Failed after:JobEnded", "hub");
        await _federation.WhoSaysAsync("Job other is aborted: a trial", "hub");

        await EndsAsUndisturbedAsync(Rounds);
    }

    [Test]
    public async Task A_process_that_is_stopped_for_a_moment_at_any_event_loses_nothing_and_changes_no_byte()
    {
        const int Rounds = 8;
        Open("sqlite", Rounds);

        _federation.Start("hub", Failpoints([.. OfTheScheduler, .. OfARound, .. OfAFailedRound, .. OfTheEnd], "stop"));
        foreach (var one in OfTheScheduler)
            await Task.WhenAll(TriggerAsync(one), ResumeAtEachAsync("hub", [one]));
        // A hospital that cannot write abandons its session, so the attempt fails.
        _federation.Start(Berlin, Failpoints(OfAHospital, "stop") + ",before:MaskedReady=fail");
        foreach (var hospital in ProcessFederation.Hospitals.Where(hospital => hospital != Berlin))
            _federation.Start(hospital);
        await Task.WhenAll(
            ResumeAtEachAsync("hub", [.. OfARound, .. OfAFailedRound, .. OfTheEnd]),
            ResumeAtEachAsync(Berlin, OfAHospital));
        await _federation.WhoSaysAsync("Job other is aborted: a trial", "hub");

        await EndsAsUndisturbedAsync(Rounds);
    }

    private void Open(
        string storage, int rounds, string keys = "", bool hasLedgers = false, bool hasAggregator = false,
        string hospital = "")
    {
        _server = storage == "postgresql" ? Postgres.Start() : null;
        _federation = new ProcessFederation(_server);
        _management = FreePorts.Reserve();
        _federation.Write(
            $$"""
            training { rounds = {{rounds}} }
            cohort { minimum = 3, attempts = 1000, deadline = 10s }
            secure-aggregation { phase-deadline = 5s }
            {{keys}}
            """, $"management.port = {_management}\n{(hasAggregator ? _federation.WriteAggregator() : "")}",
            hospital: hospital, hasLedgers: hasLedgers);
    }

    // Returns the failpoints before and after each event. Without bothWays, "before" and "after" alternate. The last is
    // always "after", because the next step needs that event in the journal.
    private static IEnumerable<string> Places(string[] events, bool bothWays = true) =>
        events.SelectMany((name, index) =>
            bothWays ? (string[])[$"before:{name}", $"after:{name}"]
            : [$"{((events.Length - index) % 2 == 0 ? "before" : "after")}:{name}"]);

    private static string Failpoints(string[] events, string action) =>
        string.Join(',', Places(events).Select(place => $"{place}={action}"));

    private async Task DiesAsync(string node, string place, Func<Task>? meanwhile = null)
    {
        _federation.Start(node, $"{place}=kill");
        await (meanwhile?.Invoke() ?? Task.CompletedTask);
        await _federation.DiesAsync(node, place);
        _cells++;
    }

    // Kills berlin repeatedly until the hub exits. Each kill loses berlin's session secrets, so the hub aborts an
    // attempt.
    private async Task LosesSecretsAsync()
    {
        do
            _federation.Start(Berlin, "before:MaskedReady=kill");
        while (await _federation.WhoEndsAsync("hub", Berlin) == Berlin);
    }

    // Kills berlin at each event. The hub runs throughout, but cannot commit a round without berlin.
    private async Task DiesAtEachAsync(string[] events, bool bothWays = true)
    {
        await _federation.EndAsync(Berlin, "KILL");
        _federation.Start("hub");
        foreach (var place in Places(events, bothWays))
            await DiesAsync(Berlin, place);
    }

    // Akka does not let a node join again while the hub still counts the killed one at the same address.
    private async Task JoinsAsync()
    {
        await _isRemoved;
        var isUp = _federation.SaysNextAsync(AggregatorIsUp, "hub");
        _federation.Start(ProcessFederation.Aggregator);
        await isUp;
    }

    // Kills the aggregator while a node is suspended at an event. First checks that the hub has not taken over a
    // session since the aggregator joined.
    private async Task AggregatorDiesAsync(string stopped, bool isAtWork = true)
    {
        await _federation.IsStoppedAsync(stopped);
        Assert.That(_federation.HeardOf(ProcessFederation.Aggregator).Contains("its sum is opened here"),
            Is.EqualTo(isAtWork), $"whether the aggregator had a session\n{_federation.Heard}");
        Assert.That(_federation.HeardOf("hub").Split(AggregatorIsUp)[^1], Does.Not.Contain("the session goes on here"));
        _isRemoved = _federation.SaysNextAsync(
            $"Member removed [akka.ssl.tcp://fedactors@{_federation.AggregatorAddress}]", "hub");
        await _federation.EndAsync(ProcessFederation.Aggregator, "KILL");
        var goesOn = _federation.SaysNextAsync("is committed", "hub");
        _federation.Signal(stopped, "CONT");
        await goesOn;
        _cells++;
    }

    private string AggregatorIsUp => $"{_federation.AggregatorAddress}] to [Up]";

    private async Task ResumeAtEachAsync(string node, string[] events)
    {
        foreach (var _ in Places(events))
        {
            await _federation.ContinueAsync(node);
            _cells++;
        }
    }

    // Sends the operator commands that make the hub write this event.
    private async Task TriggerAsync(string @event)
    {
        // The hub submits its configured job when it starts.
        if (@event == "JobSubmitted")
            return;
        await _federation.WhoSaysAsync("The management endpoint listens", "hub");
        switch (@event)
        {
            case "AbortAsked":
                var file = _federation.WriteJob("other");
                await AskAsync("job/submit", new() { ["file"] = File.ReadAllText(file), ["file-path"] = file });
                await AskAsync("job/abort", new() { ["name"] = "other", ["reason"] = "a trial" });
                break;
            case "HospitalSuspended":
                await AskAsync("hospitals/suspend", new() { ["name"] = Berlin, ["reason"] = "a trial" });
                break;
            case "HospitalResumed":
                await AskAsync("hospitals/resume", new() { ["name"] = Berlin });
                break;
            case "JobPaused":
                await AskAsync("job/pause", new() { ["name"] = "small", ["reason"] = "a trial" });
                break;
            case "JobResumed":
                await AskAsync("job/resume", new() { ["name"] = "small" });
                break;
        }
    }

    // Repeats the command until the hub accepts it or cannot be reached.
    private async Task AskAsync(string command, Dictionary<string, string> values)
    {
        for (var isOpen = true; isOpen;)
        {
            try
            {
                using var answer =
                    await Operator.PostAsJsonAsync($"http://127.0.0.1:{_management}/fed/{command}", values);
                isOpen = !answer.IsSuccessStatusCode;
            }
            catch (TaskCanceledException)
            {
                // The request timed out, so the command may not be persisted. Send it again.
            }
            catch (HttpRequestException)
            {
                isOpen = false;
            }
        }
    }

    private async Task EndsAsUndisturbedAsync(int rounds)
    {
        Assert.That(_federation.ResultOf("small"), Is.EqualTo(await _federation.SimulateAsync()), _federation.Heard);
        AssertNothingLost(rounds);
    }

    private void AssertNothingLost(int rounds)
    {
        var others = _federation.ReadResult("small")!.Steps.Where(step => step.Name != "train").Sum(step => step.Rounds);
        Assert.That(_federation.Count("round-committed/1"), Is.EqualTo(rounds + others), "one commit a round");
        var (acknowledged, lost) = _federation.Account();
        TestContext.Progress.WriteLine(
            $"{_cells} kills or stops, {acknowledged} acknowledged events, {lost.Count} lost, "
                + $"{_watch.Elapsed.TotalSeconds:F0} s.");
        Assert.That(lost, Is.Empty);
    }
}
