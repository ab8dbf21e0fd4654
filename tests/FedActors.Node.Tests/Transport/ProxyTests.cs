using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Akka.Actor;
using FedActors.Hospital.Connection;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Hosting;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests.Transport;

/// <summary>Hospitals behind a real forward proxy: Debian's tinyproxy.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category(Needs.Programs)]
public sealed class ProxyTests : IAsyncDisposable
{
    private const string Program = "/usr/bin/tinyproxy";

    private readonly SmallFederation _federation = new();
    private readonly int _port = FreePorts.Reserve();
    private Process? _proxy;

    public async ValueTask DisposeAsync()
    {
        await _federation.DisposeAsync();
        _proxy?.Kill();
        _proxy?.Dispose();
    }

    [SetUp]
    public void Require() => Needs.RequireProgram(Program, "tinyproxy");

    [Test]
    public async Task A_federation_trains_through_a_proxy_that_demands_a_login()
    {
        await StartProxy("BasicAuth hospital secret");
        var job = _federation.WriteJob();
        var hub = await _federation.StartHubWith("small");
        // berlin has no login at first.
        await NodeHistory.WaitFor(await _federation.StartHospital("berlin", Section()), "FA-7170");
        await _federation.StopAsync("berlin");

        foreach (var hospital in SmallFederation.Hospitals)
        {
            var password = _federation.Office.PathOf(hospital, "password");
            await File.WriteAllTextAsync(password, "secret\n");
            File.SetUnixFileMode(password, UnixFileMode.UserRead);
            await _federation.StartHospital(hospital,
                Section("user = hospital, password-file = password, allow-unencrypted-password = true"));
        }

        await EndsWithTheModelOf(job, hub);
    }

    // The variable HTTPS_PROXY can hold a password in this form.
    [TestCase(true, "HTTP status 403")]
    [TestCase(false, "is not responding")]
    public async Task A_fault_names_the_proxy_but_not_its_password(bool isRunning, string expected)
    {
        if (isRunning)
            await StartProxy("");
        using var client = new HubClient(
            _federation.Office.Open("berlin"), [new HostPort("127.0.0.1", 1)],
            new ProxyOptions(new Uri($"http://user:secret407@127.0.0.1:{_port}"), "", ""), TimeProvider.System);

        var trouble = Assert.ThrowsAsync<HubException>(() => client.AskAsync(
            new SessionProtocol.SessionHello(new HospitalId("berlin"), default), TimeSpan.FromMinutes(1), default))!;

        Assert.That($"{trouble.Fault}",
            Does.Contain($"The proxy 127.0.0.1:{_port} ").And.Contain(expected).And.Not.Contain("secret"));
        Assert.That(trouble.IsFinal, Is.EqualTo(isRunning));
    }

    [TestCase("NTLM", true)]
    [TestCase("NTLM", false)]
    [TestCase("Unknown", true)]
    [TestCase("Unknown", false)]
    public async Task A_proxy_gets_a_Basic_login_only_if_a_setting_allows_it(string otherMethod, bool isAllowed)
    {
        using var proxy = new TcpListener(System.Net.IPAddress.Loopback, _port);
        proxy.Start();
        using var client = new HubClient(
            _federation.Office.Open("berlin"), [new HostPort("127.0.0.1", 1)],
            new ProxyOptions(new Uri($"http://127.0.0.1:{_port}"), "bob", "") { AllowsUnencryptedPassword = isAllowed },
            TimeProvider.System);
        var asked = client.AskAsync(
            new SessionProtocol.SessionHello(new HospitalId("berlin"), default), TimeSpan.FromMinutes(1), default);

        // The status 502 stands for an accepted login.
        while (proxy.AcceptTcpClientAsync() is var next && await Task.WhenAny(asked, next) == next)
        {
            using var connection = await next;
            using var request = new StreamReader(connection.GetStream());
            var isBasic = false;
            while (await request.ReadLineAsync() is { Length: > 0 } line)
                isBasic |= line.StartsWith("Proxy-Authorization: Basic", StringComparison.Ordinal);
            await connection.GetStream().WriteAsync(System.Text.Encoding.ASCII.GetBytes(
                $"HTTP/1.1 {(isBasic ? 502 : 407)} No\r\nProxy-Authenticate: {otherMethod}\r\n"
                + "Proxy-Authenticate: Basic realm=\"x\"\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"));
        }

        Assert.That(Assert.ThrowsAsync<HubException>(() => asked)!.Fault.Number,
            Is.EqualTo(isAllowed ? InfrastructureFaults.HubUnreachable : InfrastructureFaults.ProxyLoginNeeded));
    }

