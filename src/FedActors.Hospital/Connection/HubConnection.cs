using Akka.Actor;
using Akka.Event;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Numerics;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Storage;
using FedActors.Runtime.Transport;

namespace FedActors.Hospital.Connection;

/// <summary>
/// A hospital's connection to its hub. It always asks, because the hub cannot connect to a hospital. It keeps a
/// session with the hub, receives the hub's messages, and sends the agent's answers. Parent: the site. Child: the
/// <see cref="HubInbox"/>.
/// </summary>
public sealed class HubConnection : ReceiveActor, IWithTimers
{
    /// <summary>The settings of a connection.</summary>
    /// <param name="Roster">The current list of members.</param>
    /// <param name="Hub">How the hub is reached.</param>
    public sealed record Settings(
        HospitalId Hospital, SiteKey Key, Func<Roster> Roster, IHubClient Hub, IRandomSource Random, TimeProvider Clock)
    {
        /// <summary>A file whose time of change says when the hub last answered; null if nobody asks for it.</summary>
        public string? Mark { get; init; }

        /// <summary>Fetches and accepts the hub's members file. It throws <see cref="FaultException"/> if it cannot.
        /// </summary>
        public Func<CancellationToken, Task> FetchMembers { get; init; } = _ => Task.CompletedTask;

        /// <summary>Returns a fault if the members file has expired. The hospital then takes no message.</summary>
        public Func<Fault?> CheckExpiry { get; init; } = () => null;

        /// <summary>Receives the hub's time whenever the hub answers, also if the clocks differ.</summary>
        public Action<DateTimeOffset> HearTime { get; init; } = _ => { };
    }

    /// <summary>The name of that file in a hospital's data folder.</summary>
    public const string HeardMark = "hub-heard";

    /// <summary>The size limit of a message from the hub.</summary>
    public const int MessageBytes = 4 << 20;

    private const int OutboxLimit = 4096;

    // How long the hub may wait for a message before it answers. Proxies cut connections that are silent for longer.
    // So each cut halves the time, and each answer adds the shortest time.
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan ShortestWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    // A directory locks an account after a few wrong logins.
    private static readonly TimeSpan FirstLoginPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LongestLoginPause = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan LogEvery = TimeSpan.FromSeconds(10);

    // A hub that announces a members file but sends none must not cause a request for each message.
    private static readonly TimeSpan FetchEvery = TimeSpan.FromSeconds(10);

    // During a round, the hub answers many times a second.
    private static readonly TimeSpan MarkEvery = TimeSpan.FromSeconds(1);

    /// <param name="Reply">The hub's message, or the exception that ended the request.</param>
    private sealed record Answered(SessionProtocol.IQuestion Question, object Reply)
        : INoSerializationVerificationNeeded;

    /// <param name="Waiting">The answer that is read after the fetch.</param>
    /// <param name="Failure">Null if the fetch has succeeded.</param>
    private sealed record Fetched(Answered Waiting, Exception? Failure) : INoSerializationVerificationNeeded;

    private sealed record AskAgain(SessionProtocol.IQuestion Question) : INoSerializationVerificationNeeded;

    /// <param name="Timestamp">Of the monotonic clock, when the hub said this time.</param>
    private sealed record HubTime(DateTimeOffset At, long Timestamp);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Settings _settings;
    private readonly Props _inboxProps;
    private readonly CancellationTokenSource _stopped = new();
    private readonly Outbox _outbox = new(keepsLast: false, OutboxLimit);
    private readonly SessionLosses _losses = new();
    private IActorRef _inbox;
    private SessionProtocol.Hello? _hello;
    private SessionProtocol.Posted? _posted;
    private SessionProtocol.MailWanted? _wanted;
    private Digest? _hubNonce;
    private HubTime? _hubTime;
    private long _epoch;
    private SitePublicKey? _hubKey;
    private TimeSpan _wait = LongestWait;
    private TimeSpan _pause = Pause;
    private (Fault Fault, DateTimeOffset At)? _logged;
    private DateTimeOffset _nextFetch;
    private DateTimeOffset _marked;

