using Akka.Actor;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.SecureAggregation;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Infrastructure.Actors;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Machines;

namespace FedActors.Hospital.Agent;

/// <summary>
/// The persistent actor that represents one hospital, a client in federated learning. It only hosts the
/// <see cref="HospitalMachine"/>, which makes all decisions, by passing messages in and performing the effects. Parent:
/// the site. Children: a <see cref="StepWorker"/> (local training) and an <see cref="AggregationWorker"/> (secure
/// aggregation) for each job, and one <see cref="StudyWorker"/>. Persistence id: <c>hospital-{id}</c>.
/// </summary>
public sealed class HospitalAgent : JournalingActor
{
    private readonly HospitalSite _site;
    private readonly List<IActorRef> _workers = [];                             // they get the hub's messages
    // the rules that the machine has
    private HospitalPrivacyOptions? _privacy;
    private StudyLog? _studyLog;                                                   // the study log that the machine has

    /// <param name="journalPlugin">The journal for the agent's events; empty for the configured one. Only that one has
    /// snapshots.</param>
    public HospitalAgent(HospitalSite site, string journalPlugin, Func<ISumProtection>? createSumProtection)
        : base(
            new HospitalMachine(site, createSumProtection), site.Privacy?.Clock ?? TimeProvider.System,
            new MachineHost(Context))
    {
        _site = site;
        JournalPluginId = journalPlugin;
        SnapshotPluginId = journalPlugin.Length == 0 ? DatabaseSnapshots.FindPlugin(Context.System) : "";
    }

    public override string PersistenceId => $"hospital-{_site.Hospital.FileName}";

    public static Props Props(
        HospitalSite site, string journalPlugin = "", Func<ISumProtection>? createSumProtection = null) =>
        Akka.Actor.Props.Create<HospitalAgent>(site, journalPlugin, createSumProtection);

    protected override void OnCommand(object message)
    {
        if (message is Terminated stopped)
            _workers.Remove(stopped.ActorRef);
        if (message is MailboxBackpressure.Receipt receipt)
            _ = ConfirmAsync(receipt, [.. _workers]);
        else
            base.OnCommand(message);
    }

    // The data officer's approvals and privacy policy are files, so that they can change while the node is stopped.
    // The agent checks both before every message, and wraps the message in a notice of each change.
    protected override object EnrichInput(object input)
    {
        var studyLog = _site.Studies?.StudyLog.Read();
        if (studyLog is not null && !ReferenceEquals(studyLog, _studyLog))
        {
            _studyLog = studyLog;
            input = new HospitalMachine.StudyLogChanged(studyLog, input);
        }
        var privacy = _site.ReadPrivacy?.Invoke();
        if (privacy is not null && !ReferenceEquals(privacy, _privacy))
        {
            _privacy = privacy;
            input = new HospitalMachine.PolicyChanged(privacy, input);
        }
        return input;
    }

    protected override void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case HospitalMachine.StartExecutor start:
                Host.Start(start.Child, StepWorker.Props(_site));
                break;
            case HospitalMachine.StartAggregationWorker start:
                _workers.Add(Host.Start(start.Child, AggregationWorker.Props()));
                break;
            case HospitalMachine.StartInbox start:
                _workers.Add(Host.Start(start.Child, StudyWorker.Props(_site)));
                break;
            default:
                base.CarryOut(effect);
                break;
        }
    }

    // Backpressure: confirms that the workers have handled all messages so far.
    // An actor answers Identify after all earlier messages, and also if it has stopped.
    private static async Task ConfirmAsync(MailboxBackpressure.Receipt receipt, IActorRef[] workers)
    {
        var question = new Identify(null);
        await Task.WhenAll(workers.Select(worker => worker.Ask<ActorIdentity>(question, CancellationToken.None)));
        receipt.Confirm();
    }
}