    // Many people write the variable HTTPS_PROXY in this form.
    [Test]
    public async Task A_proxy_whose_address_begins_with_https_is_named_instead_of_the_hub()
    {
        await StartProxy("");
        using var client = new HubClient(
            _federation.Office.Open("berlin"), [new HostPort("127.0.0.1", 1)],
            new ProxyOptions(new Uri($"https://127.0.0.1:{_port}"), "", ""), TimeProvider.System);

        var trouble = Assert.ThrowsAsync<HubException>(() => client.AskAsync(
            new SessionProtocol.SessionHello(new HospitalId("berlin"), default), TimeSpan.FromSeconds(2), default))!;

        Assert.That(trouble.Fault.Fix, Does.Contain("Write http://"));
    }

    // The proxy cuts each hospital's long poll every second.
    [Test]
    public async Task A_proxy_that_cuts_silent_connections_early_changes_nothing()
    {
        await StartProxy("Timeout 1\nLogLevel Info");
        var job = _federation.WriteJob();
        _federation.Brake.HoldAt(2, hospital: "paris");
        var hub = await _federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital, Section());
        await _federation.Brake.WhenHeldAsync();

        var cuts = CountCuts();
        Assert.That(CountCuts, Is.AtLeast(cuts + SmallFederation.Hospitals.Length).After(60_000, 50));
        _federation.Brake.Release();

        await EndsWithTheModelOf(job, hub);
    }

    [Test]
    public async Task A_proxy_that_restarts_during_a_transfer_does_not_change_the_model()
    {
        await StartProxy("");
        // A model of 6.4 MB, and updates of half as much.
        var job = _federation.WriteJob("large", """
            participation.minimum = 3
            training { rounds = 2, local-steps = 1 }
            model { kind = mlp, hidden = [1000, 800] }
            target { column = y, centre = 0, scale = 1 }
            """);
        var hub = await _federation.StartHubWith("large");
        _federation.Brake.HoldAt(2);
        var hospitals = new List<NodeHost>();
        foreach (var hospital in SmallFederation.Hospitals)
            hospitals.Add(await _federation.StartHospital(hospital, Section()));

        await _federation.Brake.WhenHeldAsync();
        // Two hospitals begin their uploads. The round cannot end without the third.
        _federation.Brake.HoldAt(2, hospital: "paris");
        await NodeHistory.WaitFor(hospitals[0], "berlin computed its update for study.large#2");
        _proxy!.Kill();
        await _proxy.WaitForExitAsync();
        await StartProxy("");
        _federation.Brake.Release();

        await EndsWithTheModelOf(job, hub, "large");
    }

    private int CountCuts() =>
        File.ReadLines(_federation.Office.PathOf("proxy.log")).Count(line => line.Contains("Idle Timeout"));

    private string Section(string login = "") => $$"""proxy { address = "http://127.0.0.1:{{_port}}", {{login}} }""";

    private async Task EndsWithTheModelOf(string job, NodeHost hub, string name = "small")
    {
        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(),
            TimeSpan.FromSeconds(120));
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(_federation.ResultOf(name), Is.EqualTo(await SmallFederation.Simulated(job)));
    }

    private async Task StartProxy(string more)
    {
        var file = _federation.Office.PathOf("proxy.conf");
        // The proxy may connect only to the hub.
        await File.WriteAllTextAsync(file, $"""
            Port {_port}
            Listen 127.0.0.1
            ConnectPort {_federation.Office.Port}
            LogLevel Critical
            LogFile "{_federation.Office.PathOf("proxy.log")}"
            {more}

            """);
        _proxy = Process.Start(new ProcessStartInfo(Program, ["-d", "-c", file]) { RedirectStandardOutput = true })!;
        while (true)
        {
            try
            {
                using var client = new TcpClient("127.0.0.1", _port);
                return;
            }
            catch (SocketException) when (!_proxy.HasExited)
            {
                await Task.Yield();
            }
        }
    }
}
