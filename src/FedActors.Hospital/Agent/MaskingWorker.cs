using Akka.Actor;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Agent;

/// <summary>Runs each <see cref="MaskingTask"/> of a hospital. Parent: HospitalAgent. Children: none.</summary>
public sealed class MaskingWorker : ReceiveActor
{
    public MaskingWorker() => Receive<MaskingTask>(task => Sender.Tell(task.Run()));

    public static Props Props() =>
        Akka.Actor.Props.Create<MaskingWorker>().WithDispatcher("fedactors.masking-dispatcher");

    // Reply, or the agent waits forever.
    protected override void PreRestart(Exception reason, object message)
    {
        if (message is MaskingTask task)
            Sender.Tell(new MaskingTask.Failed(task, UnexpectedError.Locate(reason)));
        base.PreRestart(reason, message);
    }
}
