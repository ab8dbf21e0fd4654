using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Actor;
using Akka.Event;
using FedActors.Hospital.Connection;
using FedActors.Hub.Gateway;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Rehearsals;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Node.Tests.Transport;

/// <summary>Strangers, slow clients and revoked hospitals at the hub's port.</summary>
[Category("Slow")]
public sealed class HubPortTests : ActorTest
{
    private readonly Office _office = new("berlin", "paris");
    private readonly HospitalFiles _files = new(Path.GetTempPath());
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private MemberIdentity _identity = null!;
    private HubPort _port = null!;

    [SetUp]
    public async Task Open()
    {
        _identity = _office.Open("hub");
        _port = await HubPort.OpenAsync(
            IPAddress.Loopback, _office.Port, _identity, TestActor, _files, _clock, Sys.Log);
        _files.Open();
    }

    [TearDown]
    public async Task Close()
    {
        await _port.DisposeAsync();
        _identity.Dispose();
        _office.Dispose();
    }

    [Test]
    public async Task Silent_strangers_do_not_lock_out_a_hospital_at_their_own_address()
    {
        await using var berlin = await Connect("berlin");
        await AssertServed(berlin);
        var silent = Enumerable.Range(0, HubPort.MaxUnauthenticatedConnections + 10)
            .Select(_ => new TcpClient("127.0.0.1", _port.Port)).ToList();

        await using var paris = await Connect("paris");

        await AssertServed(paris);
        await AssertServed(berlin);
        silent.ForEach(one => one.Dispose());
    }

    [Test]
    public async Task A_hospital_with_too_many_connections_loses_its_oldest_and_the_others_lose_none()
    {
        await using var paris = await Connect("paris");
        var flood = new List<SslStream>();
        while (flood.Count <= HubPort.MaxConnectionsPerHospital)
        {
            flood.Add(await Connect("berlin"));
            await AssertServed(flood[^1]);
        }

        Assert.That(await ReadAll(flood[0]), Is.Empty);
        await AssertServed(flood[1]);
        await AssertServed(paris);
        flood.ForEach(one => one.Dispose());
    }

    [Test]
    public void A_node_that_does_not_lead_survives_a_revocation()
    {
        var hub = EphemeralKeys.Create([new("a"), new("b"), new("c")]).Hub;
        var gateway = ActorOfAsTestActorRef<HospitalGateway>(HospitalGateway.Props(hub, TimeProvider.System, _files));

        Assert.That(() => gateway.Receive(new MembersFileWatcher.Changed([new HospitalId("a")])), Throws.Nothing);
    }

    [Test]
    public async Task An_unexpected_error_is_logged_without_its_message_and_the_hospital_hears_of_it()
    {
        var errors = CreateTestProbe();
        Sys.EventStream.Subscribe(errors, typeof(Error));
        using var identity = _office.Open("berlin");
        using var berlin = new HubClient(identity, [identity.HubAddress], new ProxyOptions(null, "", ""), _clock);
        var hello = new SessionProtocol.SessionHello(new HospitalId("berlin"), Digest.Of([1]));

        var answer = berlin.AskAsync(hello, TimeSpan.FromMinutes(1), CancellationToken.None);
        await ExpectMsgAsync<SessionProtocol.SessionHello>();
        LastSender.Tell(new Status.Failure(new InvalidOperationException("secret")), TestActor);

        var logged = $"{(await errors.ExpectMsgAsync<Error>()).Message}";
        Assert.That(logged, Does.Contain("berlin: InvalidOperationException").And.Not.Contain("secret"));
        var refusal = Assert.ThrowsAsync<HubException>(() => answer)!;
        Assert.That(refusal.Fault.Number, Is.EqualTo(InfrastructureFaults.EndpointFailed));
    }

