using System.Collections.Immutable;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Text;

namespace FedActors.Hub.Gateway;

/// <summary>
/// The hub's end of the <see cref="SessionProtocol"/>. It queues the messages for each hospital in a mailbox, which the
/// hospital long-polls. A hospital can send only <see cref="IFromHospital"/> messages that it has signed. Each hub
/// actor that sends messages gets a <i>conversation</i> number, counted from 1. A hospital's answer carries that
/// number, by which the gateway routes it back to the actor.
/// </summary>
internal sealed class GatewayMachine(HubIdentity identity) : StateMachine
{
    /// <summary>
    /// A hub's actor → gateway. Sends the message to a hospital. The hospital's answers go to the sender.
    /// </summary>
    public sealed record SendToHospital(HospitalId Hospital, IWireMessage Message);

    /// <summary>Hub → gateway. This node leads the hub from now on. Before, and after <see cref="CloseGateway"/>, the
    /// gateway answers every question with <see cref="SessionProtocol.NotLeading"/>.</summary>
    /// <param name="Hospitals">The gateway notes here when it hears a hospital.</param>
    /// <param name="Nonce">Random, new for each lead.</param>
    /// <param name="Term">The number of the lead.</param>
    public sealed record Open(HospitalPresence Hospitals, Digest Nonce, long Term);

    /// <summary>Hub → gateway. This node no longer leads the hub. The answer is <see cref="GatewayClosed"/>.</summary>
    public sealed record CloseGateway;

    /// <summary>Gateway → hub.</summary>
    public sealed record GatewayClosed;

    /// <summary>Hospitals' port → gateway. A connection of this hospital has ended.</summary>
    /// <param name="Question">The question that can no longer be answered; null if there is none.</param>
    public sealed record Disconnected(HospitalId Hospital, SessionProtocol.ISessionQuestion? Question);

    /// <summary>Hospitals' port → gateway. The answer is a <see cref="NodeStatus"/> with this node's term.</summary>
    public sealed record StatusRequested;

    /// <summary>Host → machine. The hub has a new members file.</summary>
    /// <param name="Left">The hospitals that are no members any more, or have another key.</param>
    public sealed record MembersLeft(ImmutableHashSet<HospitalId> Left);

    /// <summary>Host → machine. The answer to <see cref="AwaitFile"/>.</summary>
    /// <param name="IsAllowed">False if the job allows no such file.</param>
    public sealed record FileAwaited(AwaitFile File, bool IsAllowed);

    /// <summary>Host → machine. An effect has thrown an exception.</summary>
    public sealed record EffectFailed(Effect Effect, Exception Cause);

    /// <summary>The machine gets <see cref="Signal.ChildStopped"/> from this actor when it ends.</summary>
    public sealed record Watch(Peer Requester) : Effect;

    /// <summary>Lets hospitals read and send files.</summary>
    public sealed record OpenFiles(HospitalPresence Hospitals) : Effect;

    /// <summary>Ends all transfers, and allows no new one.</summary>
    public sealed record CloseFiles : Effect;

    /// <summary>Ends the transfers of a job.</summary>
    public sealed record CloseJobFiles(string Job) : Effect;

    /// <summary>Ends the transfers of a hospital.</summary>
    public sealed record CloseHospitalFiles(HospitalId Hospital) : Effect;

    /// <summary>Lets a hospital read the large payload of this message.</summary>
    public sealed record OfferFile(HospitalId Hospital, ICarriesPayload Message) : Effect;

    /// <summary>Gives the message to its asker when its file has arrived. The host answers at once with
    /// <see cref="FileAwaited"/>.</summary>
    public sealed record AwaitFile(HospitalId Hospital, long Conversation, ICarriesPayload Message, Peer ReplyTo)
        : Effect
    {
        /// <summary>Whether the asker has offered the message's attempt as a direct one.</summary>
        public bool IsDirect { get; init; }
    }

    /// <summary>Removes all hospitals' nodes from the hub's cluster, except those of these senders.</summary>
    public sealed record KeepOnlyNodes(ImmutableArray<Peer> Readers) : Effect;

    private sealed record Tick;

    /// <summary>The size limit of a message from a hospital. Its keys for the largest study fit.</summary>
    public const int MaxMessageBytes = 2 << 20;

    /// <summary>The gateway takes at most this many envelopes from one post. The hospital sends the rest again. So a
    /// question costs few checks of signatures, and the other hospitals get their turn.</summary>
    public const int MaxEnvelopesPerPost = 8;

