using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using FedActors.Core.Privacy.Accounting;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;
using FedActors.Node.Diagnostics;
using FedActors.Runners.Patients;
using FedActors.Simulation.Rehearsals;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Node.Tests.Diagnostics;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Platform(Exclude = "Win")]
[UnsupportedOSPlatform("windows")]
[Category("Slow")]
public sealed class DoctorTests : IAsyncDisposable
{
    private readonly SmallFederation _federation = new();

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task A_hub_that_can_start_is_ready_and_one_that_runs_is_not_disturbed()
    {
        var file = Hub();
        Assert.That(await Examine(file), Has.None.Matches<DoctorFinding>(finding => finding.Health == Health.Fail));
        var node = await _federation.StartHub("");

        var findings = await Examine(file);

        Assert.That(findings, Has.None.Matches<DoctorFinding>(finding => finding.Health == Health.Fail));
        Assert.That(Of(findings, "data folder").What, Does.Contain("in use by a running node"));
        Assert.That(Of(findings, "journal").What, Does.Contain("SQLite in WAL mode, every commit is flushed"));
        Assert.That(node.System.WhenTerminated.IsCompleted, Is.False);
    }

    [Test]
    public async Task A_hospital_is_told_whether_its_hub_answers()
    {
        var hub = await _federation.StartHub("");
        await _federation.StartHospital("berlin");
        var file = _federation.Office.PathOf("berlin", "node.conf");
        Assert.That(Of(await Examine(file), "access to the hub").What, Does.EndWith("accepts this site"));
        Assert.That(
            Of(await Examine(file), "patients").What, Does.StartWith("8 available for training in dataset ward"));
        Assert.That(Code(await Examine(file), "connection to the hub"), Is.EqualTo("ok"));
        await _federation.StopAsync("hub");

        var away = Of(await Examine(file), "access to the hub");
        Assert.That(
            Code(await new Doctor(new OffClock(TimeSpan.FromMinutes(2)), LoadedDatasets.Load).ExamineAsync(file),
                "connection to the hub"),
            Is.EqualTo("warn FA-7101"));

        Assert.That((away.Health, away.Code), Is.EqualTo((Health.Warn, "FA-7101")));
        Assert.That(hub, Is.Not.Null);
    }

    [Test]
    public async Task A_hospital_is_not_ready_if_the_name_of_its_hub_has_no_address()
    {
        var file = _federation.WriteHospital("berlin", section: "hub = [\"hub.invalid:443\"], proxy.address = none");
        var unknown = Of(await Examine(file), "access to the hub");
        Assert.That((unknown.Health, unknown.What),
            Is.EqualTo((Health.Fail, "hub.invalid:443: This machine cannot resolve the name hub.invalid.")));
    }

    [Test]
    public async Task A_hospital_is_told_that_its_hub_does_not_let_it_in()
    {
        await _federation.StartHub("");
        await using var others = new SmallFederation();
        var file = others.WriteHospital("berlin", section: $"hub = [\"127.0.0.1:{_federation.Office.Port}\"]");

        var refused = Of(await Examine(file), "access to the hub");

        Assert.That((refused.Health, refused.Code), Is.EqualTo((Health.Fail, "FA-7171")));
        Assert.That(refused.What, Does.Contain("Another server responded instead of the hub"));
    }

    [Test]
    public async Task A_port_in_use_is_reported()
    {
        using var holder = new TcpListener(IPAddress.Loopback, _federation.Office.Port);
        holder.Start();

        Assert.That(Code(await Examine(Hub()), "hospitals' port"), Is.EqualTo("fail FA-7023"));
    }

