using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using FedActors.Hospital.Connection;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Transport;
using FedActors.Simulation.Federation;
using static FedActors.Runtime.Transport.SessionProtocol;

namespace FedActors.Node.Tests.Transport;

/// <summary>Which nodes a hospital accepts as its hub. The test plays the hub's nodes.</summary>
public sealed class HubConnectionTests : VirtualTimeTest
{
    private static readonly HospitalId Berlin = new("berlin");
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly ThrowawayConsortium _consortium = ThrowawayConsortium.Of([Berlin]);
    private readonly PlayedHub _hub = new();
    private IActorRef _connection = ActorRefs.Nobody;

    [Test]
    public async Task A_hospital_rejects_a_node_that_led_the_hub_before_another_node_did()
    {
        Connect();
        var second = LedBy("second", term: 2);
        await _hub.Answer<SessionHello>(hello => second.Answer(hello));
        await _hub.Answer<Posted, Heard>(posted => new Heard(posted.Messages[^1].Number));
        await _hub.Answer<MailWanted, Broken>(wanted => new Broken(wanted.Session));

        // The first leader was cut off. It answers before the second one does.
        await IsRefused(hello => LedBy("first", term: 1).Answer(hello), "led the hub before");
        var challenge = await _hub.Answer<SessionHello>(hello => second.Answer(hello));

        var posted = await _hub.Next<Posted>();
        Assert.That(posted.Messages[0].Session, Is.EqualTo(SessionOf(Berlin, challenge.Nonce, challenge.HubNonce)));
    }

    [Test]
    public async Task A_hospital_begins_no_session_with_a_hub_of_an_older_version()
    {
        Connect();

        await IsRefused(hello => LedBy("first", term: 1).Answer(hello) with { Protocol = null }, "FA-7042");

        await _hub.Next<SessionHello>();
    }

    [Test]
    public async Task A_hospital_says_why_a_hub_of_a_newer_version_refuses_it()
    {
        Connect();
        var warnings = CreateTestProbe();
        Sys.EventStream.Subscribe(warnings, typeof(Warning));

        await _hub.Answer<SessionHello, VersionRefused>(_ => new VersionRefused(99));

        var warning = await warnings.ExpectMsgAsync<Warning>(Timeout);
        Assert.That($"{warning.Message}", Does.Contain("FA-7042").And.Contain("protocol 99"));
    }

    [Test]
    public async Task A_hospital_whose_session_is_refused_warns_and_pauses_before_the_next_one()
    {
        Connect();
        var warnings = CreateTestProbe();
        Sys.EventStream.Subscribe(warnings, typeof(Warning));
        await _hub.Answer<SessionHello>(LedBy("first", term: 1).Answer);

        await _hub.Answer<Posted>(posted => new Broken(posted.Messages[0].Session));

        await warnings.FishForMessageAsync<Warning>(warning => $"{warning.Message}".Contains("does not accept"),
            Timeout);
        await Received(_connection);
        var next = _hub.Next<SessionHello>();
        Assert.That(next.IsCompleted, Is.False);
        Advance(TimeSpan.FromSeconds(3));
        await next;
    }

    [Test]
    public async Task A_hospital_that_loses_its_session_again_and_again_warns_of_a_second_node_and_pauses()
    {
        Connect();
        var warnings = CreateTestProbe();
        Sys.EventStream.Subscribe(warnings, typeof(Warning));

        for (var lost = 0; lost < 5; lost++)
        {
            await _hub.Answer<SessionHello>(LedBy("first", term: 1).Answer);
            await _hub.Answer<Posted, Heard>(posted => new Heard(posted.Messages[^1].Number));
            await _hub.Answer<MailWanted, Broken>(wanted => new Broken(wanted.Session));
        }

        await warnings.FishForMessageAsync<Warning>(warning => $"{warning.Message}".Contains("FA-7041"), Timeout);
        await Received(_connection);
        var next = _hub.Next<SessionHello>();
        Assert.That(next.IsCompleted, Is.False);
        Advance(TimeSpan.FromSeconds(3));
        await next;
    }

