using Akka.Actor;
using FedActors.Hub.Coordinators;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Actors;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Machines;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// The persistent actor that manages a hub's jobs; see <see cref="SchedulerMachine"/>. Parent: the hub. Children: a
/// Coordinator for each unfinished job, and a short-lived one for each query about a finished job. Persistence id:
/// <c>scheduler</c>.
/// </summary>
public sealed class JobScheduler : JournalingActor
{
    private readonly HubServices _hub;

    public JobScheduler(HubServices hub)
        : base(new SchedulerMachine(hub.Context), hub.Clock, new HubMachineHost(Context, hub))
    {
        _hub = hub;
        JournalPluginId = hub.Journal;
        SnapshotPluginId = DatabaseSnapshots.FindPlugin(Context.System);
    }

    public override string PersistenceId => "scheduler";

    public static Props Props(HubServices hub) => Akka.Actor.Props.Create<JobScheduler>(hub);

    protected override void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case SchedulerMachine.StartCoordinator start:
                Host.Start(start.Child, Coordinator.Props(_hub, SchedulerMachine.NameJournal(start.Job)));
                break;
            case SchedulerMachine.StartAudit audit:
                var journal = SchedulerMachine.NameJournal(audit.Job);
                Host.Start(audit.Child, JournalAudit.Props(_hub.Journal, journal, Host.Find(audit.ReplyTo)));
                break;
            case SchedulerMachine.SetSuspended suspended:
                _hub.Hospitals.Suspend(suspended.Hospitals);
                break;
            case SchedulerMachine.CountAttempt { Committed: { } record }:
                NodeMetrics.RecordCommit(record);
                break;
            case SchedulerMachine.CountAttempt:
                NodeMetrics.RecordFailure();
                break;
            default:
                base.CarryOut(effect);
                break;
        }
    }
}
