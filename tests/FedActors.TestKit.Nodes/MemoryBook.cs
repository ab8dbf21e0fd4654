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
