using Akka.Actor;
using Akka.Persistence;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Faults;
using FedActors.Infrastructure.Actors;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// A read-only actor that replays a job's journal from its first event, replies and stops. Parent: the job scheduler.
/// Children: none.
/// </summary>
internal sealed class JournalAudit : ReceivePersistentActor
{
    private readonly List<Digest> _links = [];
    private readonly IActorRef _replyTo;
    private FederationState _state = FederationState.Empty;

    public JournalAudit(string journal, string id, IActorRef replyTo)
    {
        JournalPluginId = journal;
        PersistenceId = id;
        _replyTo = replyTo;
        Recover<FederationEvent>(Apply);
        Recover<RecoveryCompleted>(_ =>
        {
            _replyTo.Tell(_links.Count > 0
                ? new SchedulerProtocol.Audited([.. _links])
                : Refused(HubFaults.NothingCommitted, "The journal has no event yet.",
                    "Try again after the job has started."));
            Context.Stop(Self);
        });
    }

    public override string PersistenceId { get; }

    public static Props Props(string journal, string id, IActorRef replyTo) =>
        Akka.Actor.Props.Create<JournalAudit>(journal, id, replyTo);

    private void Apply(FederationEvent @event)
    {
        _state = _state.Apply(@event);
        // The hospitals have rejected the last sum, or the job starts again.
        while (_links.Count > _state.Rounds.Count + 1)
            _links.RemoveAt(_links.Count - 1);
        if (@event is FederationEvent.JobOpened or FederationEvent.RoundCommitted)
            _links.Add(_state.Link);
    }

    // Akka stops the actor after this call.
    protected override void OnRecoveryFailure(Exception reason, object? message = null) => _replyTo.Tell(
        Refused(HubFaults.JournalAltered,
            $"Event {JournalingActor.FindFailedEvent(LastSequenceNr, message)} was altered, or does not follow from "
                + $"the events before it: {reason.Message}",
            "Keep a copy of this database for the investigation. Then restore the last good backup."));

    private SchedulerProtocol.CommandRefused Refused(FaultNumber number, string what, string fix) =>
        new([new Fault(number, what, $"journal of {PersistenceId}", fix)]);
}
