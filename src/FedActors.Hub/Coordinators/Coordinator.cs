using Akka.Actor;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Actors;
using FedActors.Protocol.Machines;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// The persistent actor that runs one federated job, round after round. <see cref="CoordinatorMachine"/> makes its
/// decisions. Parent: JobScheduler. Children: one RoundSupervisor at a time. Persistence id: <c>coordinator-{job}</c>.
/// </summary>
internal sealed class Coordinator : JournalingActor
{
    private readonly HubServices _hub;

    public Coordinator(HubServices hub, string id)
        : base(new CoordinatorMachine(hub.Context, id), hub.Clock, new HubMachineHost(Context, hub))
    {
        _hub = hub;
        PersistenceId = id;
        JournalPluginId = hub.Journal;
    }

    public override string PersistenceId { get; }

    public static Props Props(HubServices hub, string id) => Akka.Actor.Props.Create<Coordinator>(hub, id);

    protected override SupervisorStrategy SupervisorStrategy() => Host.CreateStopAndNotifyStrategy();

    protected override void CarryOut(Effect effect)
    {
        if (effect is CoordinatorMachine.StartSupervisor start)
            StartSupervisor(start);
        else
            base.CarryOut(effect);
    }

    // The federation's members must not change during an attempt, so the supervisor gets a snapshot of them.
    private void StartSupervisor(CoordinatorMachine.StartSupervisor start)
    {
        var context = _hub.Context with { Identity = _hub.Context.Identity.WithFixedRoster() };
        Host.Start(start.Child, RoundSupervisor.Props(start.Offer, start.IsMeasured, _hub with { Context = context }));
    }
}