    [Test]
    public async Task A_node_that_only_aggregates_is_told_whether_operators_can_reach_it()
    {
        using var holder = new TcpListener(IPAddress.Loopback, 0);
        holder.Start();
        var (taken, self) = (((IPEndPoint)holder.LocalEndpoint).Port, FreePorts.Reserve());

        var findings = await Examine(_federation.Office.NodeFile("hub", $$"""
            hub {
              management.port = {{taken}}
              cluster { nodes = ["127.0.0.1:1"], self = "127.0.0.1:{{self}}", roles = [aggregator] }
            }
            """));

        Assert.That(Code(findings, "management port"), Is.EqualTo("fail FA-7023"));
        Assert.That(Of(findings, "management port").Fix, Does.Contain("node.hub.management.port"));
        Assert.That(findings.Select(finding => finding.Check), Has.None.EqualTo("hospitals' port"));
    }

    [Test]
    public async Task The_doctor_reports_a_key_that_others_can_read_and_a_changed_members_file()
    {
        var (file, office) = (Hub(), _federation.Office);
        File.SetUnixFileMode(office.KeyOf("hub"),
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.OtherRead);
        Assert.That(Code(await Examine(file), "identity"), Is.EqualTo("fail FA-7019"));
        File.AppendAllText(Path.Combine(office.IdentityOf("hub"), MembersFile.DefaultName), "x");
        Assert.That(Code(await Examine(file), "identity"), Is.EqualTo("fail FA-7013"));
    }

    [TestCase(-1, "clock", "fail FA-7099")]
    [TestCase(-1, "identity", "fail FA-7043")]
    [TestCase(90, "members file expiry", "ok")]
    [TestCase(121, "members file expiry", "warn FA-7201")]
    [TestCase(126, "members file expiry", "fail FA-7200")]
    [TestCase(126, "identity", "ok")]
    public async Task The_doctor_reports_a_wrong_clock_and_an_expiring_members_file(
        int days, string check, string expected)
    {
        var clock = new FakeTimeProvider(TimeProvider.System.GetUtcNow().AddDays(days));

        Assert.That(Code(await new Doctor(clock, LoadedDatasets.Load).ExamineAsync(Hub()), check),
            Is.EqualTo(expected));
    }

    [Test]
    public async Task An_unsynchronised_clock_gets_a_warning()
    {
        var (file, mark) = (Hub(), _federation.Office.PathOf("mark"));
        Assert.That(Code(await Examine(file, mark), "clock"), Is.EqualTo("warn FA-7099"));
        File.WriteAllText(mark, "");
        Assert.That(Code(await Examine(file, mark), "clock"), Is.EqualTo("ok"));
    }

    [TestCase(0, "ok", "both clocks agree")]
    [TestCase(3, "ok", "this clock is ahead by 3 minutes")]
    [TestCase(-20, "warn FA-7099", "this clock is behind by 20 minutes")]
    [TestCase(90, "fail FA-7099", "this clock is ahead by 90 minutes")]
    public async Task A_hospital_is_told_by_how_much_its_clock_is_off_the_hubs(int minutes, string expected,
        string what)
    {
        await _federation.StartHub("");

        var findings = await new Doctor(new OffClock(TimeSpan.FromMinutes(minutes)), LoadedDatasets.Load)
            .ExamineAsync(_federation.WriteHospital("berlin"));

        Assert.That(Code(findings, "clock against the hub's"), Is.EqualTo(expected));
        Assert.That(Of(findings, "clock against the hub's").What, Is.EqualTo(what));
    }

    [Test]
    public void The_delay_of_an_answer_does_not_count_as_a_clock_difference()
    {
        var asked = DateTimeOffset.UnixEpoch;
        TimeSpan Ahead(int said) =>
            ClockDiagnostics.MeasureOffset(asked, asked.AddSeconds(said), asked.AddSeconds(10));

        Assert.That(((int[])[-5, 0, 7, 10, 12]).Select(said => Ahead(said).TotalSeconds),
            Is.EqualTo((double[])[-5, 0, 0, 0, 2]));
    }

    [Test]
    public async Task A_journal_file_that_is_not_a_database_is_reported()
    {
        var file = Hub();
        Directory.CreateDirectory(_federation.Office.PathOf("hub", "state"));
        File.WriteAllText(_federation.Office.PathOf("hub", "state", "state.db"), new string('x', 5000));

        Assert.That(Code(await Examine(file), "journal"), Is.EqualTo("fail FA-3004"));
    }

