using Akka.Actor;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// The actor that runs each <see cref="AggregationTask"/> for one job on a dedicated thread. Parent: HospitalAgent.
/// Children: none.
/// </summary>
internal sealed class AggregationWorker : ReceiveActor
{
    public AggregationWorker() => Receive<AggregationTask>(task => Sender.Tell(task.Run()));

    public static Props Props() =>
        Akka.Actor.Props.Create<AggregationWorker>().WithDispatcher("fedactors.masking-dispatcher");
}