    [TestCase("POST /v1/messages", "Message: hello/1\r\nContent-Length: 3", "abc", "400")]
    [TestCase("POST /v1/messages", "Message: System.Version\r\nContent-Length: 3", "abc", "400")]
    [TestCase("POST /v1/messages", "Message: declined/1\r\nContent-Length: 0", "", "400")]
    [TestCase("POST /v1/messages", "Content-Length: 9000000", "", "413")]
    [TestCase("GET /v1/files/../../etc/passwd", "", "", "404")]
    [TestCase("GET /v1/files/abc", "", "", "404")]
    [TestCase("PUT /v1/files/0000000000000000000000000000000000000000000000000000000000000000", "Content-Length: 0", "",
        "400")]
    [TestCase("PUT /v1/files/0000000000000000000000000000000000000000000000000000000000000000?from=0",
        "Content-Length: 0", "",
        "404")]
    [TestCase("GET /livez", "", "", "404")]
    [TestCase("GET /metrics", "", "", "404")]
    [TestCase("GET /fed/job/list", "", "", "404")]
    public async Task A_request_that_makes_no_sense_is_refused(string request, string headers, string body,
        string status)
    {
        // The hub can end the connection after such a request.
        IgnoreMessages(message => message is GatewayMachine.Disconnected);
        await using var berlin = await Connect("berlin");

        var answer = await Ask(
            berlin, $"{request} HTTP/1.1\r\nHost: hub\r\n{headers}{(headers.Length > 0 ? "\r\n" : "")}\r\n{body}");

        Assert.That(answer, Does.StartWith($"HTTP/1.1 {status}"));
        ExpectNoMsg(TimeSpan.Zero);
    }

    [Test]
    public async Task A_hospital_cannot_ask_in_the_name_of_another()
    {
        await using var berlin = await Connect("berlin");
        var hello = WireSerializer.Write(new SessionProtocol.SessionHello(new HospitalId("paris"), default));

        await berlin.WriteAsync(Encoding.ASCII.GetBytes(
            $"POST /v1/messages HTTP/1.1\r\nHost: hub\r\nMessage: hello/1\r\nContent-Length: {hello.Length}\r\n\r\n"));
        await berlin.WriteAsync(hello);

        Assert.That(await ReadSome(berlin), Does.StartWith("HTTP/1.1 400"));
        ExpectNoMsg(TimeSpan.Zero);
    }

    [Test]
    public async Task A_revoked_hospital_gets_no_more_of_a_model_that_is_on_its_way_and_no_other_answer()
    {
        var model = Payload.Of(ByteString.Wrap(new byte[32_000_000])).WithHash();
        _files.Offer(new HospitalId("berlin"), new RoundProtocol.StartSent(new RoundId("small", 1, 1), model));
        await using SslStream reading = await Connect("berlin"), waiting = await Connect("berlin");
        await AssertServed(waiting);
        await reading.WriteAsync(
            Encoding.ASCII.GetBytes($"GET /v1/files/{model.FileHash} HTTP/1.1\r\nHost: hub\r\n\r\n"));
        Assert.That(await ReadSome(reading), Does.StartWith("HTTP/1.1 206"));

        _office.Federation.Revoke("berlin");
        AcceptNextFile();

        Assert.That((await ReadAll(reading)).Length, Is.LessThan(model.Length / 2));
        Assert.That(await Ask(waiting, "GET /v1/nothing HTTP/1.1\r\nHost: hub\r\n\r\n"),
            Does.StartWith("HTTP/1.1 403"));
    }

    [Test]
    public async Task A_listed_key_fetches_the_newest_file_with_an_expired_certificate()
    {
        _clock.Advance(TimeSpan.FromDays(1000));

        await using var berlin = await Connect("berlin");

        Assert.That(await Ask(berlin, "GET /v1/members HTTP/1.1\r\nHost: hub\r\n\r\n"), Does.StartWith("HTTP/1.1 200"));
    }

    [Test]
    public async Task A_renewed_certificate_of_the_hub_counts_without_a_restart()
    {
        await using var before = await Connect("berlin");
        await AssertServed(before);
        AcceptNextFile();

        await using var after = await Connect("berlin");

        Assert.That(after.RemoteCertificate!.GetSerialNumberString(),
            Is.Not.EqualTo(before.RemoteCertificate!.GetSerialNumberString()));
        Assert.That(await Ask(before, "GET /v1/nothing HTTP/1.1\r\nHost: hub\r\n\r\n"), Does.StartWith("HTTP/1.1 404"));
    }

