using System.Text;
using System.Text.Json;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>Runs each command of each role once on real nodes, and records what the honest hub answers.</summary>
public sealed class TrueStory : IAsyncDisposable
{
    private const string Ada = LocalFederation.Researcher;
    private const string Bob = "bob";
    private const string Operator = "olga";
    private const string Auditor = "aud";
    private const string Newcomer = "new";

    // The seeded faults load the client a second time. Akka cannot run there, so they share the recording as text.
    private const string Shared = "FedActors.TrueStory";

    private readonly SmallFederation _federation = new();
    private readonly Dictionary<string, Desk> _desks = [];
    private readonly List<Scene> _scenes = [];

    /// <summary>Records the story, once in a process.</summary>
    public static async Task PrepareAsync()
    {
        if (AppContext.GetData(Shared) is not null)
            return;
        await using var story = new TrueStory();
        await story.TellAsync();
        AppContext.SetData(Shared, JsonSerializer.Serialize(story._scenes));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var desk in _desks.Values)
            await desk.DisposeAsync();
        await _federation.DisposeAsync();
    }

    /// <summary>The scenes, in their order.</summary>
    internal static async Task<List<Scene>> ReadAsync()
    {
        await PrepareAsync();
        return JsonSerializer.Deserialize<List<Scene>>((string)AppContext.GetData(Shared)!)!;
    }

    private async Task TellAsync()
    {
        Seat(Ada, _federation.Office.Researcher);
        Seat(Bob, _federation.Office.Enrol(Role.Researcher, Bob));
        Seat(Operator, _federation.Office.Enrol(Role.Operator, Operator));
        Seat(Auditor, _federation.Office.Enrol(Role.Auditor, Auditor));
        var hub = await _federation.StartHub("");
        foreach (var hospital in SmallFederation.Hospitals)
        {
            var attached = LogLine.Of(hub.System, $"{hospital} is now connected");
            await _federation.StartHospital(hospital, "maximum-access = trusted");
            await attached;
        }
        await ProposeAsync();
        await RunJobsAsync();
        await LookAtJobsAsync();
        await ChangeStudiesAsync();
        await OperateAsync();
        await AdmitAsync();
    }

    private async Task ProposeAsync()
    {
        Write("fit.conf", SmallFederation.JobText("fit", "training.algorithm = newton"));
        Write("table.conf", SmallFederation.JobText("table", "analysis = describe"));
        Write("one.conf", WriteStudy("one", "fit.conf, table.conf"));
        Write("two.conf", WriteStudy("two", "table.conf"));
        Write("dictionary.json", """{ "dataset": "ward" }""");
        Write("three.json", """
            { "study": { "name": "three", "purpose": "A test.", "ends": "2999-12-31", "dataset": "ward",
              "hospitals": ["berlin", "madrid", "paris"], "columns": ["x", "y"],
              "jobs": [{ "analysis": "describe" }] } }
            """);
        Write("files.json", """
            { "folder": "~/out", "study": { "name": "four", "purpose": "A test.", "ends": "2999-12-31",
              "dataset": "ward", "hospitals": ["berlin", "madrid", "paris"], "columns": ["x", "y"] } }
            """);
        await PlayAsync(Ada, "members list", "datasets list", "datasets show ward",
            "datasets show ward --write ~/out/ward.conf", "notebook dictionary ~/dictionary.json",
            "study propose ~/one.conf", "study propose ~/two.conf", "notebook propose ~/three.json",
            "notebook write ~/files.json");
        Approve("one");
        Approve("two");
        Write("terms.json", """{ "study": "one", "job": { "inputs": ["x"], "target": "y" } }""");
        await PlayAsync(Ada, "study list", "study show one", "study show two --json", "notebook terms ~/terms.json");
    }

    private async Task RunJobsAsync()
    {
        Write("test.conf", WriteTest("test", "model"));
        Write("named.conf", WriteTest("named", "fit"));
        Write("run.json", """{ "study": "one", "job": { "analysis": "describe", "seed": 2 }, "folder": "~/out" }""");
        Write("report.json", """{ "study": "two", "folder": "~/out" }""");
        await PlayAsync(Ada, "job run ~/fit.conf --study one --out ~/model", "study run one --out ~/out",
            "notebook report ~/report.json", "notebook run ~/run.json", "job submit ~/test.conf --study one",
            "job watch test", "job submit ~/named.conf --study one", "job submit ~/test.conf --study two");
        AddRareLines(_scenes.Single(scene => scene.Command == "job watch test"), "one.test");
        await PlayAsync(Bob, "study run two --out ~/out", "job export one.table --out ~/out");
    }

    private async Task LookAtJobsAsync()
    {
        await PlayAsync(Ada, "job list", "job show one.fit", "job show fit --json", "job show unknown",
            "job export one.table", "job export two.table --signatures", "job export fit --out ~/out",
            "rounds list --job one.fit", "rounds grid --job one.fit", "rounds show 2 --job one.fit",
            "rounds show 1 --job one.table --json", "rounds explain 2 --job one.fit", "rounds watch --job two.table",
            "hospitals list");
        await PlayAsync(Ada, "GET /", "GET /datasets", "GET /datasets/dictionary?name=ward",
            "DOWNLOAD /datasets/dictionary?name=ward&download=true", "GET /studies", "GET /studies/one", "GET /jobs",
            "GET /jobs/one.fit", "GET /jobs/one.table/report", "DOWNLOAD /jobs/one.table/download");
    }

    private async Task ChangeStudiesAsync()
    {
        Write("two.conf", WriteStudy("two", "table.conf") + "\nstudy.explore.jobs = 4");
        await PlayAsync(Ada, "study amend ~/two.conf --reason Fewer.");
        var patients = _federation.Office.PathOf("paris", "p.csv");
        await File.AppendAllTextAsync(patients, File.ReadLines(patients).Last());
        Decide("paris", "renew two --accept-difference");
        await PlayAsync(Ada, "job export two.table --out ~/out", "study run two --out ~/out", "study retract three");
    }

    private async Task OperateAsync()
    {
        Write("waits.conf", SmallFederation.JobText("waits"));
        await PlayAsync(Ada, "job submit ~/waits.conf --study one");
        await PlayAsync(Operator, "job pause one.waits", "job resume waits", "POST /jobs/one.waits/pause",
            "POST /jobs/one.waits/resume", "hospitals show berlin", "hospitals suspend berlin",
            "hospitals resume berlin", "POST /members/paris/suspend", "POST /members/paris/resume", "cluster show",
            "privacy status", "job show one.fit", "POST /jobs/one.waits/abort");
        await PlayAsync(Ada, "job abort waits", "job watch waits");
        await PlayAsync(Auditor, "audit verify", "audit list", "study show two", "GET /audit", "GET /jobs/one.fit");
    }

    private async Task AdmitAsync()
    {
        var office = _federation.Office.Federation;
        var desk = _desks[Newcomer] = new Desk(TimeProvider.System);
        office.Invite(Newcomer, Role.Researcher, desk.Folder, TimeSpan.FromDays(1));
        await PlayAsync(Newcomer, "join ~/new.invite");

        // Only a new folder draws a new key.
        _scenes.RemoveAt(_scenes.Count - 1);
        await PlayAsync(Operator, "members waiting", "members pull ~/out/requests.json", "GET /members");
        office.Admit([new IdentityFolder(desk.IdentityFolder).ReadRequest()]);
        _desks[Operator].Write(
            "members.json", office.Issue(TimeSpan.FromDays(CertificateAuthority.DefaultValidityDays)));
        await PlayAsync(Operator, "members push ~/members.json");
        await PlayAsync(Newcomer, "join ~/new.invite");
    }

    // An honest hub sends these only if the timing is right, or if something fails.
    private static void AddRareLines(Scene scene, string job)
    {
        DroppedHospital lost = new("paris", "Training", "Silent", "It was late.", Code: null);
        OperatorReply[] replies =
        [
            new(new JobWaiting(job, Waiting: true, "It waits.")),
            new(new OpenRound(1, 1, "Training", default, default, ["paris"], ["paris"], [lost], ["paris"])),
            new(new FailedAttempt(job, 1, 1, "FA-4001", "It failed.", [lost])),
        ];
        var lines = replies.Select(reply => $"data: {JsonSerializer.Serialize(reply, ReplyJson.Options)}\n\n");
        var place = scene.Exchanges.FindIndex(exchange => exchange.Path == "/fed/job/watch");
        var stream = scene.Exchanges[place];
        var added = Encoding.UTF8.GetBytes(string.Concat(lines));
        scene.Exchanges[place] = stream with { Body = [.. added, .. stream.Body] };
    }

    private static string WriteStudy(string name, string jobs) => $$"""
        study {
          name = {{name}}, purpose = "A test.", ends = 2999-12-31, people = [{{Ada}}, {{Bob}}]
          hospitals = [berlin, madrid, paris], dataset = ward, columns = [x, y], jobs = [{{jobs}}]
          explore { analyses = [describe, validate], jobs = 5 }
          populations.all.where = "x >= 0"
        }
        """;

    private static string WriteTest(string name, string model) => $$"""
        job {
          name = {{name}}, analysis = validate, model.from = {{model}}, dataset = ward
          {{SmallFederation.Dictionary}}
        }
        """;

    private void Seat(string person, string identity)
    {
        var desk = _desks[person] = new Desk(TimeProvider.System);
        foreach (var file in Directory.GetFiles(identity))
            desk.Write($"identity/{Path.GetFileName(file)}", File.ReadAllBytes(file));
    }

    // A relative path would begin at the repository.
    private void Write(string name, string text) =>
        _desks[Ada].Write(name, Encoding.UTF8.GetBytes(text.Replace("~", _desks[Ada].Folder)));

    private void Approve(string study)
    {
        foreach (var hospital in SmallFederation.Hospitals)
        {
            var config = _federation.Office.PathOf(hospital, "node.conf");
            string[] show = ["study", "show", study, "--config", config];
            Assert.That(() => Fedactors.RunHere(show).ExitCode, Is.Zero.After(60_000, 50));
            Decide(hospital, $"approve {study}");
        }
    }

    private void Decide(string hospital, string command)
    {
        var config = _federation.Office.PathOf(hospital, "node.conf");
        var (exit, output, error) = Fedactors.RunHere(["study", .. command.Split(' '), "--config", config]);
        Assert.That(exit, Is.Zero, output + error);
    }

    private async Task PlayAsync(string person, params string[] commands)
    {
        var desk = _desks[person];
        foreach (var command in commands)
        {
            desk.Write("out/.keep", []);
            var scene = new Scene(person, command, desk.ReadFiles(), []) { Folder = desk.Folder };
            if (scene.UsesConsole)
                await desk.OpenConsoleAsync();
            desk.Intercept = real => new Recorder(real, scene.Exchanges);
            var outcome = await desk.RunAsync(scene);
            desk.Intercept = real => real;
            Assert.That(outcome.HasStopped, Is.EqualTo(command == "job show unknown"), $"{scene}\n{outcome.Shown}");
            Directory.Delete(Path.Combine(desk.Folder, "out"), recursive: true);
            _scenes.Add(scene);
        }
    }

    private sealed class Recorder(HttpMessageHandler real, List<Exchange> exchanges) : DelegatingHandler(real)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            // On a slow machine, a waiting command asks whether the hub lives. It does not read the answer.
            if (request.RequestUri!.AbsolutePath == "/livez")
                return await base.SendAsync(request, cancellationToken);
            using var response = await base.SendAsync(request, cancellationToken);
            var exchange = new Exchange(
                Exchange.Name(request), (int)response.StatusCode, response.Content.Headers.ContentType?.MediaType,
                await response.Content.ReadAsByteArrayAsync(cancellationToken));
            lock (exchanges)
                exchanges.Add(exchange);
            return exchange.ToResponse();
        }
    }
}
