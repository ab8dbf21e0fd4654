using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace FedActors.TestKit;

/// <summary>
/// An in-memory journal that fails as <see cref="JournalFaults"/> specifies. A write is one Persist or PersistAll. A
/// failed write acts like a dead disk: its batch is not stored, and the actor stops (OnPersistFailure). A rejected
/// write acts like an unserializable event: it is not stored, and the actor continues (OnPersistRejected).
/// </summary>
public sealed class FaultyJournal : MemoryJournal
{
    private readonly JournalFaults _faults = JournalFaults.Of(Context.System);

    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        await _faults.WhenReadable(persistenceId);
        return await base.ReadHighestSequenceNrAsync(persistenceId, fromSequenceNr, cancellationToken);
    }

    protected override async Task<IImmutableList<Exception>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        var writes = messages.ToList();
        var verdicts = writes.ConvertAll(_faults.Judge);
        if (verdicts.Contains(JournalFaults.Verdict.Fail))
            throw new InjectedFaultException("write failed, as the test asked");

        var accepted = writes.Where((_, index) => verdicts[index] == JournalFaults.Verdict.Store).ToList();
        await base.WriteMessagesAsync(accepted, cancellationToken);
        return accepted.Count == writes.Count
            ? null
            : verdicts.Select<JournalFaults.Verdict, Exception>(verdict => verdict == JournalFaults.Verdict.Reject
                ? new InjectedFaultException("write rejected, as the test asked")
                : null!).ToImmutableList();
    }
}

/// <summary>
/// Specifies which writes of a system's <see cref="FaultyJournal"/> fail. Each fault fires once or a given number of
/// times. After that, the journal works again.
/// </summary>
public sealed class JournalFaults : IExtension
{
    private readonly Lock _gate = new();
    private readonly List<Rule> _rules = [];
    private (string Id, TaskCompletionSource IsAsked, Task Until)? _held;

    internal enum Verdict { Store, Reject, Fail }

    public static JournalFaults Of(ActorSystem system) => system.WithExtension<JournalFaults, Provider>();

    /// <summary>Fails the <paramref name="nth"/> write from now; the next one is the first.</summary>
    public void FailWrite(int nth = 1) => Add(Verdict.Fail, _ => true, nth - 1, 1);

    /// <summary>Rejects the <paramref name="nth"/> write from now; the next one is the first.</summary>
    public void RejectWrite(int nth = 1) => Add(Verdict.Reject, _ => true, nth - 1, 1);

    /// <summary>Fails writes that hold an event for which <paramref name="when"/> is true.</summary>
    /// <param name="when">Gets the event as the actor persisted it, without tags.</param>
    /// <param name="times">How many matching writes are affected.</param>
    public void FailWrites(Func<object, bool> when, int times = int.MaxValue) => Add(Verdict.Fail, when, 0, times);

    /// <inheritdoc cref="FailWrites"/>
    public void RejectWrites(Func<object, bool> when, int times = int.MaxValue) => Add(Verdict.Reject, when, 0, times);

    /// <summary>Blocks reads of one persistence id until <paramref name="until"/> completes.</summary>
    /// <returns>A task that completes when a read is attempted.</returns>
    public Task HoldReading(string persistenceId, Task until)
    {
        var isAsked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
            _held = (persistenceId, isAsked, until);
        return isAsked.Task;
    }

    /// <summary>Removes all faults, so that the journal works again.</summary>
    public void Recover()
    {
        lock (_gate)
            _rules.Clear();
    }

    internal Task WhenReadable(string persistenceId)
    {
        lock (_gate)
        {
            if (_held is not { } held || held.Id != persistenceId)
                return Task.CompletedTask;
            held.IsAsked.TrySetResult();
            return held.Until;
        }
    }

    internal Verdict Judge(AtomicWrite write)
    {
        var events = ((IEnumerable<IPersistentRepresentation>)write.Payload)
            .Select(item => item.Payload is Tagged tagged ? tagged.Payload : item.Payload)
            .ToList();
        lock (_gate)
        {
            var verdict = Verdict.Store;
            foreach (var rule in _rules.Where(rule => events.Exists(@event => rule.When(@event))))
                if (rule.Skip > 0)
                    rule.Skip--;
                else if (rule.Times > 0)
                {
                    rule.Times--;
                    verdict = verdict > rule.Verdict ? verdict : rule.Verdict;
                }
            return verdict;
        }
    }

    private void Add(Verdict verdict, Func<object, bool> when, int skip, int times)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(skip);
        lock (_gate)
            _rules.Add(new Rule { Verdict = verdict, When = when, Skip = skip, Times = times });
    }

    private sealed class Rule
    {
        public required Verdict Verdict { get; init; }

        public required Func<object, bool> When { get; init; }

        public required int Skip { get; set; }

        public required int Times { get; set; }
    }

    private sealed class Provider : ExtensionIdProvider<JournalFaults>
    {
        public override JournalFaults CreateExtension(ExtendedActorSystem system) => new();
    }
}

/// <summary>A failure that a test injected on purpose.</summary>
public sealed class InjectedFaultException(string message) : Exception(message);
