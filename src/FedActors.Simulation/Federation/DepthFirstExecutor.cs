using Akka.Configuration;
using Akka.Dispatch;

namespace FedActors.Simulation.Federation;

/// <summary>Runs actors on the thread pool, but prefers the actor that the current thread has just sent a message to.
/// So a hospital finishes its round while its data are in the processor's cache. Idle threads steal the other
/// hospitals.</summary>
internal sealed class DepthFirstExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new LocalQueues(id);

    private sealed class LocalQueues(string id) : ExecutorService(id)
    {
        public override void Execute(IRunnable run) => ThreadPool.UnsafeQueueUserWorkItem(run, preferLocal: true);

        public override void Shutdown() { }
    }
}
