using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Connection;

/// <summary>
/// The hospital's end of the <see cref="SessionProtocol"/>. The hub cannot connect to a hospital, so the hospital posts
/// its messages and long-polls for the hub's. This machine authenticates the hub, retries with backoff, and begins new
/// sessions. It passes the hub's messages to an inbox actor, and sends that actor's answers.
/// </summary>
/// <param name="roster">Returns the current list of members.</param>
/// <param name="checkExpiry">Returns a fault if the members file has expired.</param>
internal sealed class ConnectionMachine(
    HospitalId hospital, SigningKey key, Func<Roster> roster, IRandomSource random, Func<Fault?> checkExpiry)
    : StateMachine
{
    /// <summary>Host → machine. The first input.</summary>
    public sealed record StartConnection;

    /// <summary>Machine → inbox: a message of the hub. Inbox → machine: the agent's answer.</summary>
    /// <param name="Conversation">Stands for the hub's actor that asked.</param>
    /// <param name="Bytes">The size of the hub's message.</param>
    public sealed record InboxMessage(long Conversation, IWireMessage Message, int Bytes = 0);

    /// <summary>Host → machine. A question has ended.</summary>
    /// <param name="Reply">The hub's message, or a <see cref="NoAnswer"/>.</param>
    /// <param name="Uptime">The reading of a monotonic clock.</param>
    public sealed record HubAnswered(SessionProtocol.ISessionQuestion Question, object Reply, TimeSpan Uptime);

    /// <summary>Why a question has no answer.</summary>
    /// <param name="WasCut">Whether the connection ended without an answer, as after a cut by a proxy.</param>
    public sealed record NoAnswer(Fault Fault, bool WasCut);

    /// <summary>Host → machine. The end of a <see cref="FetchMembers"/>.</summary>
    /// <param name="Waiting">The answer that is read after the fetch, with the uptime of now.</param>
    /// <param name="Failure">Null if the fetch has succeeded.</param>
    public sealed record Fetched(HubAnswered Waiting, string? Failure);

    /// <summary>Host → machine. The hospital has a new members file.</summary>
    public sealed record MembersChanged;

    /// <summary>Asks the hub. The machine gets one <see cref="HubAnswered"/>.</summary>
    /// <param name="Timeout">How long the answer may take.</param>
    public sealed record AskHub(SessionProtocol.ISessionQuestion Question, TimeSpan Timeout) : Effect;

    /// <summary>Fetches and accepts the hub's members file. The machine gets <see cref="Fetched"/>.</summary>
    public sealed record FetchMembers(HubAnswered Waiting) : Effect;

    /// <summary>Starts the inbox for the messages of one lead of the hub.</summary>
    public sealed record StartHubInbox(Peer.Child Child) : Effect.StartChild(Child);

    /// <summary>Says the hub's time, also if the clocks differ.</summary>
    public sealed record ReportHubTime(DateTimeOffset At) : Effect;

    /// <summary>Lets a monitor see that the hub has answered at this time.</summary>
    public sealed record MarkHeard(DateTimeOffset At) : Effect;

    private sealed record AskAgain(SessionProtocol.ISessionQuestion Question);

    /// <param name="Uptime">When the hub said this time.</param>
    private sealed record HubTime(DateTimeOffset At, TimeSpan Uptime);

    /// <summary>The node to which this hospital has attached last.</summary>
    private sealed record Leader(SigningPublicKey Key, Digest Nonce, long Term);

    private sealed record LoggedFault(Fault Fault, DateTimeOffset At);

    /// <summary>The size limit of a message from the hub.</summary>
    public const int MaxMessageBytes = 4 << 20;

    private const int OutboxLimit = 4096;

    // An upload must not wait a round trip until the hub has confirmed a report, or the head of a record.
    private const int MaxOpenPosts = 3;

    // Bounds for the long poll. Proxies close connections that are silent for too long. So each closed connection
    // halves the wait, and each answer lengthens it by the minimum.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan MinWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(2);

    // Retry a failed proxy login slowly, because a directory service locks an account after a few failures.
    private static readonly TimeSpan FirstLoginPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxLoginPause = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    // A hub that announces a members file but sends none must not cause a request for each message.
    private static readonly TimeSpan FetchInterval = TimeSpan.FromSeconds(10);

    // During a round, the hub answers many times a second.
    private static readonly TimeSpan ContactReportInterval = TimeSpan.FromSeconds(1);

    private readonly Outbox _outbox = new(keepsLast: false, OutboxLimit);
    private readonly SessionLossCounter _losses = new();
    private readonly List<SessionProtocol.Posted> _posts = [];                  // not answered yet
    private long _inboxNumber;
    private SessionProtocol.SessionHello? _hello;
    private SessionProtocol.MailRequested? _openPoll;
    private Leader? _leader;
    private HubTime? _hubTime;
    private TimeSpan _pollWait = MaxWait;
    private TimeSpan _retryDelay = MinRetryDelay;
    private LoggedFault? _loggedFault;
    private DateTimeOffset _nextFetch;
    private DateTimeOffset _lastContactReportedAt;

    /// <summary>Why the hospital cannot reach its hub; null if it can, or has not tried yet.</summary>
    public Fault? Problem => _loggedFault?.Fault;

    private Peer.Child Inbox => new($"inbox-{_inboxNumber}");

    protected override void React(object input, Peer sender)
    {
        switch (input)
        {
            case StartConnection:
                Effects.Add(new StartHubInbox(Inbox));
                Connect();
                break;
            case HubAnswered answered:
                FetchMembersFirst(answered);
                break;
            case Fetched fetched:
                OnFetched(fetched);
                break;
            case AskAgain again:
                Ask(again.Question);
                break;
            // A replaced inbox answers a former leader. The new leader gives the same numbers to other conversations.
            case InboxMessage answer when sender == Inbox:
                _outbox.Add(answer.Conversation, answer.Message);
                Post();
                break;
            case MembersChanged:
                ReconnectIfHubKeyChanged();
                break;
        }
    }

    private void Connect() => Ask(NewSession());

    private SessionProtocol.SessionHello NewSession()
    {
        var nonce = SessionProtocol.GenerateNonce(random);
        _posts.Clear();
        _openPoll = null;
        _outbox.Restart(null);
        return _hello = new SessionProtocol.SessionHello(hospital, nonce) { Version = SoftwareVersion.Text };
    }

    // The office may have replaced the hub's key because it was stolen. Drop all messages that the old key signed.
    private bool ReconnectIfHubKeyChanged()
    {
        if (_leader is null || _leader.Key.Equals(roster().Coordinator))
            return false;
        Effects.Warn("The members file lists a new key for the hub, so {Hospital} is ending its session", hospital);
        _leader = null;
        ResetInbox();
        Connect();
        return true;
    }

    private void Ask(SessionProtocol.ISessionQuestion question)
    {
        if (!IsOpen(question))
            return;
        var timeout = question is SessionProtocol.MailRequested ? MaxWait + Timeout : Timeout;
        Effects.Add(new AskHub(question, timeout));
    }

    // Answers to questions of an earlier session no longer count.
    private bool IsOpen(SessionProtocol.ISessionQuestion question) => ReferenceEquals(question, _hello)
        || ReferenceEquals(question, _openPoll) || _posts.Exists(post => ReferenceEquals(post, question));

    // The hub's next offer may name a hospital that has just joined. So the new file must arrive before the offer.
    private void FetchMembersFirst(HubAnswered answered)
    {
        if (IsOpen(answered.Question) && HintsAtNewerMembers(answered.Reply) && Now >= _nextFetch)
            Effects.Add(new FetchMembers(answered));
        else
            OnAnswered(answered);
    }

    private bool HintsAtNewerMembers(object reply) => reply switch
    {
        SessionProtocol.WithMembers answer => answer.MembersVersion > roster().Version,
        // The hub may have a new key.
        NoAnswer failure => failure.Fault.Number == HospitalFaults.HubNotGenuine,
        _ => false,
    };

    private void OnFetched(Fetched fetched)
    {
        if (HintsAtNewerMembers(fetched.Waiting.Reply))
            _nextFetch = Now + FetchInterval;
        if (fetched is { Failure: { } failure, Waiting.Reply: SessionProtocol.WithMembers })
            Effects.Warn("Could not use the hub's members file: {Reason}", failure);
        OnAnswered(fetched.Waiting);
    }

    private void OnAnswered(HubAnswered answered)
    {
        if (ReconnectIfHubKeyChanged() || !IsOpen(answered.Question))
            return;
        switch (answered.Question, answered.Reply)
        {
            case (SessionProtocol.MailRequested, NoAnswer { WasCut: true }) when _pollWait > MinWait:
                _pollWait = _pollWait / 2 > MinWait ? _pollWait / 2 : MinWait;
                PollForMessages();
                break;
            // Several retries could crowd each other out of a slow line. The answer to another post sends the rest.
            case (SessionProtocol.Posted post, NoAnswer failure) when _posts.Count > 1:
                Close(post);
                Log(failure.Fault);
                break;
            case (_, NoAnswer failure):
                Retry(answered.Question, failure.Fault);
                break;
            case (SessionProtocol.SessionHello, _) when ProtocolVersion.CheckAnswer(answered.Reply) is { } mismatch:
                Retry(answered.Question, mismatch);
                break;
            case (SessionProtocol.SessionHello, SessionProtocol.Challenge challenge):
                // Anybody gets a challenge. Only the next answer shows that the hub accepts this hospital.
                if (ValidateChallenge(challenge, answered.Uptime) is { } refusal)
                    Retry(answered.Question, refusal);
                else
                    Attach(challenge);
                break;
            case (SessionProtocol.Posted post, SessionProtocol.Acknowledged acknowledgement):
                OnAcknowledged(post, acknowledgement);
                break;
            case (SessionProtocol.MailRequested, SessionProtocol.Mail mail):
                OnMail(mail, answered.Uptime);
                break;
            case (_, SessionProtocol.Broken) when _openPoll is null:
                Retry(NewSession(), new Fault(
                    InfrastructureFaults.HubUnreachable, "The hub does not accept this hospital's new session.", "",
                    "If this persists, the hub probably has a different key for this hospital. Ask the federation's "
                        + "office."));
                break;
            case (_, SessionProtocol.Broken):
                Reconnect();
                break;
            default:
                Effects.Warn("The hub's response did not match the request: {Answer}", answered.Reply.GetType().Name);
                ScheduleRetry(answered.Question);
                break;
        }
    }

    private void OnAcknowledged(SessionProtocol.Posted post, SessionProtocol.Acknowledged acknowledgement)
    {
        Close(post);
        _outbox.Acknowledge(acknowledgement.Number);
        Post();
        if (_openPoll is null)
        {
            Effects.Info("{Hospital} connected to the hub", hospital);
            PollForMessages();
        }
        RecordSuccess();
    }

    private void Close(SessionProtocol.Posted post) => _posts.RemoveAll(open => ReferenceEquals(open, post));

    private void OnMail(SessionProtocol.Mail mail, TimeSpan uptime)
    {
        // Somebody has set this clock. The hub's next challenge shows whether it is right now.
        if (CompareClocks(uptime) is not null)
        {
            Connect();
            return;
        }
        if (checkExpiry() is { } expired)
        {
            ResetInbox();
            Retry(NewSession(), expired);
            return;
        }
        _pollWait = _pollWait + MinWait < MaxWait ? _pollWait + MinWait : MaxWait;
        if (mail.Messages.All(TryProcessEnvelope))
            PollForMessages();
        else
            Connect();
        RecordSuccess();
    }

    private void RecordSuccess()
    {
        if (Now - _lastContactReportedAt >= ContactReportInterval)
        {
            _lastContactReportedAt = Now;
            Effects.Add(new MarkHeard(Now));
        }
        if (_loggedFault is not null)
            Effects.Info("{Hospital} reconnected to the hub", hospital);
        _retryDelay = MinRetryDelay;
        _loggedFault = null;
    }

    private void Retry(SessionProtocol.ISessionQuestion question, Fault problem)
    {
        Log(problem);
        ScheduleRetry(question);
    }

    private void Reconnect()
    {
        if (_losses.Add(hospital, Now) is { } duplicateNodeFault)
            Effects.Warn("{Fault}", duplicateNodeFault);
        if (_losses.AreFrequent)
        {
            _retryDelay = MaxRetryDelay;
            ScheduleRetry(NewSession());
        }
        else
            Connect();
    }

    // Many hospitals lose their hub at the same moment. They must not all return at the same moment.
    private void ScheduleRetry(SessionProtocol.ISessionQuestion question)
    {
        Span<byte> jitter = stackalloc byte[1];
        random.Fill(jitter);
        var (min, max) = _loggedFault?.Fault.Number == InfrastructureFaults.ProxyLoginNeeded
            ? (FirstLoginPause, MaxLoginPause)
            : (MinRetryDelay, MaxRetryDelay);
        var pause = TimeSpan.FromTicks(Math.Clamp(_retryDelay.Ticks, min.Ticks, max.Ticks));
        Effects.StartTimer(new AskAgain(question), pause * (0.5 + jitter[0] / 256.0));
        _retryDelay = 2 * pause;
    }

    // Logs a fault only if it differs from the last logged fault. FA-7101 has many causes, so it is logged again if its
    // advice has changed and the log interval has passed.
    private void Log(Fault fault)
    {
        if (_loggedFault is var (last, at) && last.Number == fault.Number
            && (fault.Number != InfrastructureFaults.HubUnreachable || last.Fix == fault.Fix || Now - at < LogInterval))
            return;
        Effects.Warn("{Hospital} cannot reach the hub and will keep trying. {Fault}", hospital, fault);
        _loggedFault = new LoggedFault(fault, Now);
    }

    private Fault? ValidateChallenge(SessionProtocol.Challenge challenge, TimeSpan uptime)
    {
        if (challenge.Hospital != hospital || challenge.Nonce != _hello!.Nonce
            || !roster().Coordinator.Verify(challenge.ComputeHash(), challenge.Signature))
            return new Fault(HospitalFaults.HubNotGenuine, "The response was not signed by the hub.", "",
                "Check that the hub and this hospital have joined the same federation.");
        _hubTime = challenge.At is { } at ? new HubTime(at, uptime) : null;
        // A clock that is far ahead also makes the members file look expired.
        if ((CompareClocks(uptime) ?? checkExpiry()) is { } fault)
            return fault;
        if (challenge.Term < _leader?.Term)
            return new Fault(JobFaults.HubNotReady,
                $"The responding node is a former leader of the hub: term {challenge.Term}, "
                    + $"now {_leader.Term}.",
                "", "No action is needed. That node will notice that it is no longer the leader.");
        return null;
    }

    private Fault? CompareClocks(TimeSpan uptime)
    {
        if (_hubTime is null)
            return null;
        var hub = _hubTime.At + (uptime - _hubTime.Uptime);
        Effects.Add(new ReportHubTime(hub));
        // Two sites may differ by this much on whether a certificate is valid.
        return (hub - Now).Duration() > Certificates.ClockSkewTolerance
            ? new Fault(
                HospitalFaults.ClockOff,
                    Invariant($"This machine's clock says {Now:u}, and the hub's clock says {hub:u}."), "",
                "Correct whichever clock is wrong, and the hospital will take part again.")
            : null;
    }

    private void Attach(SessionProtocol.Challenge challenge)
    {
        // Another start of the hub: the actors that asked are gone. The new ones ask again.
        if (_leader?.Nonce != challenge.HubNonce)
            ResetInbox();
        _leader = new Leader(roster().Coordinator, challenge.HubNonce, challenge.Term);
        var session = SessionProtocol.ComputeSessionId(hospital, challenge.Nonce, challenge.HubNonce);
        var end = new SessionEndpoint(session, hospital, isHospital: true, key, _leader.Key, MaxMessageBytes);
        _hello = null;
        _outbox.Restart(end, new SessionProtocol.Attach(challenge.Nonce));
        Post();
    }

    private void ResetInbox()
    {
        _outbox.Clear();
        Effects.Stop(Inbox);
        _inboxNumber++;
        Effects.Add(new StartHubInbox(Inbox));
    }

    // Each post repeats all unacknowledged envelopes, so posts may arrive in any order.
    private void Post()
    {
        var isConnected = _openPoll is not null && _loggedFault is null;
        if (_posts.Count >= (isConnected ? MaxOpenPosts : 1))
            return;
        if (_outbox.GetBatch() is not [.., var newest] envelopes)
            return;
        if (_posts.Exists(open => open.Messages[^1].Number >= newest.Number))
            return;
        _posts.Add(new SessionProtocol.Posted(hospital, envelopes));
        Ask(_posts[^1]);
    }

    private void PollForMessages()
    {
        var poll = new SessionProtocol.MailRequested(
            hospital, _outbox.Endpoint!.Session, _outbox.Endpoint.LastReceived, _pollWait)
        {
            Version = SoftwareVersion.Text,
        };
        Ask(_openPoll = poll with { Signature = key.Sign(poll.ComputeHash()) });
    }

    /// <summary>False if only a new session can help.</summary>
    private bool TryProcessEnvelope(SessionProtocol.Envelope envelope)
    {
        switch (_outbox.Endpoint!.Open(envelope))
        {
            case SessionStep.Complete whole:
                if (WireSerializer.TryRead(whole.Manifest, whole.Bytes, out var message, out var reason))
                    Effects.Send(Inbox, new InboxMessage(whole.Conversation, message, whole.Bytes.Length));
                else
                    Effects.Warn("Could not read a message from the hub: {Reason}", UntrustedText.Sanitize(reason));
                return true;
            case SessionStep.SessionRefused refused:
                Effects.Warn("Rejected a message claiming to be from the hub: {Reason}", refused.Reason);
                return false;
            case SessionStep.SessionBroken broken:
                Effects.Warn("{Hospital} is starting a new session with the hub: {Reason}", hospital, broken.Reason);
                return false;
            case SessionStep.NoMessage:
                return true;
            case var other:
                throw new InvalidOperationException($"Unknown step of a session: {other.GetType().Name}.");
        }
    }
}
