using Akka.Actor;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>Runs each <see cref="AggregationTask"/> of one job, on a thread of its own. Parent: HospitalAgent.
/// Children: none.</summary>
internal sealed class AggregationWorker : ReceiveActor
{
    public AggregationWorker() => Receive<AggregationTask>(task => Sender.Tell(task.Run()));

    public static Props Props() =>
        Akka.Actor.Props.Create<AggregationWorker>().WithDispatcher("fedactors.masking-dispatcher");
}
