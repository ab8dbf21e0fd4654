using Akka.Actor;
using Akka.Event;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Actors;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Agent;

/// <summary>
/// The actor that runs a hospital's <see cref="StudyInbox"/> on a dedicated thread, because the inbox blocks on the
/// disk. If it fails, the hub asks again. Parent: HospitalAgent. Children: none.
/// </summary>
internal sealed class StudyWorker : ReceiveActor
{
    public StudyWorker(HospitalSite site)
    {
        var log = Context.GetLogger();
        var inbox = new StudyInbox(site, line => MachineHost.Write(log, line));
        Receive<StudyProtocol.IStudyQuestion>(question =>
        {
            if (inbox.Receive(question) is { } answer)
                Sender.Tell(answer);
        });
        Receive<RollbackDetector.Turn>(turn => Sender.Tell(site.RollbackDetector!.Exchange(turn.Shown)));
    }

    public static Props Props(HospitalSite site) =>
        Akka.Actor.Props.Create<StudyWorker>(site).WithDispatcher("fedactors.storage-dispatcher");
}
