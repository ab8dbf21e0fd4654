using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Logs;
using FedActors.Protocol.Machines;

namespace FedActors.Hub.Cluster;

/// <summary>
/// The state machine that decides when a node runs its hub's jobs. The node claims leadership in the database, opens
/// the hospital gateway and forwards every request to the job scheduler. While another node leads, it rejects operator
/// requests, because a queued request could run much later than its sender expects.
/// <code>
///   Starting ─▶ Idle ─▶ Claiming ─▶ Reading ─▶ Serving ─▶ Stopping ─▶ Closing ─▶ Idle
/// </code>
/// A node that must resign also returns to Idle from Claiming and Reading, and confirms its resignation only in Idle.
/// </summary>
/// <param name="timeout">How long an operator waits for an answer.</param>
internal sealed class LeaderMachine(TimeSpan timeout) : StateMachine
{
    /// <summary>Host → machine. The first input.</summary>
    public sealed record StartLeader;

    /// <summary>Host → machine. The database now accepts only this node's writes.</summary>
    /// <param name="Term">0 in a database that only one node can use.</param>
    public sealed record Claimed(long Term);

    /// <summary>Host → machine. The claim has failed.</summary>
    public sealed record NotClaimed(string Reason);

    /// <summary>Host → machine. The answer to <see cref="ReadTerm"/>.</summary>
    /// <param name="Term">The term of the newest claim of any node; null if the database has not answered.</param>
    public sealed record TermRead(long? Term);

    /// <summary>A reader → machine. The journal can be used.</summary>
    public sealed record JournalRead;

    /// <summary>Claims the lead in the database. The answer is <see cref="Claimed"/> or <see cref="NotClaimed"/>.
    /// </summary>
    public sealed record Claim : Effect;

    /// <summary>Asks the database who leads. The answer is <see cref="TermRead"/>.</summary>
    public sealed record ReadTerm : Effect;

    /// <summary>Starts a child that reads the journal once, and then says <see cref="JournalRead"/>.</summary>
    /// <param name="Term">The term of the last claim; 0 before any claim.</param>
    public sealed record StartReader(Peer.Child Child, long Term) : Effect.StartChild(Child);

    /// <summary>Opens the gateway for the last claim, and starts <see cref="Blobs"/> and <see cref="Scheduler"/>.
    /// </summary>
    public sealed record Serve(long Term) : Effect;

    /// <summary>Sends <see cref="GatewayMachine.CloseGateway"/> to the gateway.</summary>
    public sealed record EndGateway : Effect;

    /// <summary>Stops the node. Its service manager restarts it.</summary>
    public sealed record StopNode : Effect;

    /// <summary>Stops the node as a refused write does, because another node has claimed the lead.</summary>
    public sealed record StopFormerLeader : Effect;

    private sealed record ClaimAgain;

    private sealed record CheckDue;

    // Requests that arrived before this time have timed out.
    private sealed record WaitExpired;

    private sealed record Request(object Message, Peer Sender);

    private enum Phase
    {
        Starting,
        Idle,
        Claiming,
        Reading,
        Serving,
        Stopping,
        Closing,
    }

    private static readonly TimeSpan ClaimRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    private readonly HashSet<Peer> _writers = [];
    private readonly List<Request> _queuedRequests = [];
    private readonly List<Peer> _resigners = [];
    private Phase _phase;
    private Peer.Child? _reader;
    private long _term;
    private bool _isElected;
    private bool _hasWaitExpired;

    /// <summary>The blob store.</summary>
    public static Peer.Child Blobs { get; } = new("blobs");

    /// <summary>The job scheduler's supervisor.</summary>
    public static Peer.Child Scheduler { get; } = new("scheduler");

    protected override void React(object input, Peer sender)
    {
        switch (input)
        {
            // The first use of a database creates its tables and takes a second. A takeover must not wait for that.
            case StartLeader:
                ReadJournal();
                break;
            case LeaderProtocol.Lead:
                _isElected = true;
                _hasWaitExpired = false;
                Effects.StartTimer(new WaitExpired(), timeout);
                ClaimIfPossible();
                break;
            case LeaderProtocol.Resign:
                Resign(sender);
                break;
            case WaitExpired:
                _hasWaitExpired = true;
                RouteQueuedRequests();
                break;
            case ClaimAgain:
                ClaimIfPossible();
                break;
            case Claimed claimed:
                OnClaimed(claimed.Term);
                break;
            case NotClaimed failed:
                Effects.Warn("This node could not claim leadership of the hub: {Reason}", failed.Reason);
                Effects.StartTimer(new ClaimAgain(), ClaimRetryDelay);
                BecomeIdle();
                break;
            case CheckDue:
                Effects.Add(new ReadTerm());
                break;
            case TermRead newestTerm:
                OnTermRead(newestTerm.Term);
                break;
            case JournalRead:
                OnJournalRead(sender);
                break;
            case Signal.ChildStopped:
                OnChildStopped(sender);
                break;
            case GatewayMachine.GatewayClosed:
                BecomeIdle();
                ClaimIfPossible();
                break;
            default:
                Route(new Request(input, sender));
                break;
        }
    }