    [Test]
    public async Task All_faults_of_an_invalid_file_are_reported_and_other_checks_are_skipped()
    {
        var findings = await Examine(_federation.Office.NodeFile("hub", "hub { patience = 30, lissten = x }"));

        Assert.That(findings.Select(finding => finding.Check), Is.EqualTo((string[])["node file", "node file"]));
        Assert.That(findings.Select(finding => finding.Fix), Has.None.Empty);
    }

    [Test]
    [Platform(Include = "Linux")]
    [SupportedOSPlatform("linux")]
    [Category(Needs.Programs)]
    public async Task The_doctor_reports_whether_the_database_server_answers_and_writes_durably()
    {
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        var file = _federation.WriteHub("", server.Section("hub"));
        var well = Of(await Examine(file), "journal");
        Assert.That(well.Health, Is.EqualTo(Health.Ok), well.What);
        Assert.That(well.What, Does.StartWith("PostgreSQL ").And.EndWith("database 'hub', every commit is flushed"));
        Assert.That(Code(await Examine(file), "clock against the database's"), Is.EqualTo("ok"));
        Assert.That(Code(await Examine(file), "backup"), Is.EqualTo("ok"));
        Assert.That(
            Code(await new Doctor(new OffClock(TimeSpan.FromHours(2)), LoadedDatasets.Load).ExamineAsync(file),
            "clock against the database's"), Is.EqualTo("fail FA-7099"));
        Assert.That(Code(await Examine(_federation.WriteHub("", server.Section("none"))), "journal"),
            Is.EqualTo("fail FA-7132"));
        server.Kill();

        Assert.That(Code(await Examine(file), "journal"), Is.EqualTo("fail FA-7130"));
    }

    [Test]
    public async Task The_doctor_checks_the_policy_the_ledger_and_the_ledgers_lock()
    {
        var office = _federation.Office;
        var file = _federation.WriteHospital("berlin", section: "privacy { policy = policy.conf, ledger = l.ledger }");
        Assert.That(Code(await Examine(file), "policy file"), Does.StartWith("fail FA-"));
        File.WriteAllText(office.PathOf("berlin", "policy.conf"), "policy { scope = ward, nominal-patients = 8 }");
        Assert.That(Code(await Examine(file), "policy file"), Is.EqualTo("ok"));
        Assert.That(Code(await Examine(file), "privacy ledger"), Is.EqualTo("fail FA-6026"));
        var path = office.PathOf("berlin", "l.ledger");
        using (PrivacyLedgerFile.Create(path, "ward", new CompositionRule(null, 0), isFlushed: false,
            TimeProvider.System.GetUtcNow()))
            Assert.That(Code(await Examine(file), "privacy ledger"), Is.EqualTo("fail FA-6023"));
        Assert.That(Of(await Examine(file), "privacy ledger").What, Does.StartWith("intact, and no other process"));
        File.AppendAllText(path, "x");

        Assert.That(Code(await Examine(file), "privacy ledger"), Is.EqualTo("fail FA-6024"));
    }

    private string Hub() => _federation.Office.NodeFile("hub", "hub { }");

    private static Task<IReadOnlyList<DoctorFinding>> Examine(string file, string? mark = null) =>
        new Doctor(TimeProvider.System, LoadedDatasets.Load) { ClockMark = mark ?? "/nowhere" }.ExamineAsync(file);

    private static DoctorFinding Of(IEnumerable<DoctorFinding> findings, string check) =>
        findings.First(finding => finding.Check == check);

    private static string Code(IEnumerable<DoctorFinding> findings, string check)
    {
        var finding = Of(findings, check);
        return $"{finding.Health.ToString().ToLowerInvariant()} {finding.Code}".TrimEnd();
    }

    /// <summary>A running clock that is wrong by a fixed offset.</summary>
    private sealed class OffClock(TimeSpan by) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => System.GetUtcNow() + by;
    }
}
