using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Dispatch.SysMsg;
using FedActors.Hub.Cluster;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Tests.Cluster;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Simulation.Rehearsals;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Node.Tests.Transport;

/// <summary>
/// Attacks the hub's hospital port and cluster port with a member's certificate, an invalid one, or none.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
[NonParallelizable]
public sealed class RedTeamTests : IAsyncDisposable
{
    private static readonly HospitalId Berlin = new("berlin");
    private static readonly HospitalId Madrid = new("madrid");
    private static readonly string[] Paths =
    [
        "/user/hospitals", "/user/hub", "/user/turn", "/user/aggregators", "/user", "/system", "/", "/remote",
        "/system/remoting-terminator", "/system/transports", "/system/cluster/core/daemon",
    ];

    private readonly SmallFederation _federation = new();
    private readonly HostPort _cluster = new("127.0.0.1", FreePorts.Reserve());

    private string WithAllPorts => $$"""
        cluster {
          nodes = ["{{_cluster}}"], self = "{{_cluster}}", roles = [coordinator, aggregator]
          hospitals = [berlin, madrid, paris]
        }
        """;

    // The hub's two ports for hospitals: one for outside connections, and one for cluster members.
    private int[] Ports => [_federation.Office.Port, _cluster.Port];

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    private static IEnumerable<(string What, Action<Attacker> Send)> ControlMessages()
    {
        yield return ("PoisonPill", attacker => ToAll(attacker, PoisonPill.Instance));
        yield return ("Kill", attacker => ToAll(attacker, Kill.Instance));
        yield return ("Identify",
            attacker => ToAll(attacker, new Identify(1), attacker.System.ActorOf(Props.Create<Asker>())));
        yield return ("PoisonPill by selection", attacker => SelectAll(attacker, PoisonPill.Instance));
        yield return ("Kill by selection", attacker => SelectAll(attacker, Kill.Instance));
        yield return ("text", attacker => ToAll(attacker, "no message of ours"));
        yield return ("bytes", attacker => ToAll(attacker, new byte[] { 1, 2, 3 }));
        yield return ("a foreign type", attacker => ToAll(attacker, Foreign.Armed()));
        yield return ("an exception by its name",
            attacker => ToAll(attacker, new Status.Failure(new SabotageException())));
        yield return ("a frame too long", attacker => attacker.Gateway.Tell(new byte[2_000_000]));
        yield return ("remote deployment", attacker => attacker.System.ActorOf(
            Props.Create<Spy>().WithDeploy(Deploy.None.WithScope(new RemoteScope(Address.Parse(attacker.Hub)))),
            "spy").Tell("hello"));
        yield return ("watch", attacker => attacker.System.ActorOf(Props.Create<Watcher>(attacker.Gateway)));
        yield return ("suspend", attacker => SendToAllActors(attacker, new Suspend()));
        yield return ("terminate", attacker => SendToAllActors(attacker, new Terminate()));
        yield return ("recreate", attacker => SendToAllActors(attacker, new Recreate(new SabotageException())));
        yield return ("failed",
            attacker => SendToAllActors(attacker, new Failed(attacker.Gateway, new SabotageException(), 0)));
        yield return ("supervise",
            attacker => SendToAllActors(attacker, new Supervise(attacker.At("/user/other"), false)));
        yield return ("death watch",
            attacker => SendToAllActors(attacker, new DeathWatchNotification(attacker.Gateway, true, true)));
        yield return ("the hub's own answers", attacker =>
        {
            attacker.Gateway.Tell(new SessionProtocol.Broken(default));
            attacker.Gateway.Tell(new SessionProtocol.Challenge(Madrid, default, default, 0));
            attacker.Gateway.Tell(new SessionProtocol.SessionHello(new HospitalId("nobody"), default));
            // The sender is forged to be the gateway, so the gateway would reply to itself.
            attacker.Gateway.Tell(new SessionProtocol.SessionHello(Madrid, default), attacker.Gateway);
        }
        );
    }