    /// <summary>The log gets at most this many lines a minute about the sessions of one hospital.</summary>
    public const int LinesPerMinute = 30;

    // The hub forgets the oldest messages to a hospital that stays away. Each running job has a few.
    private const int OutboxLimit = 32 * SchedulerMachine.MaxRunning;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<HospitalId, Mailbox> _mailboxes = [];
    private readonly Dictionary<Peer, long> _conversations = [];
    private readonly Dictionary<long, Requester> _requesters = [];
    private readonly Dictionary<Type, IWireMessage> _lastSentByType = [];
    private readonly LogLimit _nonMemberLogLimit = new(), _errorLogLimit = new();
    private long _lastConversation;
    private HospitalPresence? _hospitals;
    private SessionAcceptor? _acceptor;

    private bool IsOpen => _hospitals is not null;

    private HospitalPresence Hospitals => _hospitals!;

    // A restart would forget that this node leads, and so shut out all hospitals. No message may cause one. The effects
    // so far must be kept, because the sessions have already counted their messages.
    protected override void React(object input, Peer sender)
    {
        try
        {
            Route(input, sender);
        }
        catch (Exception e)
        {
            LogFailure(input, e);
        }
    }

    private void Route(object input, Peer sender)
    {
        switch (input)
        {
            case Open open:
                OnOpen(open);
                break;
            case CloseGateway:
                OnClose(sender);
                break;
            case MembersLeft changed:
                OnMembersChanged(changed);
                break;
            case Disconnected ended:
                OnDisconnected(ended);
                break;
            case StatusRequested:
                Effects.Send(sender, new NodeStatus(_acceptor?.Term, Cluster: null));
                break;
            case Tick:
                DetectAbsentHospitals();
                break;
            case SendToHospital send when IsOpen:
                Tell(send.Hospital, GetOrAddConversation(sender), send.Message);
                break;
            case AllowFiles allowed:
                Effects.Add(allowed);
                break;
            case FileAwaited awaited:
                OnFileAwaited(awaited);
                break;
            case EffectFailed failed:
                LogFailure(failed.Effect, failed.Cause);
                break;
            case Signal.ChildStopped:
                EndConversation(sender);
                break;
            case SessionProtocol.ISessionQuestion when !IsOpen:
                Effects.Send(sender, new SessionProtocol.NotLeading());
                break;
            case SessionProtocol.SessionHello hello:
                OnHello(hello, sender);
                break;
            case SessionProtocol.Posted posted:
                OnPosted(posted, sender);
                break;
            case SessionProtocol.MailRequested request:
                OnMailRequested(request, sender);
                break;
        }
    }

    private void OnOpen(Open open)
    {
        Reset();
        _hospitals = open.Hospitals;
        _acceptor = new SessionAcceptor(identity.Key, open.Nonce, open.Term);
        Effects.Add(new OpenFiles(open.Hospitals));
        Effects.Repeat(new Tick(), Interval);
    }

    private void OnClose(Peer sender)
    {
        foreach (var mailbox in _mailboxes.Values)
            Reply(mailbox, new SessionProtocol.NotLeading());
        Reset();
        _hospitals = null;
        _acceptor = null;
        Effects.CancelTimer(new Tick());
        Effects.Send(sender, new GatewayClosed());
    }

    private void OnHello(SessionProtocol.SessionHello hello, Peer sender)
    {
        if (!identity.Roster.Contains(hello.Hospital))
        {
            Log(_nonMemberLogLimit, Severity.Warning, "'{Hospital}' connected, but is not a member of the federation",
                hello.Hospital);
            return;
        }
        // A hello has no signature. Its version counts only until the hospital has a session.
        if (GetOrAddMailbox(hello.Hospital).Endpoint is null)
            Hospitals.RecordVersion(hello.Hospital, hello.Version);
        if (ProtocolVersion.Check($"{hello.Hospital}", hello.Protocol) is { } mismatch)
        {
            var mailbox = GetOrAddMailbox(hello.Hospital);
            if (mismatch != mailbox.VersionLogged)
                Log(mailbox.Lines, Severity.Warning, "{Fault}", mismatch);
            mailbox.VersionLogged = mismatch;
            Effects.Send(sender, new SessionProtocol.VersionRefused(ProtocolVersion.Current));
            return;
        }
        Effects.Send(sender, _acceptor!.Answer(hello) with
        {
            At = Now,
            Version = SoftwareVersion.Text,
            MembersVersion = identity.Roster.Version,
        });
    }