    public HubConnection(Settings settings, IActorRef agent)
    {
        _settings = settings;
        _inboxProps = Akka.Actor.Props.Create<HubInbox>(settings, agent, new Backlog(settings.Clock));
        _inbox = Context.ActorOf(_inboxProps);
        Receive<Answered>(FetchMembersFirst);
        Receive<Fetched>(OnFetched);
        Receive<AskAgain>(again => Ask(again.Question));
        Receive<HubInbox.Letter>(answer =>
        {
            _outbox.Add(answer.Conversation, answer.Message);
            Post();
        });
        Receive<MembersWatch.Changed>(_ => { LeaveFormerHub(); });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(Settings settings, IActorRef agent) =>
        Akka.Actor.Props.Create<HubConnection>(settings, agent);

    protected override void PreStart() => Connect();

    protected override void PostStop() => _stopped.Cancel();

    private void Connect() => Ask(NewSession());

    private SessionProtocol.Hello NewSession()
    {
        var nonce = SessionProtocol.NewNonce(_settings.Random);
        _posted = null;
        _wanted = null;
        _outbox.Restart(null);
        return _hello = new SessionProtocol.Hello(_settings.Hospital, nonce) { Version = SoftwareVersion.Text };
    }

    // The office may have replaced the hub's key because it was stolen. Drop all messages that the old key signed.
    private bool LeaveFormerHub()
    {
        if (_hubKey is null || _hubKey.Equals(_settings.Roster().Coordinator))
            return false;
        _log.Warning("The members file has a new key of the hub. {Hospital} ends its session", _settings.Hospital);
        _hubKey = null;
        _epoch = 0;
        Forget();
        Connect();
        return true;
    }

    private void Ask(SessionProtocol.IQuestion question)
    {
        if (!IsOpen(question))
            return;
        var patience = question is SessionProtocol.MailWanted ? LongestWait + Patience : Patience;
        _settings.Hub.AskAsync(question, patience, _stopped.Token).PipeTo(Self,
            success: reply => new Answered(question, reply), failure: e => new Answered(question, e));
    }

    // Answers to questions of an earlier session no longer count.
    private bool IsOpen(SessionProtocol.IQuestion question) => ReferenceEquals(question, _hello)
        || ReferenceEquals(question, _posted) || ReferenceEquals(question, _wanted);

    // The hub's next offer may name a hospital that has just joined. So the new file must arrive before the offer.
    private void FetchMembersFirst(Answered answered)
    {
        var now = _settings.Clock.GetUtcNow();
        if (!IsOpen(answered.Question) || !HintsAtNewerMembers(answered.Reply) || now < _nextFetch)
        {
            OnAnswered(answered);
            return;
        }
        _settings.FetchMembers(_stopped.Token).PipeTo(Self,
            success: () => new Fetched(answered, null), failure: e => new Fetched(answered, e));
    }

    private bool HintsAtNewerMembers(object reply) => reply switch
    {
        SessionProtocol.WithMembers answer => answer.MembersVersion > _settings.Roster().Version,
        // The hub may have a new key.
        HubException failure => failure.Fault.Number == HospitalFaults.HubNotGenuine,
        _ => false,
    };

    private void OnFetched(Fetched fetched)
    {
        if (HintsAtNewerMembers(fetched.Waiting.Reply))
            _nextFetch = _settings.Clock.GetUtcNow() + FetchEvery;
        if (fetched is { Failure: { } failure, Waiting.Reply: SessionProtocol.WithMembers })
            _log.Warning("The hub's members file cannot be used: {Reason}", failure.GetBaseException().Message);
        OnAnswered(fetched.Waiting);
    }

    private void OnAnswered(Answered answered)
    {
        if (LeaveFormerHub() || !IsOpen(answered.Question))
            return;
        switch (answered.Question, answered.Reply)
        {
            case (SessionProtocol.MailWanted, HubException { WasCut: true }) when _wait > ShortestWait:
                _wait = _wait / 2 > ShortestWait ? _wait / 2 : ShortestWait;
                AskForMail();
                return;
            case (_, Exception failure):
                Log((failure as HubException)?.Fault ?? new Fault(RuntimeFaults.HubUnreachable,
                    $"The hub does not answer: {failure.Message.TrimEnd('.')}.", "", "Wait."));
                AskLater(answered.Question);
                return;
            case (SessionProtocol.Hello, _) when ProtocolVersion.CheckAnswer(answered.Reply) is { } mismatch:
                Log(mismatch);
                AskLater(answered.Question);
                return;
            case (SessionProtocol.Hello, SessionProtocol.Challenge challenge):
                if (RefusalOf(challenge) is { } refusal)
                {
                    Log(refusal);
                    AskLater(answered.Question);
                    return;
                }
                // Anybody gets a challenge. Only the next answer shows that the hub accepts this hospital.
                Attach(challenge);
                return;
            case (SessionProtocol.Posted, SessionProtocol.Heard heard):
                _posted = null;
                _outbox.Heard(heard.Number);
                Post();
                if (_wanted is not null)
                    break;
                _log.Info("{Hospital} is attached to its hub", _settings.Hospital);
                AskForMail();
                break;
            // Somebody has set this clock. The hub's next challenge shows whether it is right now.
            case (SessionProtocol.MailWanted, SessionProtocol.Mail) when CompareClocks() is not null:
                Connect();
                return;
            case (SessionProtocol.MailWanted, SessionProtocol.Mail) when _settings.CheckExpiry() is { } expired:
                Log(expired);
                Forget();
                AskLater(NewSession());
                return;
            case (SessionProtocol.MailWanted, SessionProtocol.Mail mail):
                _wait = _wait + ShortestWait < LongestWait ? _wait + ShortestWait : LongestWait;
                if (mail.Messages.All(Take))
                    AskForMail();
                else
                    Connect();
                break;
            case (_, SessionProtocol.Broken) when _wanted is null:
                Log(new Fault(RuntimeFaults.HubUnreachable, "The hub does not accept this hospital's new session.", "",
                    "If this continues, the hub probably has a different key for this hospital. Ask the federation's "
                        + "office."));
                AskLater(NewSession());
                return;
            case (_, SessionProtocol.Broken):
                Reconnect();
                return;
            default:
                _log.Warning("The hub's answer does not fit the question: {Answer}", answered.Reply.GetType().Name);
                AskLater(answered.Question);
                return;
        }
        MarkHeard();
        if (_logged is not null)
            _log.Info("{Hospital} is connected to its hub again", _settings.Hospital);
        _pause = Pause;
        _logged = null;
    }

    private void Reconnect()
    {
        if (_losses.Add(_settings.Hospital, _settings.Clock.GetUtcNow()) is { } twins)
            _log.Warning("{Fault}", twins);
        if (_losses.AreFrequent)
        {
            _pause = LongestPause;
            AskLater(NewSession());
        }
        else
            Connect();
    }

    // Many hospitals lose their hub at the same moment. They must not all return at the same moment.
    private void AskLater(SessionProtocol.IQuestion question)
    {
        Span<byte> random = stackalloc byte[1];
        _settings.Random.Fill(random);
        var (least, most) = _logged?.Fault.Number == RuntimeFaults.ProxyLoginNeeded
            ? (FirstLoginPause, LongestLoginPause)
            : (Pause, LongestPause);
        var pause = TimeSpan.FromTicks(Math.Clamp(_pause.Ticks, least.Ticks, most.Ticks));
        Timers.StartSingleTimer(question.GetType(), new AskAgain(question), pause * (0.5 + random[0] / 256.0));
        _pause = 2 * pause;
    }

    // The hospital keeps trying. The log has one line until the trouble changes. FA-7101 has many causes.
    private void Log(Fault fault)
    {
        var now = _settings.Clock.GetUtcNow();
        if (_logged is var (last, at) && last.Number == fault.Number
            && (fault.Number != RuntimeFaults.HubUnreachable || last.Fix == fault.Fix || now - at < LogEvery))
            return;
        _log.Warning("{Hospital} cannot reach its hub, and keeps trying. {Fault}", _settings.Hospital, fault);
        _logged = (fault, now);
    }

    private Fault? RefusalOf(SessionProtocol.Challenge challenge)
    {
        if (challenge.Hospital != _settings.Hospital || challenge.Nonce != _hello!.Nonce
            || !_settings.Roster().Coordinator.Verifies(challenge.Statement(), challenge.Signature))
            return new Fault(HospitalFaults.HubNotGenuine, "The answer does not have the hub's signature.", "",
                "Check that hub and hospital have joined the same federation.");
        _hubTime = challenge.At is { } at ? new HubTime(at, _settings.Clock.GetTimestamp()) : null;
        // A clock that is far ahead also makes the members file look expired.
        if ((CompareClocks() ?? _settings.CheckExpiry()) is { } fault)
            return fault;
        if (challenge.Epoch < _epoch)
            return new Fault(JobFaults.HubNotReady,
                $"The node that answers led the hub before another node did: epoch {challenge.Epoch}, now {_epoch}.",
                "", "Wait. This node will notice that another one leads.");
        return null;
    }

    private Fault? CompareClocks()
    {
        if (_hubTime is null)
            return null;
        var now = _settings.Clock.GetUtcNow();
        var hub = _hubTime.At + _settings.Clock.GetElapsedTime(_hubTime.Timestamp);
        _settings.HearTime(hub);
        // Two sites may differ by this much on whether a certificate is valid.
        return (hub - now).Duration() > Certificates.Slack
            ? new Fault(
                HospitalFaults.ClockOff, $"This machine's clock says {now:u}, and the hub's clock says {hub:u}.", "",
                "Set the wrong clock. The hospital then takes part again.")
            : null;
    }

    private void Attach(SessionProtocol.Challenge challenge)
    {
        _hubKey = _settings.Roster().Coordinator;
        _epoch = challenge.Epoch;
        // Another start of the hub: the actors that asked are gone. The new ones ask again.
        if (_hubNonce != challenge.HubNonce)
            Forget();
        _hubNonce = challenge.HubNonce;
        var session = SessionProtocol.SessionOf(_settings.Hospital, challenge.Nonce, challenge.HubNonce);
        var end = new SessionEndpoint(
            session, _settings.Hospital, isHospital: true, _settings.Key, _hubKey, MessageBytes);
        _hello = null;
        _outbox.Restart(end, new SessionProtocol.Attach(challenge.Nonce));
        Post();
    }

    private void Forget()
    {
        _outbox.Clear();
        Context.Stop(_inbox);
        _inbox = Context.ActorOf(_inboxProps);
    }

    private void Post()
    {
        if (_posted is not null || _outbox.Batch() is not { IsEmpty: false } messages)
            return;
        Ask(_posted = new(_settings.Hospital, messages));
    }

    private void AskForMail()
    {
        var wanted = new SessionProtocol.MailWanted(_settings.Hospital, _outbox.End!.Session, _outbox.End.Heard, _wait)
        {
            Version = SoftwareVersion.Text,
        };
        Ask(_wanted = wanted with { Signature = _settings.Key.Sign(wanted.Statement()) });
    }

    // Nothing can connect to a hospital to ask for its health, so a monitor can look at this file.
    private void MarkHeard()
    {
        var now = _settings.Clock.GetUtcNow();
        if (_settings.Mark is not { } file || now - _marked < MarkEvery)
            return;
        _marked = now;
        try
        {
            PrivateFile.Make(file);
            File.SetLastWriteTimeUtc(file, now.UtcDateTime);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The file's old time then says that something is wrong.
        }
    }

    /// <summary>False if only a new session can help.</summary>
    private bool Take(SessionProtocol.Envelope piece)
    {
        switch (_outbox.End!.Open(piece))
        {
            case SessionStep.Whole whole:
                if (WireSerializer.TryRead(whole.Manifest, whole.Bytes, out var message, out var reason))
                    _inbox.Tell(new HubInbox.Letter(whole.Conversation, message, whole.Bytes.Length));
                else
                    _log.Warning("A message of the hub cannot be read: {Reason}", PeerText.Safe(reason));
                return true;
            case SessionStep.Refused refused:
                _log.Warning("A message in the name of the hub is refused: {Reason}", refused.Reason);
                return false;
            case SessionStep.Broken broken:
                _log.Warning(
                    "{Hospital} starts a new session with its hub: {Reason}", _settings.Hospital, broken.Reason);
                return false;
            case SessionStep.Known:
                return true;
            case var other:
                throw new InvalidOperationException($"Unknown step of a session: {other.GetType().Name}.");
        }
    }
}
