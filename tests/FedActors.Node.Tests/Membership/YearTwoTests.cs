using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Akka.Actor;
using FedActors.Hub.Cluster;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Membership;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using FedActors.Node.Management;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests.Membership;

/// <summary>The office's routine, and its restore from a copy, with the commands of docs/deploy/setup.md. All nodes and
/// commands share one clock, which the tests set.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class YearTwoTests : IAsyncDisposable
{
    private const string Done = "0";

    private readonly SmallFederation _federation = new();
    private readonly ShiftedClock _clock = new(TimeProvider.System);
    private readonly List<NodeHost> _nodes = [];

    private Office Office => _federation.Office;

    private string MembersPath => Office.PathOf("members.json");

    private string Loopback => $"--node 127.0.0.1:{Office.Port + 1}";

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
            await node.DisposeAsync();
        await _federation.DisposeAsync();
    }

    // office-copy.sh of the review of 2.0, and then the way out.
    [Test]
    public async Task An_old_copy_of_the_office_readmits_nobody_and_a_catch_up_ends_the_fork()
    {
        var second = Office.Enrol(Role.Researcher, "second");
        var state = Office.PathOf("office", "office.json");
        var copy = await File.ReadAllBytesAsync(state);
        await StartHubAsync();
        Assert.That(AtOffice("revoke second"), Is.EqualTo(Done));
        Assert.That(Push(), Is.EqualTo(Done));
        Assert.That(Import(Office.IdentityOf("berlin")), Is.EqualTo(Done));

        await File.WriteAllBytesAsync(state, copy);
        for (var file = 0; file < 2; file++)
        {
            Assert.That(AtOffice("admit"), Is.EqualTo(Done));
            Assert.That(Push(), Is.EqualTo("6 FA-7032"));
            Assert.That(Import(Office.IdentityOf("berlin")), Is.EqualTo("6 FA-7032"));
        }
        Assert.That(Run($"job export study.small --identity {second}"), Is.EqualTo("5 FA-7101"));

        // These two have not seen the revocation, and take the other branch. Madrid sees neither.
        Assert.That(Import(Office.IdentityOf("paris")), Is.EqualTo(Done));
        Assert.That(Import(Office.Researcher), Is.EqualTo(Done));
        Assert.That(Run($"job list --identity {Office.Researcher}"), Is.EqualTo("6 FA-7032"));

        var advice = Fedactors.RunHere($"members push {MembersPath} {Loopback}".Split(' ')).Error;
        var newest = Regex.Match(advice, @"Take (\S+) to the office.*office catch-up").Groups[1].Value;
        Assert.That(AtOffice($"catch-up {newest}"), Is.EqualTo(Done), advice);
        Assert.That(Push(), Is.EqualTo(Done));
        Assert.That(Push(), Is.EqualTo(Done), "the same file again");
        foreach (var hospital in SmallFederation.Hospitals)
            Assert.That(Import(Office.IdentityOf(hospital)), Is.EqualTo(Done), hospital);
        Assert.That(Run($"job list --identity {Office.Researcher}"), Is.EqualTo(Done));
        Assert.That(Run($"job export study.small --identity {second}"), Is.EqualTo("5 FA-7101"));
    }

    // expiry.sh of the review of 2.0. Every file has expired before day 320.
    [Test]
    public async Task Nodes_start_with_an_expired_file_and_one_visit_of_the_office_lasts_beyond_day_400()
    {
        _clock.Ahead = TimeSpan.FromDays(320);
        var hub = await StartHubAsync();
        var berlin = await StartHospitalAsync("berlin");
        await NodeHistory.WaitFor(berlin, "keep trying. FA-7200");
        Assert.That(Run($"datasets list --identity {Office.Researcher}"), Is.EqualTo("2 FA-7200"));

        Visit();
        await NodeHistory.WaitFor(berlin, "berlin connected to the hub");
        _nodes.Remove(hub);
        await hub.DisposeAsync();
        _clock.Ahead = TimeSpan.FromDays(400);
        hub = await StartHubAsync();

        await NodeHistory.WaitFor(hub, "berlin is now connected");
        Assert.That(Run($"datasets list --identity {Office.Researcher}"), Is.EqualTo(Done));
    }

    [Test]
    public async Task With_a_visit_every_90_days_all_nodes_and_an_idle_researcher_work_after_three_years()
    {
        var seed = $"127.0.0.1:{FreePorts.Reserve()}";
        var job = _federation.WriteJob();
        await StartHubAsync($"cluster {{ nodes = [\"{seed}\"], self = \"{seed}\", hospitals = [paris] }}");
        var berlin = await StartHospitalAsync("berlin");
        await NodeHistory.WaitFor(berlin, "berlin connected to the hub");
        await _federation.Study.ProposeAsync();

        for (var day = 90; day < 3 * 365 + 90; day += 90)
        {
            _clock.Ahead = TimeSpan.FromDays(day);
            Visit();
        }
        // The next visit is a month late. Madrid and paris were off all the time. Paris joins the hub's cluster, where
        // the hub still shows the certificate of its start.
        _clock.Ahead += TimeSpan.FromDays(90 + 31);
        await StartHospitalAsync("madrid");
        var self = $"127.0.0.1:{FreePorts.Reserve()}";
        var cluster = $"cluster {{ nodes = [\"{seed}\"], self = \"{self}\" }}";
        await StartHospitalAsync("paris", $"attachment = member, {cluster}");

        _federation.Study.ApproveAhead(job);
        var run = Run($"job run {job} --study study --out {Office.PathOf("out")} --identity {Office.Researcher}");
        Assert.That(run, Is.EqualTo("0 FA-7201"));
    }

    [Test]
    public async Task A_hub_that_withholds_the_next_file_cannot_keep_a_researcher_working()
    {
        await StartHubAsync();
        var later = new ShiftedClock(TimeProvider.System) { Ahead = TimeSpan.FromDays(126) };

        var (exit, _, error) = Fedactors.RunHere(later, null, ["job", "list", "--identity", Office.Researcher]);

        Assert.That(exit, Is.EqualTo(2), error);
        Assert.That(error, Does.Contain("FA-7200"));
    }

    [Test]
    public void The_file_of_1000_hospitals_can_be_pushed_after_ten_years_with_a_file_each_day()
    {
        using var hub = Office.Open("hub");
        var list = hub.Members.List;
        var berlin = list.Find("berlin")!;
        ImmutableArray<string> ids = [.. Enumerable.Repeat(hub.Members.Id, 3650)];
        list = list with
        {
            Members = [.. Enumerable.Repeat(berlin, 1000), .. Enumerable.Repeat(list.Find("researcher-1")!, 200)],
            Revoked = [.. Enumerable.Repeat(new Revocation("berlin", berlin.Key, list.Issued), 1000)],
            UsedInvitations = ids[..2200],
            CancelledInvitations = ids[..1000],
            Predecessors = ids,
        };

        var file = Encoding.UTF8.GetString(MembersFile.Sign(list, hub.Members.Root, hub.TlsKey));

        var body = JsonSerializer.Serialize(new OperatorRequest.PushMembers(file));
        Assert.That(body, Has.Length.LessThan(OperatorRoutes.MaxBodyLength));
    }

    private void Visit()
    {
        var requests = Office.PathOf("requests.json");
        Assert.That(Run($"members pull {requests} {Loopback}"), Is.EqualTo(Done));
        Assert.That(AtOffice($"admit {requests}"), Is.EqualTo(Done));
        Assert.That(Push(), Is.EqualTo(Done));
    }

    private string AtOffice(string command) =>
        Run($"office {command} --office {Office.PathOf("office")} --out {MembersPath}");

    private string Push() => Run($"members push {MembersPath} {Loopback}");

    private string Import(string identity) => Run($"members import {MembersPath} --identity {identity}");

    // Returns the exit code, and the first fault's number if there is one.
    private string Run(string command)
    {
        var (exit, _, error) = Fedactors.RunHere(_clock, intercept: null, command.Split(' '));
        TestContext.Out.WriteLine($"{command}\n{error}");
        return $"{exit} {Regex.Match(error, @"FA-\d{4}").Value}".TrimEnd();
    }

    private async Task<NodeHost> StartHubAsync(string section = "")
    {
        var hub = await StartAsync(_federation.WriteHub(section));
        await hub.Scheduler.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), TimeSpan.FromMinutes(2));
        return hub;
    }

    private Task<NodeHost> StartHospitalAsync(string name, string section = "") =>
        StartAsync(_federation.WriteHospital(name, section: section));

    private async Task<NodeHost> StartAsync(string file)
    {
        _federation.Study.Approve(file);
        _nodes.Add(await SmallFederation.StartNode(NodeFile.Read(file), _clock));
        return _nodes[^1];
    }
}