    private void OnPosted(SessionProtocol.Posted posted, Peer sender)
    {
        if (identity.Roster.KeyOf(posted.Hospital) is not { } key)
            return;
        var mailbox = GetOrAddMailbox(posted.Hospital);
        foreach (var envelope in posted.Messages.Take(MaxEnvelopesPerPost))
        {
            if (envelope.Hospital != posted.Hospital)
                return;
            if (mailbox.Endpoint?.Session != envelope.Session)
            {
                if (!TryAttach(mailbox, envelope, key))
                {
                    Effects.Send(sender, new SessionProtocol.Broken(envelope.Session));
                    return;
                }
                continue;
            }
            switch (mailbox.Endpoint.Open(envelope))
            {
                case SessionStep.Complete whole:
                    RecordContact(posted.Hospital, mailbox);
                    Read(posted.Hospital, whole);
                    break;
                case SessionStep.NoMessage:
                    RecordContact(posted.Hospital, mailbox);
                    break;
                case SessionStep.SessionRefused refused:
                    LogRefusal(posted.Hospital, refused.Reason);
                    return;
                case SessionStep.SessionBroken broken:
                    Log(mailbox.Lines, Severity.Info, "{Hospital} must start a new session: {Reason}",
                        posted.Hospital, broken.Reason);
                    mailbox.Outbox.Restart(null);
                    Effects.Send(sender, new SessionProtocol.Broken(envelope.Session));
                    return;
            }
        }
        Effects.Send(sender, new SessionProtocol.Acknowledged(mailbox.Endpoint?.LastReceived ?? 0));
    }

    private bool TryAttach(Mailbox mailbox, SessionProtocol.Envelope envelope, SigningPublicKey key)
    {
        if (_acceptor!.Begin(envelope, key, MaxMessageBytes) is not { } end)
            return false;
        if (mailbox.Endpoint is not null && mailbox.Losses.Add(envelope.Hospital, Now) is { } duplicateNodeFault)
            Effects.Warn("{Fault}", duplicateNodeFault);
        Reply(mailbox, new SessionProtocol.Mail([]));
        mailbox.Outbox.Restart(end);
        mailbox.IsAway = false;
        mailbox.LostAt = null;
        mailbox.VersionLogged = null;
        Hospitals.Receive(envelope.Hospital);
        Log(mailbox.Lines, Severity.Info, "{Hospital} is now connected", envelope.Hospital);
        return true;
    }

    private void Read(HospitalId hospital, SessionStep.Complete whole)
    {
        if (!WireSerializer.TryRead(whole.Manifest, whole.Bytes, out var message, out var reason))
            LogRefusal(hospital, $"It cannot be read: {reason}");
        else if (message is not IFromHospital from || from.Hospital != hospital)
            LogRefusal(hospital, $"{hospital} may not send {message.GetType().Name}.");
        else if (_requesters.TryGetValue(whole.Conversation, out var requester) && requester.Asked.Contains(hospital))
            Deliver(hospital, whole.Conversation, message, requester);
    }

    // A message with a large payload waits for its file.
    private void Deliver(HospitalId hospital, long conversation, IWireMessage message, Requester requester)
    {
        if (message is not ICarriesPayload carrier)
            Effects.Send(requester.Actor, message);
        else if (carrier.GetPayload() is { IsInMemory: true, IsLarge: false } inlinePayload)
            Effects.Send(requester.Actor, carrier.With(Payload.Of(inlinePayload.Bytes)));
        else
            Effects.Add(new AwaitFile(hospital, conversation, carrier, requester.Actor)
            {
                IsDirect = carrier.Id == requester.DirectAttempt,
            });
    }

    private void OnFileAwaited(FileAwaited awaited)
    {
        var (hospital, conversation, message, _) = awaited.File;
        if (awaited.IsAllowed)
            Tell(hospital, conversation, new SessionProtocol.FileRequested(message.GetPayload().FileHash!.Value));
        else
            LogRefusal(hospital, "The job allows no such file.");
    }

    // A peer can cause these lines as often as it likes. They must not fill the disk.
    private void Log(LogLimit limit, Severity severity, string template, params ImmutableArray<object?> values)
    {
        var lines = limit.Count(Now);
        if (lines < LinesPerMinute)
            Effects.Add(new Effect.Log(severity, template, values));
        else if (lines == LinesPerMinute)
            Effects.Add(
                new Effect.Log(severity, $"{template}. Similar lines will be suppressed for up to a minute", values));
    }

    private void LogFailure(object handled, Exception cause) =>
        Log(_errorLogLimit, Severity.Error, "{Number}: the hub could not handle {Message} {Hospital}: {Place}",
            InternalFaults.Unexpected.Code(), handled.GetType().Name,
            $"{(handled as SessionProtocol.ISessionQuestion)?.Hospital}", UnexpectedError.Locate(cause));