    [Test]
    public async Task A_member_cannot_stop_the_hub_and_what_it_sends_has_no_effect()
    {
        var job = _federation.WriteJob();
        var hub = await _federation.StartHubWith("small", WithAllPorts);
        var attackers = new List<Task>();
        await using (var line = await SiteLine.Attach(_federation.Office, "madrid"))
        {
            var attacker = Attack();
            foreach (var (what, send) in ControlMessages().Concat(InAnothersName(line)))
            {
                send(attacker);
                var read = attacker.WhenRead(Berlin);
                await line.ProveAlive(what);
                await Task.WhenAny(read, attacker.Cut).WaitAsync(TimeSpan.FromSeconds(20));
                await line.ProveAlive(what);
                if (!attacker.Cut.IsCompleted)
                    continue;
                // Start the next attack at once. After a failed remote deployment, an attacker takes ten seconds to
                // stop.
                attackers.Add(attacker.DisposeAsync().AsTask());
                attacker = Attack();
            }
            attackers.Add(attacker.DisposeAsync().AsTask());
            // Send hostile payloads, properly signed, in the hospital's own session. Skip oversized payloads, because
            // they end any session.
            foreach (var payload in HostilePayloads.All
                .Where(payload => payload.Length <= ControlSerializer.MaxMessageBytes))
                await line.Say(ControlSerializer.Manifest, payload);
            await line.ProveAlive("hostile Hyperion in signed messages");
        }

        await _federation.StartHospitals();
        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(),
            TimeSpan.FromSeconds(90));
        await Task.WhenAll(attackers);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(_federation.ResultOf("small"), Is.EqualTo(await SmallFederation.Simulated(job)));
        Assert.That(Effects.Count, Is.Zero, "The hub must not instantiate, start or answer the attacker's messages.");
        Assert.That(HostilePayloads.Gadget.Effects, Is.Zero, "Hyperion must not instantiate any gadget.");
    }

    private Attacker Attack() =>
        new(_federation.Office.Open("berlin"), _cluster);

    // berlin impersonates madrid by signing messages itself, or by replaying madrid's messages.
    private static IEnumerable<(string What, Action<Attacker> Send)> InAnothersName(SiteLine madrid)
    {
        yield return ("a message signed by the wrong hospital", attacker =>
        {
            using var key = SigningKey.Wrap(ECDsa.Create(ECCurve.NamedCurves.nistP256));
            var forger = new SessionEndpoint(madrid.Sent[0].Session, Madrid, isHospital: true, key, key.Public,
                1 << 20);
            IWireMessage[] forged =
                [new SessionProtocol.Attach(default), Declined(Madrid), new SessionProtocol.Heartbeat(long.MaxValue)];
            foreach (var message in forged)
                Send(attacker, forger.Seal(1, WireSerializer.ManifestOf(message), WireSerializer.Write(message)));
        }
        );
        yield return ("everything madrid said, once more", attacker => Send(attacker, madrid.Sent));
        yield return ("what madrid said, as if it were something else", attacker =>
        {
            foreach (var said in madrid.Sent.TakeLast(3))
                Send(attacker,
                [
                    said with { Number = said.Number + 1 },
                    said with { Conversation = 1 },
                    said with { Manifest = "declined/1" },
                    said with { Parts = 0 },
                    said with { Hospital = Berlin },
                    said with { Session = Digest.Of("another session"u8) },
                    said with { IsUp = false },
                ]);
        }
        );
    }

    [TestCase("no certificate")]
    [TestCase("of itself")]
    [TestCase("of another federation")]
    [TestCase("not yet valid")]
    [TestCase("revoked")]
    [TestCase("of a name that is not in the roster")]
    [TestCase("with a key that the roster does not have")]
    public async Task An_invalid_certificate_is_refused_and_the_hub_stays_up(string kind)
    {
        var office = _federation.Office;
        using var other = new Office("berlin");
        using var old = office.Open("berlin").Certificate;
        if (kind == "revoked")
        {
            office.ReplaceKey("berlin", "berlin");
            office.Local.Publish("hub");
        }
        _federation.WriteJob();
        await _federation.StartHub(WithAllPorts);
        var now = TimeProvider.System.GetUtcNow();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var berlins = PrivateFile.Read(office.KeyOf("berlin") + (kind == "revoked" ? ".old" : ""));
        using var rootKey = PrivateFile.Read(office.PathOf("office", CertificateAuthority.RootKeyName));
        using var root = office.Open("hub").Members.Root.CopyWithPrivateKey(rootKey);
        using var certificate = kind switch
        {
            "no certificate" => null,
            "of itself" => Certificates.CreateRoot("berlin", key, now, TimeSpan.FromDays(1)),
            "of another federation" => CertificateOf(other),
            "not yet valid" => Own(Leaf("berlin", berlins, now.AddDays(9)), berlins),
            "revoked" => Own(old, berlins),
            "of a name that is not in the roster" => Own(Leaf("rome", key, now), key),
            _ => Own(Leaf("berlin", key, now), key),
        };

        foreach (var port in Ports)
            Assert.That(await IsLetIn(port, certificate), Is.False);
        await using var line = await SiteLine.Attach(office, "madrid");
        await line.ProveAlive(kind);

        X509Certificate2 Leaf(string name, ECDsa own, DateTimeOffset at) =>
            Certificates.CreateLeaf(name, SigningPublicKey.Of(own), false, root, at, TimeSpan.FromDays(1));
    }

    [Test]
    public async Task A_members_certificate_is_let_in()
    {
        _federation.WriteJob();
        await _federation.StartHub(WithAllPorts);
        using var certificate = CertificateOf(_federation.Office);

        foreach (var port in Ports)
            Assert.That(await IsLetIn(port, certificate), Is.True);
    }

    [Test]
    public async Task Case_29_an_expired_certificate_counts_only_while_the_members_file_lists_its_key()
    {
        var clock = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        _federation.WriteJob();
        await using var hub = await SmallFederation.StartNode(NodeFile.Read(_federation.WriteHub(WithAllPorts)), clock);
        await hub.Scheduler.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), TimeSpan.FromSeconds(60));
        using var certificate = CertificateOf(_federation.Office);
        await using var line = await SiteLine.Attach(_federation.Office, "berlin");

        clock.SetUtcNow(certificate.NotAfter.AddMinutes(1));

        await line.ProveAlive("the end of its certificate");
        foreach (var port in Ports)
            Assert.That(await IsLetIn(port, certificate), Is.True);
        _federation.Office.Federation.Revoke(Certificates.GetName(certificate));
        hub.Operators!.Identity!.Accept(_federation.Office.Federation.Issue(TimeSpan.FromDays(365)), "office");
        foreach (var port in Ports)
            Assert.That(await IsLetIn(port, certificate), Is.False);
    }

    [Test]
    public async Task A_running_hub_disconnects_and_refuses_a_revoked_site_and_keeps_the_others()
    {
        var office = _federation.Office;
        _federation.WriteJob();
        var edge = (await _federation.StartHub(WithAllPorts)).System;
        var attached = LogLine.Of(edge, "berlin is now connected");
        var berlin = (await _federation.StartHospital("berlin")).System;
        await attached;
        using var certificate = CertificateOf(office);
        await using var line = await SiteLine.Attach(office, "madrid");
        var (cut, damaged) = (LogLine.Of(berlin, "FA-7172"), LogLine.Of(edge, "FA-7013"));
        office.Revoke("berlin");

        await cut;
        foreach (var port in Ports)
            Assert.That(await IsLetIn(port, certificate), Is.False);
        // An unreadable members file does not change which sites are admitted.
        File.WriteAllText(Path.Combine(office.IdentityOf("hub"), MembersFile.DefaultName), "{}");
        await damaged;
        foreach (var port in Ports)
            Assert.That(await IsLetIn(port, certificate), Is.False);
        await line.ProveAlive("another's revocation");
    }

    [Test]
    public async Task A_client_without_TLS_is_disconnected_and_the_hub_stays_up()
    {
        _federation.WriteJob();
        await _federation.StartHub(WithAllPorts);

        foreach (var port in Ports)
        {
            using var plain = new TcpClient("127.0.0.1", port);
            await plain.GetStream().WriteAsync("GET / HTTP/1.1\r\nHost: hub\r\n\r\n"u8.ToArray());
            Assert.That(await Answer(plain.GetStream()), Is.Empty);
        }
        await using var line = await SiteLine.Attach(_federation.Office, "madrid");
        await line.ProveAlive("a stray HTTP request");
    }

    // In TLS 1.3, the server's refusal arrives after the client has finished its handshake. An admitted client that
    // sends nothing stays connected.
    private async Task<bool> IsLetIn(int port, X509Certificate2? certificate)
    {
        var hub = Certificates.ParseKey(_federation.Office.Federation.State.List.Find("hub")!.Key);
        using var socket = new TcpClient("127.0.0.1", port);
        await using var stream = new SslStream(
            socket.GetStream(), false, (_, shown, _, _) =>
                Certificates.GetPublicKey((X509Certificate2)shown!).Equals(hub));
        try
        {
            await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "127.0.0.1",
                ClientCertificates = certificate is null ? [] : [certificate],
                LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate!,
            });
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2));
            return await stream.ReadAsync(new byte[1], timeout.Token) > 0;
        }
        catch (OperationCanceledException)
        {
            return true;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return false;
        }
    }

    private static async Task<string> Answer(NetworkStream stream)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        var bytes = new byte[100];
        try
        {
            return System.Text.Encoding.Latin1.GetString(bytes, 0, await stream.ReadAsync(bytes, timeout.Token));
        }
        catch (IOException)
        {
            return "";
        }
    }

    private static X509Certificate2 CertificateOf(Office office)
    {
        using var key = PrivateFile.Read(office.KeyOf("berlin"));
        return Own(office.Open("berlin").Certificate, key);
    }

    private static X509Certificate2 Own(X509Certificate2 certificate, ECDsa key) => certificate.CopyWithPrivateKey(key);

    private static RoundProtocol.Declined Declined(HospitalId hospital) =>
        new(new RoundId("study.small", 1, 1), hospital, DropReason.Refused, "");

    private static void Send(Attacker attacker, IEnumerable<SessionProtocol.Envelope> pieces)
    {
        foreach (var piece in pieces)
            attacker.Gateway.Tell(new SessionProtocol.Posted(piece.Hospital, [piece]));
    }

    private static void ToAll(Attacker attacker, object message, IActorRef? sender = null)
    {
        foreach (var path in Paths)
            attacker.At(path).Tell(message, sender ?? ActorRefs.NoSender);
    }

    private static void SelectAll(Attacker attacker, object message)
    {
        foreach (var path in Paths.Concat(["/user/*", "/user/hospitals/../*", "/system/*"]))
            attacker.System.ActorSelection(attacker.Hub + path).Tell(message);
    }

    private static void SendToAllActors(Attacker attacker, ISystemMessage message)
    {
        foreach (var path in Paths)
            ((IInternalActorRef)attacker.At(path)).SendSystemMessage(message);
    }

    private static class Effects
    {
        public static int Count;
    }

    /// <summary>The hub would create an instance of this class if it deserialized the attacker's message.</summary>
    public sealed class Foreign
    {
        private string _name = "";

        public static Foreign Armed() => new() { _name = "gadget" };

        public string Name
        {
            get => _name;
            set
            {
                if (value == "gadget")
                    Interlocked.Increment(ref Effects.Count);
                _name = value;
            }
        }
    }

    /// <summary>An exception that a deserializer could create from its type name.</summary>
    public sealed class SabotageException : Exception
    {
        public SabotageException() { }

        public SabotageException(string message) : base(message) => Interlocked.Increment(ref Effects.Count);
    }

    public sealed class Spy : ReceiveActor
    {
        public Spy()
        {
            Interlocked.Increment(ref Effects.Count);
            ReceiveAny(_ => { });
        }
    }

    private sealed class Asker : ReceiveActor
    {
        // While a connection is cut the attacker's own dead letters answer, with an address that has no host.
        public Asker() => ReceiveAny(_ =>
        {
            if (Sender.Path.Address.HasGlobalScope)
                Interlocked.Increment(ref Effects.Count);
        });
    }

    private sealed class Watcher : ReceiveActor
    {
        public Watcher(IActorRef gateway)
        {
            Context.Watch(gateway);
            ReceiveAny(_ => { });
        }
    }
}
