using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using FedActors.Hub.Adding;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Runtime.Transport;

namespace FedActors.Hub.Gateway;

/// <summary>
/// Exchanges messages with the hospitals on other nodes. Each hospital has a mailbox here. A hospital can send only
/// messages that <see cref="IFromHospital"/> marks, signed with its own key and in its own name. The gateway passes
/// each answer to the actor that asked this hospital. Parent: the hub. Children: none.
/// </summary>
public sealed class HospitalGateway : ReceiveActor, IWithTimers
{
    /// <summary>
    /// A hub's actor → gateway. Sends the message to a hospital. The hospital's answers go to the sender.
    /// </summary>
    public sealed record Say(HospitalId Hospital, IWireMessage Message) : INoSerializationVerificationNeeded;

    /// <summary>Hub → gateway. This node leads the hub from now on. Before, and after <see cref="Close"/>, the gateway
    /// answers every question with <see cref="SessionProtocol.NotLeading"/>.</summary>
    /// <param name="Nonce">Random, new for each lead.</param>
    /// <param name="Epoch">The number of the lead.</param>
    public sealed record Open(RemoteHospitals Hospitals, Digest Nonce, long Epoch)
        : INoSerializationVerificationNeeded;

    /// <summary>Hub → gateway. This node no longer leads the hub. The answer is <see cref="Closed"/>.</summary>
    public sealed record Close : INoSerializationVerificationNeeded;

    /// <summary>Gateway → hub.</summary>
    public sealed record Closed : INoSerializationVerificationNeeded;

    /// <summary>Hospitals' port → gateway. A connection of this hospital has ended.</summary>
    /// <param name="Question">The question that can no longer be answered; null if there is none.</param>
    internal sealed record Disconnected(HospitalId Hospital, SessionProtocol.IQuestion? Question)
        : INoSerializationVerificationNeeded;

    private sealed record Look : INoSerializationVerificationNeeded;

    /// <summary>The size limit of a message from a hospital. Its keys for the largest epoch fit.</summary>
    public const int MessageBytes = 2 << 20;

    /// <summary>The gateway takes at most this many pieces from one question. The hospital sends the rest again. So a
    /// question costs few checks of signatures, and the other hospitals get their turn.</summary>
    public const int PiecesAtOnce = 8;

    /// <summary>The log gets at most this many lines a minute about the sessions of one hospital.</summary>
    public const int LinesPerMinute = 30;

    // The hub forgets the oldest messages to a hospital that stays away. Each running job has a few.
    private const int OutboxLimit = 32 * SchedulerMachine.MostRunning;

    private static readonly TimeSpan Rhythm = TimeSpan.FromSeconds(1);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HubIdentity _identity;
    private readonly TimeProvider _clock;
    private readonly HospitalFiles _files;
    private readonly Dictionary<HospitalId, Mailbox> _boxes = [];
    private readonly Dictionary<IActorRef, long> _conversations = [];
    private readonly Dictionary<long, (IActorRef Actor, HashSet<HospitalId> Asked)> _askers = [];
    private readonly LogLimit _strangers = new(), _errors = new();
    private long _lastConversation;
    private Open? _open;
    private SessionAcceptor? _acceptor;

    /// <param name="leader">Where the leading node accepts hospitals, as host:port; empty if it is not known.</param>
    public HospitalGateway(HubIdentity identity, TimeProvider clock, HospitalFiles files, Func<string> leader)
    {
        _identity = identity;
        _clock = clock;
        _files = files;
        Receive<Open>(open =>
        {
            Forget();
            _open = open;
            _acceptor = new SessionAcceptor(identity.Key, open.Nonce, open.Epoch);
            files.Open();
            open.Hospitals.Files = files;
        });
        Receive<Close>(_ =>
        {
            foreach (var box in _boxes.Values)
                box.Reply(new SessionProtocol.NotLeading(leader()));
            Forget();
            _open = null;
            _acceptor = null;
            Sender.Tell(new Closed());
        });
        Receive<MembersWatch.Changed>(OnMembersChanged);
        Receive<Disconnected>(OnDisconnected);
        Receive<Look>(_ => LookForSilent());
        Receive<Say>(say => Tell(say.Hospital, ConversationOf(Sender), say.Message));
        Receive<AllowFiles>(allowed => files.Allow(allowed.Job, allowed.MostBytes));
        Receive<Terminated>(ended => End(ended.ActorRef));
        Receive<SessionProtocol.IQuestion>(
            _ => _open is null, _ => Sender.Tell(new SessionProtocol.NotLeading(leader())));
        Receive<SessionProtocol.Hello>(Answer);
        Receive<SessionProtocol.Posted>(Take);
        Receive<SessionProtocol.MailWanted>(HandOut);
    }