    private void ClaimIfPossible()
    {
        if (!_isElected || _phase != Phase.Idle)
            return;
        _phase = Phase.Claiming;
        Effects.Add(new Claim());
    }

    private void OnClaimed(long term)
    {
        _term = term;
        if (_resigners.Count > 0)
        {
            BecomeIdle();
            ClaimIfPossible();
        }
        else if (term == 0)
            BeginServing();
        else
        {
            // Akka treats the journal of each term as a new one. So it is also read once before anything relies on it.
            _phase = Phase.Reading;
            ReadJournal();
        }
    }

    private void ReadJournal()
    {
        _reader = new Peer.Child($"reader-{_term}");
        Effects.Add(new StartReader(_reader, _term));
    }

    private void OnJournalRead(Peer reader)
    {
        // This node has resigned since, and may have made a newer claim.
        if (reader != _reader)
            return;
        StopReader();
        if (_phase == Phase.Reading)
        {
            BeginServing();
            return;
        }
        BecomeIdle();
        ClaimIfPossible();
    }

    private void StopReader()
    {
        Effects.Stop(_reader!);
        _reader = null;
    }

    private void BeginServing()
    {
        if (_term > 0)
        {
            Effects.Info(LogEvents.Leading + " This node now leads the hub. Term: {Term}", _term);
            Effects.StartTimer(new CheckDue(), CheckInterval);
        }
        _phase = Phase.Serving;
        _writers.UnionWith([Scheduler, Blobs]);
        Effects.Add(new Serve(_term));
        RouteQueuedRequests();
    }

    // The slow claim of a node that the cluster has replaced can end after this node's claim. Hospitals that have seen
    // that term refuse this node. Without hospitals, it may never write, and so never learn of it from a refusal.
    private void OnTermRead(long? newestTerm)
    {
        if (_phase != Phase.Serving)
            return;
        if (newestTerm > _term)
            Effects.Add(new StopFormerLeader());
        else
            Effects.StartTimer(new CheckDue(), CheckInterval);
    }

    private void Resign(Peer sender)
    {
        _isElected = false;
        _resigners.Add(sender);
        switch (_phase)
        {
            // Wait for a running claim. If it ended after another node's claim, it would take the lead back.
            case Phase.Claiming or Phase.Stopping or Phase.Closing:
                break;
            case Phase.Serving:
                _phase = Phase.Stopping;
                Effects.Stop(Scheduler);
                Effects.Stop(Blobs);
                CloseIfStopped();
                break;
            case Phase.Reading:
                StopReader();
                BecomeIdle();
                break;
            default:
                AnswerResigners();
                break;
        }
        RouteQueuedRequests();
    }

    private void OnChildStopped(Peer child)
    {
        if (child == _reader)
        {
            // Akka does not reopen a failed journal in the same actor system.
            Effects.Error("Could not read the journal. The node is shutting down");
            Effects.Add(new StopNode());
        }
        _writers.Remove(child);
        CloseIfStopped();
    }

    private void CloseIfStopped()
    {
        if (_phase != Phase.Stopping || _writers.Count > 0)
            return;
        _phase = Phase.Closing;
        Effects.Add(new EndGateway());
    }

    private void BecomeIdle()
    {
        _phase = Phase.Idle;
        AnswerResigners();
    }

    private void AnswerResigners()
    {
        foreach (var resigner in _resigners)
            Effects.Send(resigner, new LeaderProtocol.Resigned());
        _resigners.Clear();
    }

    private void RouteQueuedRequests()
    {
        Request[] waiting = [.. _queuedRequests];
        _queuedRequests.Clear();
        foreach (var request in waiting)
            Route(request);
    }

    private void Route(Request request)
    {
        var hasNoDeadline = request.Message is LeaderProtocol.WhenLeading or SchedulerProtocol.WhenEnded;
        var mayWait = hasNoDeadline || (_isElected && !_hasWaitExpired);
        if (_phase == Phase.Serving && request.Message is LeaderProtocol.WhenLeading)
            Effects.Send(request.Sender, new LeaderProtocol.Leading(_term));
        else if (_phase == Phase.Serving)
            Effects.Forward(Scheduler, request.Message, request.Sender);
        else if (mayWait)
            _queuedRequests.Add(request);
        else
            Effects.Send(request.Sender, new SchedulerProtocol.NoScheduler(_isElected));
    }
}
