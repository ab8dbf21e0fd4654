using Akka.Actor;
using Akka.Event;
using Akka.Pattern;
using Akka.Persistence;
using FedActors.Hub.Adding;
using FedActors.Hub.Api;
using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Numerics;
using FedActors.Runtime.Storage;
using FedActors.Runtime.Transport;

namespace FedActors.Hub.Cluster;

/// <summary>
/// Runs a hub's jobs while this node leads. It claims the lead in the database, opens the gateway for hospitals, and
/// passes every request to the job scheduler. While another node leads, this actor refuses operators' requests: a
/// request that waited here could run much later than its sender expects. The actor has already read the journal once,
/// so that it can take over quickly. Parent: the hub. Children: blob store and job scheduler, only while this node
/// leads.
/// </summary>
public sealed class HubLeader : ReceiveActor, IWithTimers, IWithStash
{
    /// <summary>Node → leader. This node leads from now on.</summary>
    public sealed record Lead : INoSerializationVerificationNeeded;

    /// <summary>
    /// Node → leader. This node leads no longer. The answer is <see cref="Resigned"/>, once this actor's children no
    /// longer write or answer.
    /// </summary>
    public sealed record Resign : INoSerializationVerificationNeeded;

    /// <summary>Leader → node.</summary>
    public sealed record Resigned : INoSerializationVerificationNeeded;

    /// <summary>Anyone → leader. The answer is <see cref="Leading"/>, as soon as this node leads.</summary>
    public sealed record WhenLeading : INoSerializationVerificationNeeded;

    /// <summary>Leader → requester.</summary>
    public sealed record Leading(long Epoch) : INoSerializationVerificationNeeded;

    /// <summary>The settings of a leader.</summary>
    /// <param name="Gateway">The gateway for hospitals.</param>
    public sealed record Settings(
        StateDatabase Database, IActorRef Gateway, HubIdentity Identity, TimeSpan Patience, TimeProvider Clock)
    {
        /// <inheritdoc cref="HubServices.Aggregator"/>
        public Func<RemoteNode?> Aggregator { get; init; } = () => null;

        /// <inheritdoc cref="HubContext.KeptSumBytes"/>
        public long KeptSumBytes { get; init; } = HubContext.UsualKeptSumBytes;
    }

    private sealed record Claimed(StateDatabase Database, long Epoch) : INoSerializationVerificationNeeded;

    private sealed record NotClaimed(string Reason) : INoSerializationVerificationNeeded;

    private sealed record ClaimAgain : INoSerializationVerificationNeeded;

    // Requests that arrived before this time have timed out.
    private sealed record Late : INoSerializationVerificationNeeded;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Settings _settings;
    private bool _isWarm;
    private bool _isLeading;
    private bool _isLate;
    private bool _isClaiming;
    private Claimed? _claimed;
    private IActorRef _blobs = ActorRefs.Nobody;
    private IActorRef _scheduler = ActorRefs.Nobody;

