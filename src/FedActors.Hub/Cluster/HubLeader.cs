using Akka.Actor;
using Akka.Pattern;
using Akka.Persistence;
using FedActors.Hub.Api;
using FedActors.Hub.Blobs;
using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Actors;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Randomness;

namespace FedActors.Hub.Cluster;

/// <summary>
/// The actor that runs a hub's jobs while this node is the leader; see <see cref="LeaderMachine"/>. Parent: the hub.
/// Children: briefly a journal reader, and the blob store and job scheduler while this node leads.
/// </summary>
public sealed class HubLeader(HubLeader.LeaderSettings settings)
    : MachineActor(new LeaderMachine(OperatorHub.Timeout), settings.Clock, new MachineHost(Context))
{
    /// <summary>The settings of a leader.</summary>
    /// <param name="Gateway">The gateway for hospitals.</param>
    public sealed record LeaderSettings(
        StateDatabase Database, IActorRef Gateway, HubIdentity Identity, TimeSpan Timeout, TimeProvider Clock)
    {
        /// <inheritdoc cref="HubServices.Aggregator"/>
        public Func<RemoteNode?> Aggregator { get; init; } = () => null;

        /// <inheritdoc cref="HubContext.KeptSumBytes"/>
        public long KeptSumBytes { get; init; } = HubContext.DefaultKeptSumBytes;

        /// <inheritdoc cref="HubContext.RoundPause"/>
        public TimeSpan RoundPause { get; init; }
    }

    private sealed record Claimed(StateDatabase Database, long Term) : INoSerializationVerificationNeeded;

    // The database as the last claim has returned it. Its writes name the term.
    private StateDatabase _database = settings.Database;

    public static Props Props(LeaderSettings settings) => Akka.Actor.Props.Create<HubLeader>(settings);

    protected override void PreStart() => OnReceive(new LeaderMachine.StartLeader());

    protected override SupervisorStrategy SupervisorStrategy() => Akka.Actor.SupervisorStrategy.DefaultStrategy;

    protected override void OnReceive(object message)
    {
        if (message is Claimed claimed)
        {
            _database = claimed.Database;
            message = new LeaderMachine.Claimed(claimed.Term);
        }
        base.OnReceive(message);
    }

    protected override void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case LeaderMachine.Claim:
                Claim();
                break;
            case LeaderMachine.ReadTerm:
                StateDatabase.RunOnOwnThread(_database.ReadTerm).PipeTo(Self,
                    success: term => new LeaderMachine.TermRead(term),
                    failure: _ => new LeaderMachine.TermRead(null));
                break;
            case LeaderMachine.StartReader start:
                if (start.Term > 0)
                    Context.System.Settings.InjectTopLevelFallback(_database.JournalConfig(NameJournal(start.Term)));
                Host.Start(start.Child, Akka.Actor.Props.Create<JournalReader>(NameJournal(start.Term)));
                break;
            case LeaderMachine.Serve serve:
                Serve(serve.Term);
                break;
            case LeaderMachine.EndGateway:
                settings.Gateway.Tell(new GatewayMachine.CloseGateway());
                break;
            case LeaderMachine.StopNode:
                Context.System.Terminate();
                break;
            case LeaderMachine.StopFormerLeader:
                LeaderFencing.StopNode(Context.System);
                break;
            default:
                base.CarryOut(effect);
                break;
        }
    }

    private static string NameJournal(long term) => term == 0 ? "" : $"leader-journal-{term}";

    private void Claim()
    {
        var storage = StorageHealth.Of(Context.System);
        StateDatabase.RunOnOwnThread(settings.Database.Claim).PipeTo(
            Self,
            success: own =>
            {
                storage.RecordSuccessfulRead();
                return new Claimed(own.Database, own.Term);
            },
            failure: e =>
            {
                storage.RecordFailure(e);
                return new LeaderMachine.NotClaimed(e.GetBaseException().Message);
            });
    }

    private void Serve(long term)
    {
        var identity = settings.Identity;
        var hospitals = new RemoteHospitals(() => identity.Roster.Hospitals, settings.Timeout, settings.Clock);
        var nonce = SessionProtocol.GenerateNonce(SecureRandomSource.Instance);
        hospitals.Open(settings.Gateway);
        settings.Gateway.Tell(new GatewayMachine.Open(hospitals, nonce, term));
        var blobs = Host.Start(LeaderMachine.Blobs, BlobStore.Props(_database));
        var context = new HubContext(hospitals, identity)
        {
            KeptSumBytes = settings.KeptSumBytes,
            RoundPause = settings.RoundPause,
            HospitalsHaveDisks = true,
        };
        var services = new HubServices(hospitals, blobs, settings.Clock, context)
        {
            Journal = NameJournal(term),
            Aggregator = settings.Aggregator,
        };
        // The job scheduler stops while its journal is full or unreachable. The supervisor restarts it, and it recovers
        // from its events.
        Host.Start(LeaderMachine.Scheduler, BackoffSupervisor.Props(Backoff.OnStop(
            JobScheduler.Props(services), "scheduler",
            TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(15), 0.2, maxNrOfRetries: -1)));
    }

    /// <summary>Reads the journal once. Parent: the leader. Children: none.</summary>
    private sealed class JournalReader : ReceivePersistentActor
    {
        private readonly IActorRef _leader = Context.Parent;

        public JournalReader(string journal)
        {
            JournalPluginId = journal;
            Recover<RecoveryCompleted>(_ => _leader.Tell(new LeaderMachine.JournalRead(), Self));
        }

        public override string PersistenceId => "warm-up";
    }
}
