using Akka.Configuration;
using Akka.Dispatch;

namespace FedActors.Infrastructure.Actors;

/// <summary>
/// A single-threaded dispatcher executor that sleeps as soon as it runs out of work. Akka's own dedicated threads spin
/// first, which cost a tenth of a small round's CPU time.
/// </summary>
internal sealed class NonSpinningExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new Worker(id);

    /// <summary>A type of dispatcher that gives each actor such a thread of its own.</summary>
    public sealed class Pinned(Config config, IDispatcherPrerequisites prerequisites)
        : MessageDispatcherConfigurator(config, prerequisites)
    {
        public override MessageDispatcher Dispatcher() => new PinnedDispatcher(
            this, Config.GetString("id"), Config.GetInt("throughput"), throughputDeadlineTime: null,
            new NonSpinningExecutor(Config, Prerequisites), Config.GetTimeSpan("shutdown-timeout"));
    }

    private sealed class Worker : ExecutorService
    {
        private readonly Queue<IRunnable> _waiting = [];                        // also the lock
        private bool _isShutDown;

        public Worker(string id) : base(id) => new Thread(Work) { Name = id, IsBackground = true }.UnsafeStart();

        public override void Execute(IRunnable run)
        {
            lock (_waiting)
            {
                // The dispatcher then tries again, with a new executor.
                if (_isShutDown)
                    throw new RejectedExecutionException($"The thread of {Id} has ended.");
                _waiting.Enqueue(run);
                Monitor.Pulse(_waiting);
            }
        }

        public override void Shutdown()
        {
            lock (_waiting)
            {
                _isShutDown = true;
                Monitor.Pulse(_waiting);
            }
        }

        private void Work()
        {
            while (Take() is { } next)
                next.Run();
        }

        // Null if the executor is shut down, and all its work is done.
        private IRunnable? Take()
        {
            lock (_waiting)
            {
                while (_waiting.Count == 0 && !_isShutDown)
                    Monitor.Wait(_waiting);
                return _waiting.TryDequeue(out var next) ? next : null;
            }
        }
    }
}
