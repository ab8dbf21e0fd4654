using Akka.Actor;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Sessions;
using FedActors.Protocol.Machines;
using FedActors.Runtime.Actors;
using FedActors.Runtime.Storage;

namespace FedActors.Hospital.Agent;

/// <summary>
/// One hospital: see <see cref="HospitalMachine"/>. Parent: the site. Children: a StepWorker and a SessionWorker for
/// each job, and one StudyWorker. Persistence id: <c>hospital-{id}</c>.
/// </summary>
public sealed class HospitalAgent : JournalingActor
{
    private readonly HospitalSite _site;
    private readonly List<IActorRef> _workers = [];                             // they get the hub's messages
    private SitePrivacy? _privacy;                                              // the rules that the machine has
    private StudyBook? _book;                                                   // the book that the machine has

    /// <param name="journalPlugin">The journal for the agent's events; empty for the configured one. Only that one has
    /// snapshots.</param>
    public HospitalAgent(HospitalSite site, string journalPlugin)
        : base(new HospitalMachine(site), site.Privacy?.Clock ?? TimeProvider.System, new MachineHost(Context))
    {
        _site = site;
        JournalPluginId = journalPlugin;
        SnapshotPluginId = journalPlugin.Length == 0 ? DatabaseSnapshots.FindPlugin(Context.System) : "";
    }

    public override string PersistenceId => $"hospital-{_site.Hospital.FileName}";

    public static Props Props(HospitalSite site, string journalPlugin = "") =>
        Akka.Actor.Props.Create<HospitalAgent>(site, journalPlugin);

    protected override void OnCommand(object message)
    {
        if (message is Terminated stopped)
            _workers.Remove(stopped.ActorRef);
        if (message is Backlog.Receipt receipt)
            _ = ConfirmAsync(receipt, [.. _workers]);
        else
            base.OnCommand(message);
    }

    // The data officer writes files, so a decision also counts if the node is stopped.
    // The agent looks before every message.
    protected override object AddNews(object input)
    {
        if (_site.Studies?.Book.Read() is { } book && !ReferenceEquals(book, _book))
            input = new HospitalMachine.BookChanged(_book = book, input);
        if (_site.ReadPrivacy?.Invoke() is not { } privacy || ReferenceEquals(privacy, _privacy))
            return input;
        _privacy = privacy;
        return new HospitalMachine.PolicyChanged(privacy, input);
    }

    protected override void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case HospitalMachine.StartTrainer start:
                Host.Start(start.Child, StepWorker.Props(_site));
                break;
            case HospitalMachine.StartSessions start:
                _workers.Add(Host.Start(start.Child, SessionWorker.Props()));
                break;
            case HospitalMachine.StartInbox start:
                _workers.Add(Host.Start(start.Child, StudyWorker.Props(_site)));
                break;
            default:
                base.CarryOut(effect);
                break;
        }
    }

    // An actor answers Identify after all earlier messages, and also if it has stopped.
    private static async Task ConfirmAsync(Backlog.Receipt receipt, IActorRef[] workers)
    {
        var question = new Identify(null);
        await Task.WhenAll(workers.Select(worker => worker.Ask<ActorIdentity>(question, CancellationToken.None)));
        receipt.Confirm();
    }
}
