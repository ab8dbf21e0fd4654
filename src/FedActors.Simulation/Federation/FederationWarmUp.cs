using Akka.Actor;
using Akka.Persistence;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Storage;

namespace FedActors.Simulation.Federation;

/// <summary>The first actor system of a process spends seconds loading code, most of it for the journal.</summary>
internal static class FederationWarmUp
{
    private static int _hasBegun;

    /// <summary>Writes a made-up event on another thread, once, so that the caller can read the patients meanwhile.
    /// </summary>
    /// <param name="hasJournal">Whether the real job will keep its journal in a file.</param>
    public static void Begin(bool hasJournal)
    {
        if (Interlocked.Exchange(ref _hasBegun, 1) == 0)
            _ = Task.Run(() => WriteOnceAsync(hasJournal ? SqliteDatabase.InSharedMemory() : StateDatabase.InMemory));
    }

    private static async Task WriteOnceAsync(StateDatabase database)
    {
        await using var keptAlive = database.Connect();
        var system = SimulationSystem.Create(database);
        await system.ActorOf(Props.Create<Writer>()).Ask(new SchedulerEvent.HospitalResumed(default, new("a")));
        await system.Terminate();
    }

    private sealed class Writer : ReceivePersistentActor
    {
        public Writer() => Command<SchedulerEvent>(@event => PersistAll([@event], written => Sender.Tell(written)));

        public override string PersistenceId => "warm-up";
    }
}
