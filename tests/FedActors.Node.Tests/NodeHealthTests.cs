using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text.RegularExpressions;
using Akka.Actor;
using FedActors.Hospital.Connection;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Node.Roles;
using FedActors.Node.Tests.Management;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Rehearsals;
using Microsoft.Extensions.DependencyInjection;

namespace FedActors.Node.Tests;

/// <summary>What a node's management endpoint tells an operator and Prometheus.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed partial class NodeHealthTests : IAsyncDisposable
{
    // Only an unfinished job has this metric.
    private const string JobProgress = "fedactors_job_progress_rounds";

    // All nodes of a test process share its meters. No other test has hospitals with these names.
    private static readonly string[] Hospitals = ["bonn", "oslo", "riga"];

    // If you add a metric, make sure that neither its value nor its labels come from patient data.
    internal static readonly string[] Reviewed =
    [
        "fedactors_build_info", "fedactors_certificate_expiry_timestamp_seconds", "fedactors_disk_free_bytes",
            "fedactors_hospital_connected",
        "fedactors_hub_contact_timestamp_seconds", "fedactors_members_expiry_timestamp_seconds",
        "fedactors_hub_leader", JobProgress, "fedactors_process_start_time_seconds",
        "fedactors_privacy_epsilon_limit", "fedactors_privacy_epsilon_spent",
        "fedactors_ready", "fedactors_round_phase", "fedactors_round_phase_duration_seconds",
        "fedactors_round_traffic_bytes_total", "fedactors_rounds_total", "fedactors_waiting",
        "fedactors_waiting_longest_seconds",
    ];

    private readonly SmallFederation _federation = new(Hospitals);
    private readonly HttpClient _http = new();

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _federation.DisposeAsync();
    }

    [Test]
    public async Task Nodes_that_trained_a_job_are_ready_and_measure_nothing_of_their_patients()
    {
        _federation.WriteJob(
            "small", "training.algorithm = dp-auto\nprivacy { mode = patient-distributed, epsilon = 2 }");
        var node = await _federation.StartHubWith("small", Management(out var port));
        var hub = Locate(port);
        var hospitals = new List<string>();
        foreach (var hospital in Hospitals)
        {
            _federation.WritePolicy(hospital, "modes = [patient-distributed]");
            var section = $"{SmallFederation.PrivacySection}\n{Management(out port)}";
            await _federation.StartHospital(hospital, section);
            hospitals.Add(Locate(port));
        }
        var ended = await node.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(),
            TimeSpan.FromSeconds(120));
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);

        foreach (var at in hospitals.Append(hub))
        {
            Assert.That(await Get(at, "livez"), Is.EqualTo((HttpStatusCode.OK, "ok\n")));
            Assert.That(await Get(at, "readyz"), Is.EqualTo((HttpStatusCode.OK, "ok\n")));
        }
        var metrics = (await Get(hub, "metrics")).Text;
        var names = Metric().Matches(metrics).Select(match => match.Groups[1].Value);
        Assert.That(names.Union([JobProgress]), Is.EquivalentTo(Reviewed));
        foreach (var hospital in Hospitals)
            Assert.That(metrics, Does.Contain($"fedactors_hospital_connected{{hospital=\"{hospital}\"}} 1\n"));
        // Three hospitals leave no room for a dropout. So all attempts are direct.
        Assert.That(metrics, Does.Match("phase_duration_seconds_count{phase=\"training\"} [1-9]"));
        Assert.That(metrics, Does.Match("fedactors_rounds_total{result=\"committed\"} ([3-9]|[1-9][0-9])")
            .And.Match("fedactors_privacy_epsilon_spent{scope=\"ward\"} 2\n"));

        using var fromPage = new HttpRequestMessage(HttpMethod.Get, $"{hub}metrics");
        fromPage.Headers.Add("Origin", "http://127.0.0.1");
        using var refused = await _http.SendAsync(fromPage);
        Assert.That(refused.StatusCode, Is.EqualTo(HttpStatusCode.BadRequest), "a page in a browser may not read them");
        Assert.That((await Get(hospitals[0], "fed/job/list")).Text, Does.Contain("Only a hub has commands."));
    }

    [Test]
    public async Task A_node_whose_members_file_has_expired_is_not_ready()
    {
        var clock = new Microsoft.Extensions.Time.Testing.FakeTimeProvider(DateTimeOffset.UtcNow);
        await using var node = await SmallFederation.StartNode(NodeFile.Read(_federation.WriteHospital("bonn")), clock);
        Assert.That((await node.Health.CheckAsync(default)).Select(fault => fault.Number),
            Has.None.EqualTo(InfrastructureFaults.MembersFileExpired));
        clock.AdjustTime(DateTimeOffset.UtcNow.AddYears(11));
        Assert.That((await node.Health.CheckAsync(default)).Select(fault => fault.Number),
            Has.One.EqualTo(InfrastructureFaults.MembersFileExpired));
    }

    [Test]
    public async Task A_hospital_without_its_hub_and_its_ledger_is_not_ready_and_says_why()
    {
        _federation.WritePolicy("bonn", hasLedger: false);
        await _federation.StartHospital("bonn", $"{SmallFederation.PrivacySection}\n{Management(out var port)}");
        var at = Locate(port);
        var heard = _federation.Office.PathOf("bonn", "state", HubConnectivity.LastContactFileName);

        var (status, reasons) = await Get(at, "readyz");
        Assert.That(status, Is.EqualTo(HttpStatusCode.ServiceUnavailable));
        Assert.That(reasons, Does.Match("^FA-7101: The node has not reached the hub yet[^\n]+\nFA-6026: [^\n]+\n$"));
        File.WriteAllText(heard, "");
        Assert.That((await Get(at, "readyz")).Text, Does.Contain("FA-6026: ").And.Not.Contain("not reached the hub"));
        File.SetLastWriteTimeUtc(heard, DateTime.UtcNow.AddMinutes(-5.5));
        Assert.That((await Get(at, "readyz")).Text,
            Does.StartWith("FA-7101: The last contact with the hub was 5 min ago."));
        Assert.That(await Get(at, "livez"), Is.EqualTo((HttpStatusCode.OK, "ok\n")), "a restart would not help");
    }

    [Test]
    public async Task The_monitoring_address_of_a_hub_answers_other_machines_and_has_no_command()
    {
        var port = FreePorts.Reserve();
        await _federation.StartHub(Management(out var management), $"monitoring = \"0.0.0.0:{port}\"");
        // The management endpoint refuses this name, and does not listen on this address.
        _http.DefaultRequestHeaders.Host = "hub.example.org";
        var at = $"http://127.0.0.2:{port}/";

        Assert.That(await Get(at, "livez"), Is.EqualTo((HttpStatusCode.OK, "ok\n")));
        Assert.That(await Get(at, "readyz"), Is.EqualTo((HttpStatusCode.OK, "ok\n")));
        var metrics = (await Get(at, "metrics")).Text;
        Assert.That(metrics, Does.Contain("fedactors_rounds_total{result=\"failed\"}"));
        Assert.That(Metric().Matches(metrics).Select(match => match.Groups[1].Value), Is.SubsetOf(Reviewed));

        _http.DefaultRequestHeaders.Host = null;
        _http.DefaultRequestHeaders.Add("Authorization", _federation.ReadManagementToken().Authorization);
        Assert.That((await Get(Locate(management), "fed/job/list")).Status, Is.EqualTo(HttpStatusCode.OK));
        foreach (var route in OpenApiDocument.ListOperations("commands").Append("GET /").Append("GET /v1/status"))
        {
            var words = route.Split(" /");
            using var request = new HttpRequestMessage(new HttpMethod(words[0]), Locate(port) + words[1]);
            using var answer = await _http.SendAsync(request);
            Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.NotFound), route);
        }
    }

    [Test]
    public async Task Silent_connections_to_the_monitoring_address_lock_out_no_probe()
    {
        var port = FreePorts.Reserve();
        await _federation.StartHub("", $"monitoring = \"127.0.0.1:{port}\"");
        var silent = Enumerable.Range(0, 100).Select(_ => new TcpClient("127.0.0.1", port)).ToList();
        try
        {
            // The node may take the connections in any order, so wait until it has dropped most of them.
            var open = silent.ConvertAll(one => one.GetStream().ReadAsync(new byte[1]).AsTask());
            while (open.Count > 16)
                open.Remove(await Task.WhenAny(open).WaitAsync(TimeSpan.FromMinutes(1)));

            Assert.That(await Get(Locate(port), "livez"), Is.EqualTo((HttpStatusCode.OK, "ok\n")));
        }
        finally
        {
            silent.ForEach(one => one.Dispose());
        }
    }

    [Test]
    public async Task The_monitoring_address_of_a_hospital_gives_only_the_numbers_of_its_faults()
    {
        var port = FreePorts.Reserve();
        var monitoring = $"monitoring = \"127.0.0.1:{port}\"";
        _federation.WritePolicy("bonn", hasLedger: false);
        await _federation.StartAsync(_federation.WriteHospital("bonn", monitoring, SmallFederation.PrivacySection));

        Assert.That(await Get(Locate(port), "readyz"),
            Is.EqualTo((HttpStatusCode.ServiceUnavailable, "FA-7101\nFA-6026\n")));
        Assert.That((await Get(Locate(port), "metrics")).Text, Does.Contain("fedactors_ready "));
        Assert.That((await Get(Locate(port), "studies")).Status, Is.EqualTo(HttpStatusCode.NotFound));
        var taken = Assert.ThrowsAsync<FaultException>(
            () => _federation.StartAsync(_federation.WriteHospital("oslo", monitoring)));
        Assert.That(taken!.Faults[0].Number, Is.EqualTo(NodeFaults.PortInUse));
    }

    [TestCase("7076")]
    [TestCase("0.0.0.0")]
    [TestCase("hub.example.org:7076")]
    public void A_monitoring_address_needs_an_IP_address_and_a_port(string address)
    {
        var file = _federation.WriteHub("", $"monitoring = \"{address}\"");

        var fault = Assert.Throws<FaultException>(() => NodeFile.Read(file))!.Faults.Single();

        Assert.That(fault.Number, Is.EqualTo(InfrastructureFaults.AddressMalformed));
    }

    [Test]
    public async Task A_hospital_with_an_old_members_file_fetches_the_new_one_and_is_ready()
    {
        _federation.Office.Revoke("riga");
        await _federation.StartHub("");

        var bonn = await _federation.StartHospital("bonn");

        async Task<string> Reasons() => string.Concat(await bonn.Health.CheckAsync(default));
        Assert.That(Reasons, Is.Empty.After(60_000, 100));
        using var stored = _federation.Office.Open("bonn");
        Assert.That(stored.Roster.Contains(new("riga")), Is.False);
    }

    [Test]
    public async Task A_hub_whose_disk_is_full_or_whose_port_is_closed_is_not_ready()
    {
        var node = await _federation.StartHub("");
        Assert.That(await node.Health.CheckAsync(default), Is.Empty);

        await node.Services.GetRequiredService<HubRole>().DisposeAsync();
        Assert.That((await node.Health.CheckAsync(default)).Single().What,
            Is.EqualTo($"Hospitals cannot connect: port {_federation.Office.Port} is closed."));

        StorageHealth.Of(node.System).RecordFailure(new IOException("database or disk is full"));
        Assert.That((await node.Health.CheckAsync(default)).Select(fault => fault.Number),
            Is.EqualTo((FaultNumber[])[JobFaults.HubNotReady, InfrastructureFaults.DiskLow]));
    }

    [Test]
    [Platform(Include = "Linux")]
    [SupportedOSPlatform("linux")]
    [Category(Needs.Programs)]
    public async Task An_idle_hub_whose_database_went_away_is_not_ready_until_it_is_back()
    {
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        var node = await _federation.StartHub("", server.Section("hub"));
        Assert.That(await node.Health.CheckAsync(default), Is.Empty);

        server.Kill();
        Assert.That((await node.Health.CheckAsync(default)).Select(fault => fault.Number),
            Is.EqualTo((FaultNumber[])[PeerFaults.DatabaseUnreachable]));
        StorageHealth.Of(node.System).RecordFailure(new TimeoutException("An operator's command failed meanwhile."));
        server.Restart();
        Assert.That(await node.Health.CheckAsync(default), Is.Empty);
    }

    private static string Management(out int port) => $"management {{ port = {port = FreePorts.Reserve()} }}";

    private static string Locate(int port) => $"http://127.0.0.1:{port}/";

    private async Task<(HttpStatusCode Status, string Text)> Get(string at, string path)
    {
        using var answer = await _http.GetAsync(new Uri(at + path));
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    [GeneratedRegex("^# TYPE ([^ ]+)", RegexOptions.Multiline)]
    private static partial Regex Metric();
}