    public static Props Props(
        HubIdentity identity, TimeProvider clock, HospitalFiles files, Func<string>? leader = null) =>
        Akka.Actor.Props.Create<HospitalGateway>(identity, clock, files, leader ?? (() => ""));

    public ITimerScheduler Timers { get; set; } = null!;

    private RemoteHospitals Hospitals => _open!.Hospitals;

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Look), new Look(), Rhythm);

    // A restart would forget that this node leads, and so shut out all hospitals. No message may cause one.
    protected override bool AroundReceive(Receive receive, object message)
    {
        try
        {
            return base.AroundReceive(receive, message);
        }
        catch (Exception e)
        {
            Log(_errors, LogLevel.ErrorLevel, "{Number}: the hub cannot handle {Message} {Hospital}: {Place}",
                OwnFaults.Unexpected.Code(), message.GetType().Name,
                $"{(message as SessionProtocol.IQuestion)?.Hospital}", UnexpectedError.Locate(e));
            return true;
        }
    }

    private void Answer(SessionProtocol.Hello hello)
    {
        if (!_identity.Roster.Contains(hello.Hospital))
        {
            Log(_strangers, LogLevel.WarningLevel, "'{Hospital}' connects, but is not a member of the federation",
                hello.Hospital);
            return;
        }
        // A hello has no signature. Its version counts only until the hospital has a session.
        if (BoxOf(hello.Hospital).End is null)
            Hospitals.HearVersion(hello.Hospital, hello.Version);
        if (ProtocolVersion.Check($"{hello.Hospital}", hello.Protocol) is { } mismatch)
        {
            var box = BoxOf(hello.Hospital);
            if (mismatch != box.VersionLogged)
                Log(box.Lines, LogLevel.WarningLevel, "{Fault}", mismatch);
            box.VersionLogged = mismatch;
            Sender.Tell(new SessionProtocol.VersionRefused(ProtocolVersion.Current));
            return;
        }
        Sender.Tell(_acceptor!.Answer(hello) with
        {
            At = _clock.GetUtcNow(),
            Version = SoftwareVersion.Text,
            MembersVersion = _identity.Roster.Version,
        });
    }

    private void Take(SessionProtocol.Posted posted)
    {
        if (_identity.Roster.KeyOf(posted.Hospital) is not { } key)
            return;
        var box = BoxOf(posted.Hospital);
        foreach (var piece in posted.Messages.Take(PiecesAtOnce))
        {
            if (piece.Hospital != posted.Hospital)
                return;
            if (box.End?.Session != piece.Session)
            {
                if (!TryAttach(box, piece, key))
                {
                    Sender.Tell(new SessionProtocol.Broken(piece.Session));
                    return;
                }
                continue;
            }
            switch (box.End.Open(piece))
            {
                case SessionStep.Whole whole:
                    Hear(posted.Hospital, box);
                    Read(posted.Hospital, whole);
                    break;
                case SessionStep.Known:
                    Hear(posted.Hospital, box);
                    break;
                case SessionStep.Refused refused:
                    LogRefusal(posted.Hospital, refused.Reason);
                    return;
                case SessionStep.Broken broken:
                    Log(box.Lines, LogLevel.InfoLevel, "{Hospital} must start a new session: {Reason}",
                        posted.Hospital, broken.Reason);
                    box.Outbox.Restart(null);
                    Sender.Tell(new SessionProtocol.Broken(piece.Session));
                    return;
            }
        }
        Sender.Tell(new SessionProtocol.Heard(box.End?.Heard ?? 0));
    }

    private bool TryAttach(Mailbox box, SessionProtocol.Envelope piece, SitePublicKey key)
    {
        if (_acceptor!.Begin(piece, key, MessageBytes) is not { } end)
            return false;
        if (box.End is not null && box.Losses.Add(piece.Hospital, _clock.GetUtcNow()) is { } twins)
            _log.Warning("{Fault}", twins);
        box.Reply(new SessionProtocol.Mail([]));
        box.Outbox.Restart(end);
        box.IsAway = false;
        box.LostAt = null;
        box.VersionLogged = null;
        Hospitals.Hear(piece.Hospital);
        Log(box.Lines, LogLevel.InfoLevel, "{Hospital} is attached", piece.Hospital);
        return true;
    }

    private void Read(HospitalId hospital, SessionStep.Whole whole)
    {
        if (!WireSerializer.TryRead(whole.Manifest, whole.Bytes, out var message, out var reason))
            LogRefusal(hospital, $"It cannot be read: {reason}");
        else if (message is not IFromHospital from || from.Hospital != hospital)
            LogRefusal(hospital, $"{hospital} may not send {message.GetType().Name}.");
        else if (_askers.TryGetValue(whole.Conversation, out var asker) && asker.Asked.Contains(hospital))
            Deliver(hospital, whole.Conversation, message, asker.Actor);
    }

    // A message with a large payload waits for its file.
    private void Deliver(HospitalId hospital, long conversation, IWireMessage message, IActorRef asker)
    {
        if (message is not ICarriesPayload carrier || carrier.GetPayload() is { IsInMemory: true, IsLarge: false })
            asker.Tell(message is ICarriesPayload small ? small.With(Payload.Of(small.GetPayload().Bytes)) : message);
        else if (_files.Expect(hospital, carrier, whole => asker.Tell(whole, ActorRefs.NoSender)))
            Tell(hospital, conversation, new SessionProtocol.FileWanted(carrier.GetPayload().File!.Value));
        else
            LogRefusal(hospital, "The job allows no such file.");
    }

    // A peer can cause these lines as often as it likes. They must not fill the disk.
    private void Log(LogLimit limit, LogLevel level, string format, params object[] values)
    {
        var lines = limit.Count(_clock.GetUtcNow());
        if (lines < LinesPerMinute)
            _log.Log(level, format, values);
        else if (lines == LinesPerMinute)
            _log.Log(level, $"{format}. The log leaves out similar lines for up to a minute", values);
    }

    // A flood must not fill the disk. The reason can quote the message.
    private void LogRefusal(HospitalId hospital, string reason)
    {
        var box = BoxOf(hospital);
        var now = _clock.GetUtcNow();
        if (now - box.RefusalLogged < Rhythm)
            return;
        box.RefusalLogged = now;
        _log.Warning("A message in the name of {Hospital} is refused: {Reason}", hospital, PeerText.Safe(reason));
    }

    private void HandOut(SessionProtocol.MailWanted wanted)
    {
        if (_identity.Roster.KeyOf(wanted.Hospital) is not { } key)
            return;
        var box = BoxOf(wanted.Hospital);
        if (box.End?.Session != wanted.Session)
        {
            Sender.Tell(new SessionProtocol.Broken(wanted.Session));
            return;
        }
        if (!key.Verifies(wanted.Statement(), wanted.Signature))
        {
            LogRefusal(wanted.Hospital, "Its signature is wrong.");
            return;
        }
        Hear(wanted.Hospital, box);
        Hospitals.HearVersion(wanted.Hospital, wanted.Version);
        box.Outbox.Heard(wanted.Heard);
        // The newest question counts. An older one belongs to a connection that failed.
        box.Reply(new SessionProtocol.Mail([]));
        var wait = TimeSpan.FromTicks(Math.Clamp(wanted.Wait.Ticks, 0, Hospitals.Patience.Ticks / 2));
        box.Poll = new Poll(Sender, wanted, _clock.GetUtcNow() + wait);
        SendReady(box);
    }

    private void SendReady(Mailbox box)
    {
        if (box.Poll is not null && box.Outbox.Batch() is { IsEmpty: false } messages)
            SendMail(box, messages);
    }

    private void SendMail(Mailbox box, ImmutableArray<SessionProtocol.Envelope> messages) =>
        box.Reply(new SessionProtocol.Mail(messages) { MembersVersion = _identity.Roster.Version });

    private void Tell(HospitalId hospital, long conversation, IWireMessage message)
    {
        if (_open is null || !_identity.Roster.Contains(hospital))
            return;
        _askers[conversation].Asked.Add(hospital);
        if (message is ICarriesPayload carrier && carrier.GetPayload().IsLarge)
            message = _files.Offer(hospital, carrier);
        else if (message is RoundProtocol.JobClosed closed)
            _files.CloseJob(closed.Id.Job);
        var box = BoxOf(hospital);
        box.Outbox.Add(conversation, message);
        SendReady(box);
    }

    private void Hear(HospitalId hospital, Mailbox box)
    {
        Hospitals.Hear(hospital);
        if (box.IsAway)
            Log(box.Lines, LogLevel.InfoLevel, "{Hospital} is back", hospital);
        (box.IsAway, box.LostAt) = (false, null);
    }

    // A proxy may have cut a connection that was only waiting. The hospital then asks again at once.
    private void OnDisconnected(Disconnected ended)
    {
        if (!_boxes.TryGetValue(ended.Hospital, out var box))
            return;
        if (ReferenceEquals(ended.Question, box.Poll?.Question))
            box.Poll = null;
        if (box.Poll is null)
            box.LostAt ??= _clock.GetUtcNow();
    }

    private void LookForSilent()
    {
        var now = _clock.GetUtcNow();
        foreach (var (hospital, box) in _boxes)
        {
            if (now >= box.Poll?.Until)
                SendMail(box, []);
            if (box.End is null || box.IsAway)
                continue;
            var isCut = box.LostAt is { } lost && now - lost >= Rhythm;
            if (!isCut && now - Hospitals.LastHeard(hospital) <= Hospitals.Patience)
                continue;
            box.IsAway = true;
            Hospitals.Lose(hospital);
            Log(box.Lines, LogLevel.WarningLevel, "{Hospital} is away: {Reason}", hospital,
                isCut ? "its connection has ended" : $"the hub has not heard it for {Hospitals.Patience}");
        }
    }

    private void OnMembersChanged(MembersWatch.Changed changed)
    {
        foreach (var hospital in changed.Left)
        {
            _open?.Hospitals.Forget(hospital);
            if (!_boxes.Remove(hospital, out var box))
                continue;
            _log.Warning(
                "{Hospital} is not a member any more, or has another key. The hub ends its connections", hospital);
            box.Reply(new SessionProtocol.Broken(box.End?.Session ?? default));
            _files.Forget(hospital);
        }
        // All hospitals learn the new list at once.
        foreach (var box in _boxes.Values)
            SendMail(box, []);
        if (_open is not null && !changed.Left.IsEmpty)
            HubCluster.PutOutOthers(_boxes.Values.Select(box => box.Address).OfType<Address>(), Context.System);
    }

    private void Forget()
    {
        foreach (var asker in _conversations.Keys)
            Context.Unwatch(asker);
        _conversations.Clear();
        _askers.Clear();
        _boxes.Clear();
        _files.Close();
    }

    private long ConversationOf(IActorRef asker)
    {
        if (_conversations.TryGetValue(asker, out var known))
            return known;
        Context.Watch(asker);
        _askers[++_lastConversation] = (asker, []);
        return _conversations[asker] = _lastConversation;
    }

    private void End(IActorRef asker)
    {
        if (!_conversations.Remove(asker, out var conversation))
            return;
        _askers.Remove(conversation);
        foreach (var box in _boxes.Values)
            box.Outbox.Close(conversation);
    }

    private Mailbox BoxOf(HospitalId hospital) => _boxes.GetValueOrDefault(hospital) ?? (_boxes[hospital] = new());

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

    private sealed record Poll(IActorRef Reader, SessionProtocol.MailWanted Question, DateTimeOffset Until);

    /// <summary>The messages to one hospital, and its open question.</summary>
    private sealed class Mailbox
    {
        public Outbox Outbox { get; } = new(keepsLast: true, OutboxLimit);

        public SessionEndpoint? End => Outbox.End;

        public SessionLosses Losses { get; } = new();

        /// <summary>Null if the hospital does not wait for messages at the moment.</summary>
        public Poll? Poll { get; set; }

        /// <summary>The cluster node from which the hospital last asked. Null if it has asked only over
        /// HTTPS.</summary>
        public Address? Address { get; private set; }

        /// <summary>When a connection ended, if the hospital has not asked again since.</summary>
        public DateTimeOffset? LostAt { get; set; }

        /// <summary>Whether the log says that the hospital is away.</summary>
        public bool IsAway { get; set; }

        /// <summary>The last difference between the versions that the log mentions.</summary>
        public Fault? VersionLogged { get; set; }

        public DateTimeOffset RefusalLogged { get; set; }

        public LogLimit Lines { get; } = new();

        /// <summary>Answers the open question, if there is one.</summary>
        public void Reply(IWireMessage answer)
        {
            Address = Poll?.Reader.Path.Address is { HasGlobalScope: true } node ? node : Address;
            Poll?.Reader.Tell(answer);
            Poll = null;
        }
    }
}