    // A flood must not fill the disk. The reason can quote the message.
    private void LogRefusal(HospitalId hospital, string reason)
    {
        var mailbox = GetOrAddMailbox(hospital);
        if (Now - mailbox.RefusalLogged < Interval)
            return;
        mailbox.RefusalLogged = Now;
        Effects.Warn(
            "Rejected a message claiming to be from {Hospital}: {Reason}", hospital, UntrustedText.Sanitize(reason));
    }

    private void OnMailRequested(SessionProtocol.MailRequested request, Peer sender)
    {
        if (identity.Roster.KeyOf(request.Hospital) is not { } key)
            return;
        var mailbox = GetOrAddMailbox(request.Hospital);
        if (mailbox.Endpoint?.Session != request.Session)
        {
            Effects.Send(sender, new SessionProtocol.Broken(request.Session));
            return;
        }
        if (!key.Verify(request.ComputeHash(), request.Signature))
        {
            LogRefusal(request.Hospital, "Its signature is wrong.");
            return;
        }
        RecordContact(request.Hospital, mailbox);
        Hospitals.RecordVersion(request.Hospital, request.Version);
        mailbox.Outbox.Acknowledge(request.Heard);
        // The newest question counts. An older one belongs to a connection that failed.
        Reply(mailbox, new SessionProtocol.Mail([]));
        var wait = TimeSpan.FromTicks(Math.Clamp(request.Wait.Ticks, 0, Hospitals.Timeout.Ticks / 2));
        mailbox.Poll = new Poll(sender, request, Now + wait);
        mailbox.LastReader = sender;
        SendReady(mailbox);
    }

    private void SendReady(Mailbox mailbox)
    {
        if (mailbox.Poll is not null && mailbox.Outbox.GetBatch() is { IsEmpty: false } messages)
            SendMail(mailbox, messages);
    }

    private void SendMail(Mailbox mailbox, ImmutableArray<SessionProtocol.Envelope> messages) =>
        Reply(mailbox, new SessionProtocol.Mail(messages) { MembersVersion = identity.Roster.Version });

    /// <summary>Answers the hospital's open question, if there is one.</summary>
    private void Reply(Mailbox mailbox, IWireMessage answer)
    {
        if (mailbox.Poll is { } poll)
            Effects.Send(poll.Reader, answer);
        mailbox.Poll = null;
    }

    private void Tell(HospitalId hospital, long conversation, IWireMessage message)
    {
        if (!identity.Roster.Contains(hospital))
            return;
        _requesters[conversation].Asked.Add(hospital);
        if (message is RoundProtocol.Offered { Offer: { IsGuarded: false } direct })
            _requesters[conversation].DirectAttempt = direct.Id;
        if (message is ICarriesPayload carrier && carrier.GetPayload().IsLarge)
            message = OfferAsFile(hospital, carrier);
        else if (message is RoundProtocol.JobClosed closed)
            Effects.Add(new CloseJobFiles(closed.Id.Job));
        var mailbox = GetOrAddMailbox(hospital);
        mailbox.Outbox.Add(conversation, Intern(message));
        SendReady(mailbox);
    }

    // A message is serialised once for each instance. So the equal messages of a broadcast must be one instance.
    private IWireMessage Intern(IWireMessage message)
    {
        if (_lastSentByType.TryGetValue(message.GetType(), out var last) && last.Equals(message))
            return last;
        return _lastSentByType[message.GetType()] = message;
    }

    /// <summary>Returns the message without the bytes of its payload.</summary>
    private ICarriesPayload OfferAsFile(HospitalId hospital, ICarriesPayload message)
    {
        var payload = message.GetPayload().WithHash();
        Effects.Add(new OfferFile(hospital, message.With(payload)));
        return message.With(payload.WithoutBytes());
    }

    private void RecordContact(HospitalId hospital, Mailbox mailbox)
    {
        Hospitals.Receive(hospital);
        if (mailbox.IsAway)
            Log(mailbox.Lines, Severity.Info, "{Hospital} is back", hospital);
        mailbox.IsAway = false;
        mailbox.LostAt = null;
    }

    // A proxy may have cut a connection that was only waiting. The hospital then asks again at once.
    private void OnDisconnected(Disconnected ended)
    {
        if (!_mailboxes.TryGetValue(ended.Hospital, out var mailbox))
            return;
        if (ReferenceEquals(ended.Question, mailbox.Poll?.Question))
            mailbox.Poll = null;
        if (mailbox.Poll is null)
            mailbox.LostAt ??= Now;
    }