    [Test]
    public async Task A_hospital_does_not_repeat_a_refused_proxy_login_within_seconds()
    {
        Connect();
        var warnings = CreateTestProbe();
        Sys.EventStream.Subscribe(warnings, typeof(Warning));

        (await _hub.Asked()).Reply.SetException(
            new HubException(new Fault(RuntimeFaults.ProxyLoginNeeded, "Refused.", "", "")));

        await warnings.FishForMessageAsync<Warning>(warning => $"{warning.Message}".Contains("Refused."), Timeout);
        await Received(_connection);
        Advance(TimeSpan.FromSeconds(4));
        await Received(_connection);
        var next = _hub.Next<SessionHello>();
        Assert.That(next.IsCompleted, Is.False);
        Advance(TimeSpan.FromHours(1));
        await next;
    }

    [Test]
    public async Task A_hospital_fetches_a_newer_members_file_before_it_reads_the_hubs_answer()
    {
        var fetch = new TaskCompletionSource();
        Connect(settings => settings with
        {
            FetchMembers = _ =>
            {
                TestActor.Tell("fetching");
                return fetch.Task;
            },
        });

        await _hub.Answer<SessionHello>(hello => LedBy("first", term: 1).Answer(hello) with { MembersVersion = 2 });
        await ExpectMsgAsync("fetching", Timeout);
        await Received(_connection);
        var attach = _hub.Next<Posted>();
        Assert.That(attach.IsCompleted, Is.False);

        fetch.SetResult();
        await attach;
    }

    [Test]
    public async Task A_hospital_whose_members_file_has_expired_takes_no_mail_and_begins_no_session()
    {
        Fault? expired = null;
        Connect(settings => settings with { CheckExpiry = () => expired });
        var hub = LedBy("first", term: 1);
        await _hub.Answer<SessionHello>(hub.Answer);
        await _hub.Answer<Posted, Heard>(posted => new Heard(posted.Messages[^1].Number));
        var (_, reply) = await _hub.Asked();

        expired = new Fault(RuntimeFaults.MembersFileExpired, "Expired.", "", "");
        var logged = LogLine.Of(Sys, "FA-7200");
        reply.SetResult(new Mail([]));
        await logged;
        await Received(_connection);
        Advance(TimeSpan.FromMinutes(1));

        await _hub.Next<SessionHello>();
    }

    [TestCase(-2)]
    [TestCase(2)]
    public async Task A_hospital_attaches_only_when_its_clock_and_the_hubs_agree(int hours)
    {
        Connect();
        var hub = LedBy("first", term: 1);
        await IsRefused(hello => hub.Answer(hello) with { At = Clock.GetUtcNow().AddHours(hours) }, "clock");

        // The hospital did not attach. Otherwise it would post a message instead of asking again.
        await _hub.Answer<SessionHello>(hello => hub.Answer(hello) with { At = Clock.GetUtcNow().AddMinutes(2) });
        await _hub.Next<Posted>();
    }

    [Test]
    public async Task A_hospital_whose_clock_jumps_during_a_session_takes_no_more_mail_and_says_why()
    {
        var own = new ShiftedClock(Clock);
        Connect(settings => settings with { Clock = own });
        var hub = LedBy("first", term: 1);
        await _hub.Answer<SessionHello>(hello => hub.Answer(hello) with { At = Clock.GetUtcNow() });
        await _hub.Answer<Posted, Heard>(posted => new Heard(posted.Messages[^1].Number));

        own.Ahead = TimeSpan.FromDays(40);
        await _hub.Answer<MailWanted, Mail>(_ => new Mail([]));

        await IsRefused(hello => hub.Answer(hello) with { At = Clock.GetUtcNow() }, "FA-7099");
    }

    [Test]
    public async Task A_hospital_asks_for_shorter_waits_after_a_proxy_cuts_them_and_for_longer_ones_after_an_answer()
    {
        Connect();
        await _hub.Answer<SessionHello>(LedBy("first", term: 1).Answer);
        await _hub.Answer<Posted, Heard>(posted => new Heard(posted.Messages[^1].Number));
        var waits = new List<double>();

        foreach (var isCut in (bool[])[true, true, false, false, true])
        {
            var (question, reply) = await _hub.Asked();
            waits.Add(((MailWanted)question).Wait.TotalSeconds);
            if (isCut)
                reply.SetException(new HubException(new Fault(RuntimeFaults.HubUnreachable, "Cut.", "", ""),
                    cause: new HttpRequestException(HttpRequestError.ResponseEnded)));
            else
                reply.SetResult(new Mail([]));
        }

        Assert.That(waits, Is.EqualTo((double[])[15, 7.5, 3.75, 4.75, 5.75]));
    }