    public HubLeader(Settings settings)
    {
        _settings = settings;
        Receive<Lead>(_ =>
        {
            _isLeading = true;
            _isLate = false;
            Timers.StartSingleTimer(nameof(Late), new Late(), OperatorHub.Patience);
            ClaimIfPossible();
        });
        Receive<Late>(_ =>
        {
            _isLate = true;
            Stash.UnstashAll();
        });
        Receive<WarmUp.Done>(done =>
        {
            Context.Unwatch(Sender);
            Context.Stop(Sender);
            if (done.Claimed is { } claimed)
            {
                Open(claimed);
                return;
            }
            _isWarm = true;
            ClaimIfPossible();
        });
        Receive<Terminated>(_ =>
        {
            // Akka does not reopen a failed journal in the same actor system. So the node stops, and its service
            // manager restarts it.
            _log.Error("The journal cannot be read. The node stops");
            Context.System.Terminate();
        });
        Receive<ClaimAgain>(_ => ClaimIfPossible());
        Receive<Claimed>(claimed =>
        {
            EndClaim();
            if (_isLeading)
                OnClaimed(claimed);
        });
        Receive<NotClaimed>(failed =>
        {
            EndClaim();
            _log.Warning("This node cannot claim the lead of the hub: {Reason}", failed.Reason);
            Timers.StartSingleTimer(nameof(ClaimAgain), new ClaimAgain(), Pause);
        });
        // Wait for a running claim before resigning. If it ended after another node's claim, it would take the lead
        // back.
        Receive<Resign>(_ => _isClaiming, _ =>
        {
            _isLeading = false;
            Stash.Stash();
        });
        ReceiveAsync<Resign>(_ => ResignAsync());
        ReceiveAny(message =>
        {
            if (!_scheduler.IsNobody())
                ForwardToScheduler(message);
            else if (message is WhenLeading or SchedulerProtocol.WhenEnded || _isLeading && !_isLate)
                Stash.Stash();
            else
                Sender.Tell(new SchedulerProtocol.NotLeading(_isLeading));
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    public static Props Props(Settings settings) => Akka.Actor.Props.Create<HubLeader>(settings);

    protected override void PreStart() => ReadJournal("", null);

    private static void ReadJournal(string journal, Claimed? claimed) =>
        Context.Watch(Context.ActorOf(Akka.Actor.Props.Create<WarmUp>(journal, claimed)));

    private void ForwardToScheduler(object message)
    {
        if (message is WhenLeading)
            Sender.Tell(new Leading(_claimed!.Epoch));
        else
            _scheduler.Forward(message);
    }

    private void ClaimIfPossible()
    {
        if (!_isLeading || !_isWarm || _isClaiming || _claimed is not null)
            return;
        _isClaiming = true;
        var database = _settings.Database;
        var storage = StorageTrouble.Of(Context.System);
        Task.Run(database.Claim).PipeTo(
            Self,
            success: own =>
            {
                storage.EndWithRead();
                return new Claimed(own.Database, own.Epoch);
            },
            failure: e =>
            {
                storage.Begin(e);
                return new NotClaimed(e.GetBaseException().Message);
            });
    }

    private void EndClaim()
    {
        _isClaiming = false;
        Stash.UnstashAll();
    }

    // Akka treats the journal of each epoch as a new one. So it is also read once before anything relies on it.
    private void OnClaimed(Claimed claimed)
    {
        _claimed = claimed;
        if (claimed.Epoch == 0)
        {
            Open(claimed);
            return;
        }
        Context.System.Settings.InjectTopLevelFallback(claimed.Database.JournalConfig(JournalOf(claimed)));
        ReadJournal(JournalOf(claimed), claimed);
    }

    private static string JournalOf(Claimed claimed) => claimed.Epoch == 0 ? "" : $"leader-journal-{claimed.Epoch}";

    private void Open(Claimed claimed)
    {
        // This node has resigned since, and may have made a newer claim.
        if (claimed != _claimed)
            return;
        if (claimed.Epoch > 0)
            _log.Info("This node now leads the hub. Epoch: {Epoch}", claimed.Epoch);
        var identity = _settings.Identity;
        var clock = _settings.Clock;
        var hospitals = new RemoteHospitals(() => identity.Roster.Hospitals, _settings.Patience, clock);
        var nonce = SessionProtocol.NewNonce(SecureRandomSource.Instance);
        hospitals.Open(_settings.Gateway);
        _settings.Gateway.Tell(new HospitalGateway.Open(hospitals, nonce, claimed.Epoch));
        _blobs = Context.ActorOf(BlobStore.Props(claimed.Database), "blobs");
        var context = new HubContext(hospitals, identity) { KeptSumBytes = _settings.KeptSumBytes };
        var services = new HubServices(hospitals, _blobs, clock, context)
        {
            Journal = JournalOf(claimed),
            Aggregator = _settings.Aggregator,
        };
        // The job scheduler stops while its journal is full or unreachable. The supervisor restarts it, and it recovers
        // from its events.
        _scheduler = Context.ActorOf(
            BackoffSupervisor.Props(Backoff.OnStop(
                JobScheduler.Props(services), "scheduler",
                TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(15), 0.2, maxNrOfRetries: -1)),
            "scheduler");
        Stash.UnstashAll();
    }

    private async Task ResignAsync()
    {
        var sender = Sender;
        _isLeading = false;
        var children = ((IActorRef[])[_scheduler, _blobs]).Where(actor => !actor.IsNobody());
        await Task.WhenAll(children.Select(actor => actor.GracefulStop(Patience)));
        await _settings.Gateway.Ask<HospitalGateway.Closed>(new HospitalGateway.Close(), Patience);
        _scheduler = ActorRefs.Nobody;
        _blobs = ActorRefs.Nobody;
        _claimed = null;
        Stash.UnstashAll();
        sender.Tell(new Resigned());
    }

    /// <summary>
    /// Reads the journal once, because the first use of a database creates its tables and takes a second. Parent: the
    /// leader. Children: none.
    /// </summary>
    private sealed class WarmUp : ReceivePersistentActor
    {
        /// <param name="Claimed">The claim whose journal was read; null for the read before any claim.</param>
        public sealed record Done(Claimed? Claimed) : INoSerializationVerificationNeeded;

        private readonly IActorRef _leader = Context.Parent;

        public WarmUp(string journal, Claimed? claimed)
        {
            JournalPluginId = journal;
            Recover<RecoveryCompleted>(_ => _leader.Tell(new Done(claimed)));
        }

        public override string PersistenceId => "warm-up";
    }
}