    private void DetectAbsentHospitals()
    {
        foreach (var (hospital, mailbox) in _mailboxes)
        {
            if (Now >= mailbox.Poll?.Until)
                SendMail(mailbox, []);
            if (mailbox.Endpoint is null || mailbox.IsAway)
                continue;
            var isCut = mailbox.LostAt is { } lost && Now - lost >= Interval;
            if (!isCut && Now - Hospitals.LastHeard(hospital) <= Hospitals.Timeout)
                continue;
            mailbox.IsAway = true;
            Hospitals.Lose(hospital);
            Log(mailbox.Lines, Severity.Warning, "{Hospital} is offline: {Reason}", hospital,
                isCut ? "its connection has ended" : $"the hub has not heard from it for {Hospitals.Timeout}");
        }
    }

    private void OnMembersChanged(MembersLeft changed)
    {
        foreach (var hospital in changed.Left)
        {
            _hospitals?.Forget(hospital);
            if (!_mailboxes.Remove(hospital, out var mailbox))
                continue;
            Effects.Warn(
                "{Hospital} is no longer a member or has a different key. The hub is closing its "
                    + "connections", hospital);
            Reply(mailbox, new SessionProtocol.Broken(mailbox.Endpoint?.Session ?? default));
            Effects.Add(new CloseHospitalFiles(hospital));
        }
        // All hospitals learn the new list at once.
        foreach (var mailbox in _mailboxes.Values)
            SendMail(mailbox, []);
        if (IsOpen && !changed.Left.IsEmpty)
            Effects.Add(new KeepOnlyNodes([.. _mailboxes.Values.Select(mailbox => mailbox.LastReader)]));
    }

    private void Reset()
    {
        _conversations.Clear();
        _requesters.Clear();
        _mailboxes.Clear();
        Effects.Add(new CloseFiles());
    }

    private long GetOrAddConversation(Peer asker)
    {
        if (_conversations.TryGetValue(asker, out var conversation))
            return conversation;
        Effects.Add(new Watch(asker));
        _requesters[++_lastConversation] = new Requester(asker, []);
        return _conversations[asker] = _lastConversation;
    }

    private void EndConversation(Peer asker)
    {
        if (!_conversations.Remove(asker, out var conversation))
            return;
        _requesters.Remove(conversation);
        foreach (var mailbox in _mailboxes.Values)
            mailbox.Outbox.Close(conversation);
    }

    private Mailbox GetOrAddMailbox(HospitalId hospital) =>
        _mailboxes.GetValueOrDefault(hospital) ?? (_mailboxes[hospital] = new());

    private sealed class LogLimit
    {
        private DateTimeOffset _since;
        private int _lines;

        /// <summary>Counts one more line, and returns the number of lines in the current minute.</summary>
        public int Count(DateTimeOffset now)
        {
            if ((now - _since).Duration() >= TimeSpan.FromMinutes(1))
                (_since, _lines) = (now, 0);
            return ++_lines;
        }
    }

    /// <param name="Asked">The hospitals that may answer.</param>
    private sealed record Requester(Peer Actor, HashSet<HospitalId> Asked)
    {
        /// <summary>The direct attempt that the actor has offered; null if there is none.</summary>
        public RoundId? DirectAttempt { get; set; }
    }

    private sealed record Poll(Peer Reader, SessionProtocol.MailRequested Question, DateTimeOffset Until);

    /// <summary>The messages to one hospital, and its open question.</summary>
    private sealed class Mailbox
    {
        public Outbox Outbox { get; } = new(keepsLast: true, OutboxLimit);

        public SessionEndpoint? Endpoint => Outbox.Endpoint;

        public SessionLossCounter Losses { get; } = new();

        /// <summary>Null if the hospital does not wait for messages at the moment.</summary>
        public Poll? Poll { get; set; }

        /// <summary>The sender of the last signed question for messages.</summary>
        public Peer LastReader { get; set; } = Peer.Nobody;

        /// <summary>When a connection ended, if the hospital has not asked again since.</summary>
        public DateTimeOffset? LostAt { get; set; }

        /// <summary>Whether the log says that the hospital is offline.</summary>
        public bool IsAway { get; set; }

        /// <summary>The last difference between the versions that the log mentions.</summary>
        public Fault? VersionLogged { get; set; }

        public DateTimeOffset RefusalLogged { get; set; }

        public LogLimit Lines { get; } = new();
    }
}
