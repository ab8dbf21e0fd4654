using FedActors.Hospital.Approvals;

namespace FedActors.TestKit;

/// <summary>A book of studies in memory.</summary>
public class MemoryBook : IStoredBook
{
    private readonly Lock _gate = new();
    private volatile StudyBook _book = StudyBook.Empty;

    /// <summary>Everything that was written, in order.</summary>
    public List<StudyEvent> Events { get; } = [];

    public StudyBook Read() => _book;

    public void Write(Func<StudyBook, StudyEvent?> decide)
    {
        lock (_gate)
        {
            if (decide(_book) is { } @event)
                Add(@event);
        }
    }

    /// <summary>Forgets all but the first entries, as an old copy of the disk does.</summary>
    public virtual void GoBackTo(int entries)
    {
        lock (_gate)
        {
            Events.RemoveRange(entries, Events.Count - entries);
            _book = Events.Aggregate(StudyBook.Empty, (book, entry) => book.Apply(entry));
        }
    }

    /// <summary>Writes an event without a check.</summary>
    public virtual void Add(StudyEvent @event)
    {
        lock (_gate)
        {
            _book = _book.Apply(@event);
            Events.Add(@event);
        }
    }
}