    [Test]
    public async Task A_hospital_learns_why_it_cannot_reach_its_hub()
    {
        using var identity = _office.Open("berlin");
        using var other = new Office("berlin");

        Assert.That(await FaultOf(identity, FreePorts.Reserve()), Is.EqualTo("FA-7101"));
        Assert.That(await FaultOf(other.Open("berlin"), _port.Port), Is.EqualTo("FA-7171"));

        static async Task<string> FaultOf(MemberIdentity identity, int port)
        {
            using var client = new HubClient(
                identity, [new HostPort("127.0.0.1", port)], new ProxyOptions(null, "", ""), TimeProvider.System);
            try
            {
                await client.AskAsync(
                    new SessionProtocol.SessionHello(new HospitalId("berlin"), default), TimeSpan.FromSeconds(20),
                    CancellationToken.None);
                return "";
            }
            catch (HubException refused)
            {
                TestContext.Progress.WriteLine(refused.Fault);
                return refused.Fault.Code;
            }
        }
    }

    // Without probes, a command waits for ever if the hub's machine restarts while its cable is pulled.
    [Test]
    [Platform(Include = "Linux")]
    public async Task Both_ends_of_an_idle_connection_send_keep_alive_probes()
    {
        using var http = CreateClient("berlin");

        (await http.GetAsync(new Uri($"https://127.0.0.1:{_port.Port}/v1/nothing"))).Dispose();

        Assert.That(CountProbingSockets, Is.EqualTo(2).After(30_000, 20));
    }

    // The limit on a hospital's connections also limits its requests, as long as each connection carries only one.
    [Test]
    public async Task Only_a_person_may_use_HTTP_2()
    {
        using var researcher = CreateClient("researcher-1");
        using var berlin = CreateClient("berlin");
        researcher.DefaultRequestVersion = HttpVersion.Version20;
        berlin.DefaultRequestVersion = HttpVersion.Version20;
        var members = new Uri($"https://127.0.0.1:{_port.Port}/v1/members");

        using var answer = await researcher.GetAsync(members);

        Assert.That(answer.Version, Is.EqualTo(HttpVersion.Version20));
        await Assert.ThatAsync(() => berlin.GetAsync(members), Throws.TypeOf<HttpRequestException>());
    }

    private HttpClient CreateClient(string member)
    {
        using var identity = _office.Open(member);
        var own = new LocalCertificate(identity).Newest.TargetCertificate;
        return HubTls.CreateClient(() => own, _identity.Members.Root, _ => true, ProxyOptions.OfSystem);
    }

    // See proc_net_tcp.txt of Linux. The state 01 is "established", and the timer 02 is that of keep-alive.
    private int CountProbingSockets() => Directory.GetFiles("/proc/net", "tcp*").SelectMany(File.ReadLines)
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        .Where(cells => cells[1..3].Any(address => address.EndsWith($":{_port.Port:X4}", StringComparison.Ordinal)))
        .Count(cells => cells[3] == "01" && cells[5].StartsWith("02", StringComparison.Ordinal));

    private void AcceptNextFile() => _identity.Accept(_office.Federation.Issue(TimeSpan.FromDays(90)), "office");

    private static async Task AssertServed(SslStream hospital) => Assert.That(
        await Ask(hospital, "GET /v1/nothing HTTP/1.1\r\nHost: hub\r\n\r\n"), Does.StartWith("HTTP/1.1 404"));

    // In TLS 1.3 the client ends its handshake before the hub checks its certificate. Only an answer proves admission.
    private async Task<SslStream> Connect(string site)
    {
        using var key = PrivateFile.Read(_office.KeyOf(site));
        using var own = _office.Open(site).Certificate.CopyWithPrivateKey(key);
        var stream = new SslStream(new TcpClient("127.0.0.1", _port.Port).GetStream(), false, (_, shown, _, _) =>
            Certificates.GetName((X509Certificate2)shown!) == "hub");
        await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "hub",
            ClientCertificateContext = SslStreamCertificateContext.Create(own, null, offline: true),
        });
        return stream;
    }

    private static async Task<string> Ask(SslStream stream, string request)
    {
        await stream.WriteAsync(Encoding.ASCII.GetBytes(request));
        return await ReadSome(stream);
    }

    private static async Task<string> ReadSome(Stream stream)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var bytes = new byte[1000];
        return Encoding.Latin1.GetString(bytes, 0, await stream.ReadAsync(bytes, timeout.Token));
    }

    private static async Task<byte[]> ReadAll(Stream stream)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var all = new MemoryStream();
        try
        {
            await stream.CopyToAsync(all, timeout.Token);
        }
        catch (IOException)
        {
            // The hub has ended the connection.
        }
        return all.ToArray();
    }
}
