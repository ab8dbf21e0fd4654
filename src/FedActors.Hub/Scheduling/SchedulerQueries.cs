using System.Collections.Immutable;
using FedActors.Hub.Blobs;
using FedActors.Hub.Coordinators;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using static FedActors.Hub.Scheduling.SchedulerProtocol;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Answers user queries about studies, jobs and hospitals, and accepts subscriptions. It records no events.
/// </summary>
internal sealed class SchedulerQueries(SchedulerMachine scheduler)
{
    private SchedulerState State => scheduler.State;

    private ReactionBuilder Effects => scheduler.Effects;

    public void Handle(object query, Peer sender)
    {
        switch (query)
        {
            case Follow:
                scheduler.Follower = sender;
                break;
            case WhenEnded:
                scheduler.Queue.NotifyWhenAllEnded(sender);
                break;
            case UpdatesRequested wanted:
                scheduler.Queue.NotifyOfNews(wanted.Job, sender);
                break;
            case StudiesRequested:
                scheduler.Relay.ShowStudies(sender);
                break;
            case CatalogRequested:
                scheduler.Relay.ShowDatasets(sender);
                break;
            case ViewRequested:
                Effects.Send(sender, Describe());
                break;
            case Ask ask when scheduler.Queue.Find(ask.Job) is { } launcher:
                Effects.Forward(launcher.Coordinator, ask.Question, sender);
                break;
            case Ask ask:
                AskJournal(ask.Job, ask.Question, sender);
                break;
            case BlobRequested wanted:
                Effects.Forward(Peer.Blobs, new BlobProtocol.Get(wanted.Name), sender);
                break;
            case WrappedKeysRequested wanted:
                scheduler.Releases.Ask(wanted, State.Find(wanted.Job)!.Signers, sender);
                break;
            case AuditRequested wanted:
                Effects.Add(new SchedulerMachine.StartAudit(scheduler.NameChild("audit"), wanted.Job, sender));
                break;
        }
    }

    private View Describe()
    {
        var connections = scheduler.Hub.Hospitals;
        var hospitals = connections.Members.Select(hospital =>
            connections.Describe(hospital) with { Suspended = State.Suspended.GetValueOrDefault(hospital) });
        return new View([.. State.Jobs.Select(Describe)], [.. hospitals])
        {
            Timeout = connections.Timeout,
            Studies = [.. State.Studies],
            Ledgers = State.Witness,
        };
    }

    private JobView Describe(ScheduledJob job)
    {
        var view = new JobView(job, job.Stage) { Progress = job.Progress };
        return scheduler.Queue.Find(job.Name)?.Complete(view) ?? view;
    }

    // The coordinator lives only for this question.
    private void AskJournal(string job, IWireMessage question, Peer replyTo)
    {
        var reader = scheduler.NameChild("reader");
        Effects.Add(new SchedulerMachine.StartCoordinator(reader, job));
        Effects.Forward(reader, question, replyTo);
        Effects.Send(reader, new JobProtocol.Dismiss());
    }
}
