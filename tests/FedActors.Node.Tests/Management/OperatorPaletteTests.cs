using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Akka.Actor;
using FedActors.Client.Connection;
using FedActors.Client.Verification;
using FedActors.Core.Steps;
using FedActors.Hub.Api;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Rehearsals;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests.Management;

/// <summary>Tests the operator commands and their HTTP endpoint on a hub with real hospitals.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class OperatorPaletteTests : IAsyncDisposable
{
    private SmallFederation _federation = new();
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromSeconds(90));

    public async ValueTask DisposeAsync()
    {
        await _federation.DisposeAsync();
        _timeout.Dispose();
    }

    [Test]
    public async Task A_job_is_submitted_explained_followed_and_shown()
    {
        var (file, hub) = (_federation.WriteJob(), await StartHub());

        Assert.That((await Submit(hub, file)).ReadJson()["new"]!.GetValue<bool>(), Is.True);
        Assert.That((await Submit(hub, file)).ReadJson()["new"]!.GetValue<bool>(), Is.False,
            "The same file again is the same job.");
        Assert.That((await One(hub, "rounds explain")).Text,
            Does.Contain("is waiting for hospitals: 0 are connected, but it needs 3")
                .And.Contain("Offline: berlin, madrid, paris"));
        Assert.That((await One(hub, "hospitals list")).Text, Does.Contain("not since the hub started"));
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);
        var told = new List<VerifiedReply>();
        await foreach (var reply in Run(hub, "rounds watch"))
            told.Add(reply);

        Assert.That(told.Select(reply => reply.Text),
            Has.Exactly(3).Contains("3 hospitals included, 0 dropped, training round"));
        // Two rounds prepare the inputs. Four follow the training: check, patients, and evaluate twice.
        Assert.That(told[^1].Text, Does.StartWith("Job study.small: done"));
        Assert.That((await One(hub, "rounds list")).Document.ReadJson()["rounds"]!.AsArray(), Has.Count.EqualTo(9));
        var shown = (await One(hub, "job show", "small")).Document.ReadJson();
        Assert.That(shown["stage"]!.GetValue<string>(), Is.EqualTo("done"));
        Assert.That(shown["weightsSha256"]!.GetValue<string>(), Is.EqualTo(_federation.ResultOf("small")));
        var explained = await One(hub, "rounds explain", "2");
        Assert.That(explained.Text,
            Does.Contain("Aggregation 2 of study.small was committed in attempt 1 with 3 hospitals.")
            .And.Contain("In:  berlin, madrid, paris"));
        Assert.That((await One(hub, "hospitals list")).Text, Does.Contain("connected"));
        Assert.That((await One(hub, "cluster show")).Text, Does.Contain("coordinator, aggregator")
            .And.Contain("leader"));
        Assert.That((await One(hub, "privacy status")).Document.ReadJson()["jobs"]![0]!["mode"]!.GetValue<string>(),
            Is.EqualTo("off"));

        var audit = (await One(hub, "audit verify")).Document.ReadJson();
        Assert.That((audit["verified"]!.GetValue<bool>(), audit["rounds"]!.GetValue<int>()), Is.EqualTo((true, 9)));
        var link = audit["link"]!.GetValue<string>();
        Assert.That((await One(hub, "audit verify", null, ("link", link))).Text, Does.Contain("up to aggregation 9"));
        Assert.That(await Refusal(() => One(hub, "audit verify", null, ("link", new string('0', 64)))),
            Is.EqualTo(HubFaults.JournalAltered));

        await Submit(hub, _federation.WriteJob("later"));
        await foreach (var reply in Run(hub, "rounds watch", null, ("job", "later")))
            if (reply.Text.Contains(" committed: ", StringComparison.Ordinal))
                break;
        Assert.That((await One(hub, "audit verify", null, ("link", link))).Text,
            Does.Contain("Job study.later: all").And.Contain("job study.small is unchanged up to aggregation 9"));
        Assert.That((await One(hub, "rounds list")).Text, Does.StartWith("This is job study.later."));

        Assert.That(Change("UPDATE journal SET message = CAST(replace(message, 'madrid', 'munich') AS BLOB) "
            + "WHERE persistence_id = 'coordinator-study.small' AND sequence_number > 1"), Is.AtLeast(8));
        Assert.That(await Refusal(() => One(hub, "audit verify")), Is.EqualTo(HubFaults.JournalAltered));
    }

    [Test]
    public async Task A_hospital_that_trains_but_missed_the_statistics_is_named()
    {
        await _federation.DisposeAsync();
        _federation = new SmallFederation([.. SmallFederation.Hospitals, "rome"]);
        var file = _federation.WriteJob(
            keys: "training.rounds = 10, participation { minimum = 3, deadline = 3s, attempts = 1000 }");
        _federation.Brake.HoldAt(5);
        var hub = await StartHub("patience = 5s");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);
        await Submit(hub, file);
        await _federation.Brake.WhenHeldAsync();

        await _federation.StartHospital("rome");
        // The held round is offered again after each deadline, until rome is invited too.
        await _federation.Brake.WhenHeldAsync(hospital: "rome");
        _federation.Brake.HoldAt(10);
        await WatchUntil("4 hospitals included");

        await One(hub, "job abort", "small");
        await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), _timeout.Token);
        Assert.That(string.Join(' ', await ExportWarnings(hub)),
            Does.Contain("aggregations: rome (during ").And.Contain("The job did not finish.")
                .And.StartWith(AnalysisLimits.RowsWarning));
        Assert.That((await One(hub, "job show", "small")).Text, Does.Contain("aggregations: rome (during "));

        async Task WatchUntil(string words)
        {
            await foreach (var reply in Run(hub, "rounds watch"))
                if (reply.Text.Contains(words, StringComparison.Ordinal))
                    return;
        }
    }

    [Test]
    public async Task A_round_without_a_hospital_names_it_its_phase_the_reason_and_what_to_do()
    {
        var file = _federation.WriteJob(
            "short", "participation { deadline = 1s, attempts = 1 }, secure-aggregation.phase-deadline = 15s");
        var hub = await StartHub("patience = 300s");
        await Submit(hub, file);
        // paris approves the job, and then falls silent.
        await _federation.StartHospital("paris");
        Assert.That(
            async () => (await One(hub, "study show", "study")).Text, Does.Match("paris +approved").After(60_000, 50));
        await _federation.StopAsync("paris");
        foreach (var hospital in SmallFederation.Hospitals.Take(2))
            await _federation.StartHospital(hospital);
        await using (await SiteLine.Attach(_federation.Office, "paris"))
        {
            await foreach (var reply in Run(hub, "rounds watch"))
                if (reply.Text.Contains("attempt 1 failed", StringComparison.Ordinal))
                    break;

            var explained = await One(hub, "rounds explain", "1");
            Assert.That(explained.Text, Does.Contain("FA-4001")
                .And.Contain("Dropped: paris, while the aggregation was agreeing on new keys (Silent).")
                .And.Contain("Fix: See 'hospitals list'"));
            Assert.That(explained.Document
            .ReadJson()["failedAttempts"]![0]!["dropped"]![0]!["hospital"]!.GetValue<string>(),
                Is.EqualTo("paris"));
        }
    }

    [Test]
    public async Task A_job_that_is_aborted_ends_and_the_next_one_takes_its_turn()
    {
        var first = _federation.WriteJob("first");
        _federation.Brake.HoldAt(2, "study.first");
        var second = _federation.WriteJob("second");
        var hub = await StartHub();
        await Submit(hub, first);
        await Submit(hub, second);
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);
        await foreach (var reply in Run(hub, "rounds watch", null, ("job", "first")))
        {
            if (reply.Text.Contains(" committed: ", StringComparison.Ordinal))
                await One(hub, "job abort", "first", ("reason", "wrong scaling"));
        }

        Assert.That(
            (await One(hub, "job show", "first")).Text, Does.StartWith("Job study.first: aborted\nwrong scaling"));
        await foreach (var reply in Run(hub, "job watch", "second"))
            if (reply.Document.ReadJson()["stage"]?.GetValue<string>() is { } stage)
                Assert.That(stage, Is.EqualTo("done"));
        Assert.That(await Refusal(() => One(hub, "job abort", "second")), Is.EqualTo(HubFaults.JobIsOver));
    }

    [Test]
    public async Task A_paused_job_resumes_to_the_same_model_even_after_a_restart_of_the_hub()
    {
        var file = _federation.WriteJob();
        var hub = await StartHub();
        await Submit(hub, file);
        Assert.That(await Refusal(() => One(hub, "job export", "small")), Is.EqualTo(HubFaults.NothingCommitted));
        _federation.Brake.HoldAt(3);
        await _federation.StartHospitals();
        await _federation.Brake.WhenHeldAsync();
        await One(hub, "job pause", "small", ("reason", "maintenance"));
        await foreach (var reply in Run(hub, "job watch", "small"))
        {
            if (reply.Text.Contains("is paused", StringComparison.Ordinal))
                break;
        }
        _federation.Brake.Release();
        Assert.That((await One(hub, "job list")).Text, Does.Contain("paused").And.Contain("maintenance"));
        Assert.That((await One(hub, "job pause", "small")).Document.ReadJson()["new"]!.GetValue<bool>(), Is.False);
        Assert.That(await Refusal(() => One(hub, "job export", "small")), Is.EqualTo(HubFaults.NothingCommitted));

        await _federation.StopAsync("hub");
        hub = await StartHub();
        Assert.That((await One(hub, "job show", "small")).Text,
            Does.StartWith("Job study.small: paused\n").And.Contain("maintenance"));
        Assert.That((await One(hub, "job resume", "small")).Document.ReadJson()["new"]!.GetValue<bool>(), Is.True);
        await foreach (var _ in Run(hub, "job watch", "small"))
        {
        }
        await _federation.StopAsync("hub");
        hub = await StartHub();
        Assert.That((await One(hub, "job list")).Text, Does.Contain(" 3 training rounds"));

        var model = await SmallFederation.Simulated(file);
        Assert.That(_federation.ResultOf("small"), Is.EqualTo(model));
        Assert.That((await One(hub, "job export", "small")).Text, Does.Contain(model));
        Assert.That(await Refusal(() => One(hub, "job resume", "small")), Is.EqualTo(HubFaults.JobIsOver));
        var shown = await One(hub, "rounds show", $"{SmallFederation.FirstRounds + 3}");
        Assert.That(shown.Document.ReadJson()["weightsSha256"]!.GetValue<string>(), Is.EqualTo(model));
        Assert.That(shown.Text, Does.Contain("In:       berlin, madrid, paris").And.Contain("Out:      none"));
        Assert.That(await Refusal(() => One(hub, "rounds show", "99")), Is.EqualTo(HubFaults.RoundUnknown));
    }

    [Test]
    public async Task A_suspended_hospital_is_asked_for_nothing_until_it_is_resumed()
    {
        var file = _federation.WriteJob();
        var hub = await StartHub();
        await Submit(hub, file);
        await One(hub, "hospitals suspend", "paris", ("reason", "new scanner"));
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);
        await foreach (var reply in Run(hub, "job watch", "small"))
            if (reply.Text.Contains("2 are connected", StringComparison.Ordinal))
                break;
        Assert.That((await One(hub, "hospitals list")).Document
            .ReadJson()["hospitals"]![2]!["suspended"]!.GetValue<string>(),
            Is.EqualTo("new scanner"));
        Assert.That((await One(hub, "hospitals show", "paris")).Text, Does.StartWith("paris: suspended")
            .And.Contain("Suspended: new scanner").And.Contain("in 0 of 0 aggregations"));

        await One(hub, "hospitals resume", "paris");
        await foreach (var _ in Run(hub, "job watch", "small"))
        {
        }

        Assert.That((await One(hub, "hospitals show", "paris")).Document
            .ReadJson()["included"]!.GetValue<int>(), Is.EqualTo(9));
        Assert.That((await One(hub, "hospitals resume", "paris")).Document
            .ReadJson()["new"]!.GetValue<bool>(), Is.False);
        Assert.That(await Refusal(() => One(hub, "hospitals suspend", "rome")),
            Is.EqualTo(JobFaults.UnknownHospital));
        Assert.That(await Refusal(() => One(hub, "hospitals show", "rome")),
            Is.EqualTo(JobFaults.UnknownHospital));
    }

    [Test]
    public async Task An_accepted_job_and_an_accepted_abort_survive_the_hub()
    {
        var (kept, ended) = (_federation.WriteJob("kept"), _federation.WriteJob("ended"));
        var hub = await StartHub();
        await Submit(hub, ended);
        await Submit(hub, kept);
        await One(hub, "job abort", "ended");
        await _federation.StopAsync("hub");
        hub = await StartHub();
        await foreach (var _ in Run(hub, "job watch", "ended"))
        {
        }

        var jobs = (await One(hub, "job list")).Document.ReadJson()["jobs"]!.AsArray();
        Assert.That(jobs.Select(job => $"{job!["job"]} {job["stage"]}"),
            Is.EqualTo((string[])["study.ended aborted", "study.kept waiting"]));
    }

    [Test]
    public async Task A_refused_command_reports_its_fault_number()
    {
        var hub = await StartHub();
        var file = _federation.WriteJob();
        Assert.That(await Refusal(() => One(hub, "job show", "small")), Is.EqualTo(JobFaults.UnknownJob));
        Assert.That(await Refusal(() => One(hub, "job abort", "small")), Is.EqualTo(JobFaults.UnknownJob));
        Assert.That(await Refusal(() => One(hub, "rounds list")), Is.EqualTo(JobFaults.UnknownJob));
        await Submit(hub, file);
        Assert.That(await Refusal(() => One(hub, "rounds explain", "7")), Is.EqualTo(HubFaults.RoundUnknown));
        _federation.WriteJob(keys: "seed = 2");
        Assert.That(() => Submit(hub, file), Throws.TypeOf<FaultException>()
            .With.Property(nameof(FaultException.ExitCode)).EqualTo(ExitCode.BadInput)
            .And.Message.StartsWith(HubFaults.JobNameTaken.Code()));
        Assert.That(await Refusal(() => Submit(hub, _federation.WriteJob("Small"))),
            Is.EqualTo(InputFaults.DuplicateName));
        File.WriteAllText(file, "job { name = other, target = y, patient = 3 }");
        Assert.That(await Refusal(() => Submit(hub, file)), Is.EqualTo(InputFaults.UnknownKey));
    }

    [Test]
    public async Task The_endpoint_answers_in_JSON_streams_events_and_refuses_requests_from_web_pages()
    {
        var port = FreePorts.Reserve();
        _federation.WriteJob();
        await _federation.StartHubWith("small", $"management {{ port = {port} }}");
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}/") };
        http.DefaultRequestHeaders.Add("Authorization", _federation.ReadManagementToken().Authorization);

        var listed = JsonNode.Parse(await http.GetStringAsync(new Uri("fed/job/list", UriKind.Relative)))!;
        Assert.That(listed["document"]!["jobs"]![0]!["job"]!.GetValue<string>(), Is.EqualTo("study.small"));

        using var stream = await http.GetAsync(new Uri("fed/rounds/watch", UriKind.Relative),
            HttpCompletionOption.ResponseHeadersRead, _timeout.Token);
        Assert.That(stream.Content.Headers.ContentType!.MediaType, Is.EqualTo("text/event-stream"));
        using var aborted = await http.PostAsJsonAsync("fed/job/abort", new Dictionary<string,
            string>
        { ["name"] = "small" });
        Assert.That(await stream.Content.ReadAsStringAsync(_timeout.Token), Does.Contain("is waiting for hospitals")
            .And.EndsWith("event: end\ndata: {}\n\n"));

        Assert.That(await Status(HttpMethod.Get, "fed/job/abort?name=small"), Is.EqualTo(HttpStatusCode.BadRequest),
            "A GET request must not abort a job.");
        Assert.That(await Status(HttpMethod.Get, "fed/job/lost"), Is.EqualTo(HttpStatusCode.BadRequest));
        Assert.That(await Status(HttpMethod.Get, "fed/job/list?x=1"), Is.EqualTo(HttpStatusCode.BadRequest));
        Assert.That(await Status(HttpMethod.Get, "fed/job/show"), Is.EqualTo(HttpStatusCode.BadRequest));
        Assert.That(await Status(HttpMethod.Get, "fed/job/list", ("Host", "hub.example.org")),
            Is.EqualTo(HttpStatusCode.BadRequest));
        Assert.That(await Status(HttpMethod.Get, "fed/job/list", ("Origin", "http://127.0.0.1")),
            Is.EqualTo(HttpStatusCode.BadRequest));
        Assert.That(await Status(HttpMethod.Get, "fed/job/list"), Is.EqualTo(HttpStatusCode.OK));

        async Task<HttpStatusCode> Status(HttpMethod method, string path, params (string Name, string Value)[] headers)
        {
            using var request = new HttpRequestMessage(method, path);
            foreach (var (name, value) in headers)
                request.Headers.TryAddWithoutValidation(name, value);
            using var response = await http.SendAsync(request, _timeout.Token);
            return response.StatusCode;
        }
    }

    [Test]
    public async Task A_port_in_use_is_reported()
    {
        using var holder = new TcpListener(IPAddress.Loopback, 0);
        holder.Start();
        var port = ((IPEndPoint)holder.LocalEndpoint).Port;

        Assert.That(await Refusal(() => StartHub($"management.port = {port}")),
            Is.EqualTo(NodeFaults.PortInUse));
        Assert.That(await Refusal(() => StartHub()), Is.Null, "The failed start has released its folder and ports.");
    }

    [TestCase(-3, "0 s ago")]
    [TestCase(119, "119 s ago")]
    [TestCase(120, "2 min ago")]
    [TestCase(7199, "119 min ago")]
    [TestCase(200_000, "55 h ago")]
    public void Long_elapsed_times_are_shown_in_minutes_and_hours(int seconds, string expected) => Assert.That(
        TimeText.Ago(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddSeconds(seconds)), Is.EqualTo(expected));

    [Test]
    public void Every_command_is_declared_once_with_an_example_a_description_and_valid_arguments()
    {
        Assert.That(OperatorPalette.All.Select(command => $"{command.Group} {command.Name}"), Is.Unique);
        foreach (var command in OperatorPalette.All)
        {
            Assert.That(command.Example, Does.StartWith($"{command.Group} {command.Name}"));
            Assert.That(command.Description, Does.EndWith("."), command.Example);
            Assert.That(command.Arguments.Select(argument => argument.Name), Is.Unique.And.All.Match("^[a-z]+$"));
            var ofRequest = command.RequestType.GetConstructors().Single().GetParameters()
                .Where(parameter => parameter.Name is not ("FilePath" or "Signed" or "KnownEnds"))
                .Select(parameter => (parameter.Name!.ToLowerInvariant(), !parameter.IsOptional));
            Assert.That(command.Arguments.Select(one => (one.Name, one.IsRequired)), Is.EquivalentTo(ofRequest));
        }
    }

    // Changes the hub's database directly, and returns the number of affected rows.
    private int Change(string sql)
    {
        using var database = new SqliteConnection(
            $"Data Source={_federation.Office.PathOf("hub", "state", "state.db")}");
        database.Open();
        using var change = database.CreateCommand();
        change.CommandText = sql;
        return change.ExecuteNonQuery();
    }

    private async Task<OperatorHub> StartHub(string section = "") =>
        (await _federation.StartHub(section)).Operators!;

    private async Task<HubReply> Submit(OperatorHub hub, string file)
    {
        await _federation.Study.ProposeAsync();
        var signed = JsonSerializer.Serialize(_federation.Study.SignJob(file).Job, StudyJson.Options);
        var request = new OperatorRequest.SubmitJob(signed, file);
        await foreach (var reply in HubCommands.RunAsync(AsResearcher(hub), request, _timeout.Token))
            return reply;
        throw new InvalidOperationException("The hub did not answer.");
    }

    private static OperatorHub AsResearcher(OperatorHub hub) =>
        hub with { Caller = Caller.From(hub.Identity!.Roster.FindPerson(LocalFederation.Researcher)!) };

    private async Task<VerifiedReply> One(OperatorHub hub, string words, string? word = null,
        params (string Name, string Value)[] options)
    {
        VerifiedReply? only = null;
        await foreach (var reply in Run(hub, words, word, options))
        {
            Assert.That(only, Is.Null, "One answer.");
            Assert.That(reply.Document.ReadJson().ToJsonString(),
                Is.EqualTo(JsonNode.Parse($"{reply.Document.ToJson()}")!.ToJsonString()));
            only = reply;
        }
        return only!;
    }

    private async IAsyncEnumerable<VerifiedReply> Run(OperatorHub hub, string words, string? word = null,
        params (string Name, string Value)[] options)
    {
        var command = OperatorPalette.All.Single(one => $"{one.Group} {one.Name}" == words);
        var values = options.ToDictionary(option => option.Name, option => option.Value);
        if (word is not null)
        {
            var argument = command.Arguments.First(argument => argument.Kind != ArgumentKind.Option);
            values[argument.Name] = word;
        }
        var request = command.Parse(argument => values.GetValueOrDefault(argument.Name));
        var replies = command.Roles.Contains(Role.Researcher) ? RunAsResearcher(request) : RunAtHub(hub, request);
        await foreach (var reply in replies)
        {
            // The client has decrypted an export.
            if (request is not OperatorRequest.ExportJob)
                Assert.That(OpenApiDocument.ListReplies(request), Does.Contain(reply.Document.GetType()));
            yield return reply;
        }
    }

    private async IAsyncEnumerable<VerifiedReply> RunAtHub(OperatorHub hub, OperatorRequest request)
    {
        await foreach (var reply in HubCommands.RunAsync(hub, request, _timeout.Token))
            yield return new VerifiedReply(reply) { Text = ReplyText.Write(request, reply, hub.Clock.GetUtcNow()) };
    }

    // Only the researcher's client can decrypt what the hospitals have written to her.
    private async IAsyncEnumerable<VerifiedReply> RunAsResearcher(OperatorRequest request)
    {
        using var hub = await HubEndpoint.ConnectAsync(
            _federation.Office.Researcher, OpenStudy.Silent, _timeout.Token);
        await foreach (var reply in OperatorClient.RunAsync(request, hub, _timeout.Token))
            yield return reply;
    }

    private static async Task<FaultNumber?> Refusal(Func<Task> work)
    {
        try
        {
            await work();
            return null;
        }
        catch (FaultException refused)
        {
            return refused.Faults[0].Number;
        }
    }

    private async Task<IEnumerable<string>> ExportWarnings(OperatorHub hub) =>
        (await One(hub, "job export", "small")).Document
            .ReadJson()["warnings"]!.AsArray().Select(one => $"{one!["text"]}");
}
