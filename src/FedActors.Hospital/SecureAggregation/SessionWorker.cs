using Akka.Actor;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>Runs each <see cref="SessionTask"/> of one job, on a thread of its own. Parent: HospitalAgent. Children:
/// none.</summary>
internal sealed class SessionWorker : ReceiveActor
{
    public SessionWorker() => Receive<SessionTask>(task => Sender.Tell(task.Run()));

    public static Props Props() =>
        Akka.Actor.Props.Create<SessionWorker>().WithDispatcher("fedactors.masking-dispatcher");
}
