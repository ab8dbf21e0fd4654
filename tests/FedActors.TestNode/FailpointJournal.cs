using System.Collections.Immutable;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Sql.Journal;
using FedActors.Actors.Storage;

namespace FedActors.TestNode;

/// <summary>A node's journal in a file, with failpoints.</summary>
public sealed class FailpointFile(Config config) : FileJournal(config)
{
    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
        FailpointJournal.WriteAsync(
            Context.System, messages, writes => base.WriteMessagesAsync(writes, cancellationToken));
}

/// <summary>A node's journal on a server, with failpoints.</summary>
public sealed class FailpointServer(Config config) : SqlWriteJournal(config)
{
    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
        FailpointJournal.WriteAsync(
            Context.System, messages, writes => base.WriteMessagesAsync(writes, cancellationToken));
}

/// <summary>
/// Checks for a <see cref="Failpoint"/> before and after each journal write. Appends the persistence id and sequence
/// number of each acknowledged event as a line to the file named by <c>FEDACTORS_ACKNOWLEDGED</c>.
/// </summary>
public static class FailpointJournal
{
    private static readonly string? Acknowledged = Environment.GetEnvironmentVariable("FEDACTORS_ACKNOWLEDGED");

    // A process may have several journals. The lock keeps their lines from interleaving.
    private static readonly Lock Gate = new();

    private static readonly ImmutableDictionary<Type, string> Names =
        JournalSerializer.Manifests.ToImmutableDictionary(pair => pair.Value, pair => NameOf(pair.Key));

    /// <summary>Turns a manifest such as <c>round-opened/1</c> into a name such as <c>RoundOpened</c>.</summary>
    public static string NameOf(string manifest) =>
        string.Concat(manifest.Split('/')[0].Split('-').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));

    internal static async Task<IImmutableList<Exception>> WriteAsync(
        ActorSystem system, IEnumerable<AtomicWrite> messages,
        Func<IEnumerable<AtomicWrite>, Task<IImmutableList<Exception>>> write)
    {
        var writes = messages.ToList();
        var items = writes.SelectMany(one => (IEnumerable<IPersistentRepresentation>)one.Payload).ToList();
        var names = items.ConvertAll(item =>
            Names.GetValueOrDefault((item.Payload is Tagged tagged ? tagged.Payload : item.Payload).GetType(), ""));
        var answered = new TaskCompletionSource();
        if (Failpoint.StopsBefore(names))
            HoldShutdown(system, answered.Task);
        IImmutableList<Exception> result;
        try
        {
            Failpoint.Reach("before", names);
            result = await write(writes);
        }
        finally
        {
            answered.SetResult();
        }
        Failpoint.Reach("after", names);
        if (Acknowledged is not null)
        {
            lock (Gate)
                File.AppendAllLines(Acknowledged, items.Select(item => $"{item.PersistenceId} {item.SequenceNr}"));
        }
        return result;
    }

    // A node that wakes up outside its cluster shuts down within seconds, and cancels its writes. A test must see the
    // database's answer to the suspended write, however slow the machine is.
    private static void HoldShutdown(ActorSystem system, Task answered) =>
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "suspended-write", () =>
        {
            // Akka would wait only a few seconds for a returned task.
            answered.Wait();
            return Task.FromResult(Done.Instance);
        });
}
