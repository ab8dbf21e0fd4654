using System.Net;
using System.Net.Http.Json;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Node.Tests;

/// <summary>People and invited members at the hub's public port: roles, revocations, and who did what.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class PeopleTests : IAsyncDisposable
{
    private readonly SmallFederation _federation = new();

    private Office Office => _federation.Office;

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task Each_role_is_refused_outside_its_rights_and_the_auditor_sees_who_tried_what()
    {
        var olga = Office.Enrol(Role.Operator, "olga");
        var auditor = Office.Enrol(Role.Auditor, "anna");
        await _federation.StartHub("");

        Assert.That(Run(Office.Researcher, "hospitals suspend berlin"), Is.EqualTo("2 FA-7206"));
        Assert.That(Run(Office.Researcher, "members pull"), Is.EqualTo("2 FA-7206"));
        Assert.That(Run(olga, "audit list"), Is.EqualTo("2 FA-7206"));
        Assert.That(Run(auditor, "job export small"), Is.EqualTo("2 FA-7206"));
        Assert.That(Run(Office.IdentityOf("berlin"), "hospitals list"), Is.EqualTo("2 FA-7206"));
        Assert.That(Run(Office.Researcher, "hospitals list"), Is.EqualTo("0"));
        Assert.That(Run(olga, "hospitals suspend berlin --reason scanner"), Is.EqualTo("0"));
        Assert.That(Run(olga, "job abort nothing"), Is.EqualTo("4 FA-7093"));
        Assert.That(
            Fedactors.RunHere("audit", "list", "--node", $"127.0.0.1:{Office.Port + 1}").ExitCode, Is.EqualTo(2));

        var trail = JsonNode.Parse(Fedactors.RunHere("audit", "list", "--json", "--identity", auditor).Output)!;
        var entries = trail["entries"]!.AsArray().Select(entry =>
            $"{entry!["person"]}|{entry["role"]}|{entry["command"]}|{entry["object"]}|{entry["outcome"]}");
        Assert.That(entries, Is.EqualTo((string[])
        [
            "researcher-1|researcher|hospitals suspend|name=berlin|refused FA-7206",
            "researcher-1|researcher|members pull||refused FA-7206",
            "olga|operator|audit list||refused FA-7206",
            "anna|auditor|job export|name=small signatures=false|refused FA-7206",
            "olga|operator|hospitals suspend|name=berlin reason=scanner|accepted",
            "olga|operator|job abort|name=nothing|refused FA-7093",
            "(hub's machine)|operator|audit list||refused FA-7206",
        ]));
    }

    [Test]
    public async Task The_hub_keeps_a_file_only_for_the_study_whose_job_names_its_hash_and_size()
    {
        // Longer than the body of any other command.
        var weights = new byte[5 << 20];
        await _federation.StartHub("");
        await _federation.Study.ProposeAsync();
        using var researcher = ConnectAs("researcher-1");
        var other = new OpenStudy(Office, "other");
        await other.ProposeAsync();
        Assert.That(await UploadAsync("study", weights), Is.EqualTo("FA-8129"));

        var job = _federation.Study.Compile(_federation.WriteJob("own"));
        job = job with { Terms = job.Terms.Attach(AttachedFile.Of(AttachedFile.Start, weights)) };
        var signed = JsonSerializer.Serialize(_federation.Study.Sign(job), StudyJson.Options);
        using var submitted = await researcher.PostAsJsonAsync("fed/job/submit", new OperatorRequest.SubmitJob(signed));

        var hash = $"{Digest.Of(weights)}";
        Assert.That(await researcher.GetStringAsync("files/study"), Is.EqualTo(hash));
        Assert.That(await UploadAsync("study", [.. weights, 0]), Is.EqualTo("FA-8129"));
        Assert.That(await UploadAsync("study", [1, .. weights[1..]]), Is.EqualTo("FA-8129"));
        Assert.That(await UploadAsync("other", weights), Is.EqualTo("FA-8129"));
        Assert.That(CountStoredBytes(), Is.Zero);
        Assert.That(await UploadAsync("study", weights), Is.Empty);
        Assert.That(CountStoredBytes(), Is.EqualTo(weights.Length));
        Assert.That(await researcher.GetStringAsync("files/study"), Is.Empty);
        Assert.That(await researcher.GetByteArrayAsync($"files/study/{hash}/4"), Has.Length.EqualTo(1 << 20));
        Assert.That(await researcher.GetByteArrayAsync($"files/other/{hash}/4"), Is.Empty);
        Assert.That(Run(Office.Researcher, "job abort own"), Is.EqualTo("0"));
        Assert.That(CountStoredBytes, Is.Zero.After(60_000, 50));

        // Returns the number of the refusal.
        async Task<string> UploadAsync(string name, byte[] bytes)
        {
            using var answer = await researcher.PutAsync($"files/{name}", new ByteArrayContent(bytes));
            return FindFault(await answer.Content.ReadAsStringAsync());
        }

        long CountStoredBytes()
        {
            var file = Office.PathOf("hub", "state", "state.db");
            using var database = new SqliteConnection($"Data Source={file};Mode=ReadOnly;Pooling=False");
            database.Open();
            using var query = database.CreateCommand();
            query.CommandText = "SELECT coalesce(sum(length(bytes)), 0) FROM blobs";
            return (long)query.ExecuteScalar()!;
        }
    }

    [Test]
    public void Each_command_has_exactly_the_roles_that_the_audit_has_checked()
    {
        var commands = OperatorPalette.All.GroupBy(
            command => string.Join('+', command.Roles.Order().Select(EnumNames.Of)),
            command => $"{command.Group} {command.Name}");

        Assert.That(commands.Select(same => $"{same.Key}: {string.Join(", ", same)}"), Is.EquivalentTo((string[])
        [
            "researcher: study propose, job submit, job export, letters list",
            "researcher+operator: datasets list, datasets show, job show, job watch, job abort, rounds watch, "
                + "rounds show, rounds explain",
            "researcher+operator+auditor: study list, study show, job list, rounds list, rounds grid, hospitals list, "
                + "members list",
            "operator: job pause, job resume, hospitals show, hospitals suspend, hospitals resume, cluster show, "
                + "privacy status, members waiting, members pull, members push",
            "operator+auditor: audit verify",
            "auditor: audit list",
        ]));
    }

    [Test]
    public async Task Each_route_refuses_exactly_the_roles_that_its_command_does_not_name()
    {
        Role[] roles = [Role.Researcher, Role.Operator, Role.Auditor];
        foreach (var role in roles)
            Office.Enrol(role, EnumNames.Of(role));
        await _federation.StartHub("");

        foreach (var role in roles)
        {
            using var person = ConnectAs(EnumNames.Of(role));
            foreach (var command in OperatorPalette.All)
            {
                var fault = await CallAsync(person, command);
                Assert.That(fault == "FA-7206", Is.EqualTo(!command.Roles.Contains(role)), $"{role} {command.Path}");
            }
            foreach (var answer in await Task.WhenAll(person.GetAsync("models/1"), person.PutAsync("files/1", null)))
                Assert.That(FindFault(await answer.Content.ReadAsStringAsync()),
                    role == Role.Researcher ? Is.AnyOf("FA-7093", "FA-8129") : Is.EqualTo("FA-7206"));
        }

        static async Task<string> CallAsync(HttpClient person, OperatorCommand command)
        {
            var required = command.RequestType.GetConstructors()[0].GetParameters().Where(one => !one.IsOptional);
            var arguments = required.ToDictionary(one => one.Name!.ToLowerInvariant(), _ => "1");
            var query = string.Join('&', arguments.Select(pair => $"{pair.Key}={pair.Value}"));
            using var answer = command.IsChange
                ? await person.PostAsJsonAsync(command.Path, arguments)
                : await person.GetAsync($"{command.Path}?{query}");
            return FindFault(await answer.Content.ReadAsStringAsync());
        }
    }

    [Test]
    public void An_auditor_can_change_nothing() => Assert.That(
        OperatorPalette.All.Where(command => command.IsChange && command.Roles.Contains(Role.Auditor)), Is.Empty);

    [Test]
    public async Task An_invitation_a_hospital_and_a_person_each_reach_only_their_own_paths()
    {
        Office.Enrol(Role.Auditor, "anna");
        await _federation.StartHub("");
        // Even an invitation in the name of a member opens nothing but the path for joining.
        var path = Office.Federation.Invite("researcher-1", Role.Researcher, Office.Folder, TimeSpan.FromDays(1));
        using var invited = Connect(InvitationFile.Read(path).LoadCertificate());
        using var hospital = ConnectAs("berlin");
        using var auditor = ConnectAs("anna");
        var file = $"v1/files/{Digest.Of([])}";

        foreach (var other in (string[])["fed/job/list", "models/small", "v1/members", file])
            Assert.That((await invited.GetAsync(other)).StatusCode, Is.EqualTo(HttpStatusCode.Forbidden), other);
        Assert.That((await invited.PostAsync("v1/messages", null)).StatusCode, Is.EqualTo(HttpStatusCode.Forbidden));
        Assert.That((await invited.PostAsync("v1/join", null)).StatusCode, Is.EqualTo(HttpStatusCode.BadRequest));
        Assert.That((await hospital.GetAsync("fed/job/list")).StatusCode, Is.EqualTo(HttpStatusCode.NotFound));
        Assert.That((await auditor.GetAsync("fed/job/list")).StatusCode, Is.EqualTo(HttpStatusCode.OK));
        Assert.That((await auditor.GetAsync(file)).StatusCode, Is.EqualTo(HttpStatusCode.Forbidden));
        Assert.That((await auditor.PostAsync("v1/messages", null)).StatusCode, Is.EqualTo(HttpStatusCode.Forbidden));
        foreach (var answer in await Task.WhenAll(auditor.GetAsync("models/small"),
            auditor.PutAsync("files/0", null)))
            Assert.That(await answer.Content.ReadAsStringAsync(), Does.Contain("FA-7206"));
    }

    [Test]
    public async Task A_person_joins_through_the_hub_and_nobody_can_use_her_invitation_again()
    {
        await _federation.StartHub("");
        var office = Office.PathOf("office");
        var requests = Office.PathOf("requests.json");
        var members = Office.PathOf("members.json");
        var loopback = $"127.0.0.1:{Office.Port + 1}";
        var rita = Office.IdentityOf("rita");
        Done("office", "invite", "rita", "--role", "researcher", "--office", office, "--out", Office.Folder);

        var joined = Done("join", Office.PathOf("rita.invite"), "--identity", rita);
        Assert.That(Run(rita, "members list"), Is.EqualTo("3 FA-7202"));
        Done("members", "pull", requests, "--node", loopback);
        var admitted = Done("office", "admit", requests, "--office", office, "--out", members);
        Done("members", "push", members, "--node", loopback);

        Assert.That($"{admitted["admitted"]![0]!["code"]}", Is.EqualTo($"{joined["code"]}"));
        Assert.That(Run(rita, "members list"), Is.EqualTo("0"));
        Assert.That(Done("members", "pull", requests, "--node", loopback)["requests"]!.AsArray(), Is.Empty);
        Assert.That(Run(Office.IdentityOf("thief"), $"join {Office.PathOf("rita.invite")}"), Is.EqualTo("2 FA-7204"));
    }

    [Test]
    public async Task An_expired_invitation_opens_nothing_unless_the_office_has_already_granted_its_request()
    {
        Office.Local.Join("late", Role.Hospital);
        Office.Federation.Admit([Office.Local.Join("slow", Role.Hospital)]);
        Office.Local.Publish("hub");
        var later = new FakeTimeProvider(DateTimeOffset.UtcNow.AddDays(20));
        await using var hub = await SmallFederation.StartNode(NodeFile.Read(_federation.WriteHub("")), later);

        Assert.That(await JoinAsync("slow"), Is.True);
        Assert.That(() => JoinAsync("late"), Throws.TypeOf<FaultException>().With.Message.Contain("FA-7101"));
        Assert.That(hub.Operators!.Requests!.List(), Is.Empty);

        Task<bool> JoinAsync(string name) => MembershipClient.JoinAsync(
            new IdentityFolder(Office.IdentityOf(name)), [], ProxyOptions.OfSystem, later, CancellationToken.None);
    }

    [Test]
    public async Task A_revocation_ends_a_persons_open_stream_and_refuses_her_next_command()
    {
        _federation.WriteJob();
        Office.Enrol(Role.Operator, "olga");
        var hub = await _federation.StartHubWith("small");
        using var olga = ConnectAs("olga");
        using var watch = await olga.GetAsync("fed/job/watch?name=small", HttpCompletionOption.ResponseHeadersRead);
        Assert.That(watch.StatusCode, Is.EqualTo(HttpStatusCode.OK));

        Office.Federation.Revoke("olga");
        hub.Operators!.Identity!.Accept(Office.Federation.Issue(TimeSpan.FromDays(90)), "office");

        Assert.That(() => watch.Content.ReadAsStringAsync().WaitAsync(TimeSpan.FromMinutes(1)),
            Throws.TypeOf<HttpRequestException>());
        Assert.That(Run(Office.IdentityOf("olga"), "job list"), Is.EqualTo("5 FA-7101"));
        Assert.That(Run(Office.Researcher, "job list"), Is.EqualTo("0"));
    }

    [Test]
    public async Task An_expired_members_file_is_loud_until_the_office_issues_the_next_one()
    {
        var olga = Office.Enrol(Role.Operator, "olga");
        var expired = Office.Federation.Issue(TimeSpan.Zero);
        foreach (var member in (string[])["hub", "berlin"])
            new IdentityFolder(Office.IdentityOf(member)).Import(expired, "office");
        var berlin = await _federation.StartHospital("berlin");
        var refusal = LogLine.Of(berlin.System, "keep trying. FA-7200");
        var hub = await _federation.StartHub("");
        await refusal;
        Assert.That(string.Concat(await berlin.Health.CheckAsync(default)), Does.Contain("FA-7200"));
        Assert.That(Run(olga, "job list"), Is.EqualTo("2 FA-7200"));

        var attached = LogLine.Of(hub.System, "berlin is now connected");
        await File.WriteAllBytesAsync(Office.PathOf("next.json"), Office.Federation.Issue(TimeSpan.FromDays(90)));
        Done("members", "push", Office.PathOf("next.json"), "--identity", olga);

        await attached;
    }

    // Returns the exit code, and the first fault's number if there is one.
    private static string Run(string identity, string command)
    {
        var (exit, _, error) = Fedactors.RunHere([.. command.Split(' '), "--identity", identity]);
        return $"{exit} {FindFault(error)}".TrimEnd();
    }

    // Empty if the text names no fault.
    private static string FindFault(string text)
    {
        var at = text.IndexOf("FA-", StringComparison.Ordinal);
        return at < 0 ? "" : text.Substring(at, 7);
    }

    private static JsonNode Done(params string[] arguments)
    {
        var (exit, output, error) = Fedactors.RunHere([.. arguments, "--json"]);
        Assert.That(exit, Is.Zero, output + error);
        return JsonNode.Parse(output)!;
    }

    private HttpClient ConnectAs(string member)
    {
        using var identity = Office.Open(member);
        return Connect(identity.Certificate.CopyWithPrivateKey(identity.TlsKey));
    }

    private HttpClient Connect(X509Certificate2 own)
    {
        using var hub = Office.Open("hub");
        var http = HubTls.CreateClient(() => own, hub.Members.Root, hub.Certificate.Equals, ProxyOptions.OfSystem);
        http.BaseAddress = new Uri($"https://127.0.0.1:{Office.Port}/");
        return http;
    }
}