    [Test]
    public void A_session_cannot_be_replayed_after_thousands_of_others()
    {
        var (hub, roster) = (LedBy("first", term: 1), _consortium.Hub.Roster);
        var key = _consortium.SecurityOf(Berlin).Key;
        SessionProtocol.Envelope? first = null;
        for (var i = 0; i <= SessionAcceptor.NonceLimit; i++)
        {
            var nonce = Digest.Of(BitConverter.GetBytes(i));
            var session = SessionOf(Berlin, nonce, hub.Answer(new SessionHello(Berlin, nonce)).HubNonce);
            var end = new SessionEndpoint(session, Berlin, isHospital: true, key, roster.Coordinator, PieceBytes);
            var piece = WireSerializer.Seal(end, 0, new Attach(nonce)).Single();
            Assert.That(hub.Begin(piece, roster.KeyOf(Berlin)!, PieceBytes), Is.Not.Null);
            Assert.That(hub.Begin(first ??= piece, roster.KeyOf(Berlin)!, PieceBytes), Is.Null);
        }
    }

    // Time moves on only after the hospital has started its timer. Akka's test scheduler can lose a timer that starts
    // while time moves.
    private async Task IsRefused(Func<SessionHello, Challenge> answer, string reason)
    {
        var warnings = CreateTestProbe();
        Sys.EventStream.Subscribe(warnings, typeof(Warning));
        await _hub.Answer<SessionHello>(answer);
        await warnings.FishForMessageAsync<Warning>(warning => $"{warning.Message}".Contains(reason), Timeout);
        await Received(_connection);
        Advance(TimeSpan.FromSeconds(3));
    }

    private void Connect(Func<HubConnection.ConnectionSettings, HubConnection.ConnectionSettings>? change = null)
    {
        var settings = new HubConnection.ConnectionSettings(
            Berlin, _consortium.SecurityOf(Berlin).Key, () => _consortium.Hub.Roster, _hub,
            SecureRandomSource.Instance, Clock);
        settings = change?.Invoke(settings) ?? settings;
        _connection = Sys.ActorOf(HubConnection.Props(settings, TestActor));
    }

    private SessionAcceptor LedBy(string node, long term) =>
        new(_consortium.Hub.Key, Digest.Of(System.Text.Encoding.UTF8.GetBytes(node)), term);

    /// <summary>Lets the test answer each question.</summary>
    private sealed class PlayedHub : IHubClient
    {
        private readonly Channel<(SessionProtocol.ISessionQuestion Question,
            TaskCompletionSource<IWireMessage> Reply)> _asked =
            Channel.CreateUnbounded<(SessionProtocol.ISessionQuestion, TaskCompletionSource<IWireMessage>)>();

        public Task<IWireMessage> AskAsync(SessionProtocol.ISessionQuestion question, TimeSpan timeout,
            CancellationToken stop)
        {
            var reply = new TaskCompletionSource<IWireMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
            _asked.Writer.TryWrite((question, reply));
            return reply.Task;
        }

        public Task<(SessionProtocol.ISessionQuestion Question, TaskCompletionSource<IWireMessage> Reply)> Asked() =>
            _asked.Reader.ReadAsync().AsTask().WaitAsync(Timeout);

        public async Task<TAnswer> Answer<TQuestion, TAnswer>(Func<TQuestion, TAnswer> answer)
            where TAnswer : IWireMessage
        {
            var (question, reply) = await Asked();
            Assert.That(question, Is.InstanceOf<TQuestion>());
            var said = answer((TQuestion)question);
            reply.SetResult(said);
            return said;
        }

        public Task<Challenge> Answer<TQuestion>(Func<SessionHello, Challenge> answer) =>
            Answer<SessionHello, Challenge>(answer);

        public Task<Broken> Answer<TQuestion>(Func<Posted, Broken> answer) => Answer<Posted, Broken>(answer);

        public async Task<TQuestion> Next<TQuestion>() where TQuestion : SessionProtocol.ISessionQuestion
        {
            TQuestion? asked = default;
            await Answer<TQuestion, NotLeading>(question =>
            {
                asked = question;
                return new NotLeading("");
            });
            return asked!;
        }

        public Task FetchAsync(Download file, CancellationToken stop) =>
            Task.Delay(System.Threading.Timeout.Infinite, stop);

        public Task SendAsync(Digest name, long total, Func<long, ByteString> pieceAt, CancellationToken stop) =>
            Task.CompletedTask;

        public void Dispose() { }
    }
}
