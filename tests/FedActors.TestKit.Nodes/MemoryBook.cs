using FedActors.Hospital.Approvals;

namespace FedActors.TestKit;

/// <summary>A study log in memory.</summary>
public class MemoryBook : IStoredStudyLog
{
    private readonly Lock _gate = new();
    private volatile StudyLog _studyLog = StudyLog.Empty;

    /// <summary>Everything that was written, in order.</summary>
    public List<StudyEvent> Events { get; } = [];

    public StudyLog Read() => _studyLog;

    public void Write(Func<StudyLog, StudyEvent?> decide)
    {
        lock (_gate)
        {
            if (decide(_studyLog) is { } @event)
                Add(@event);
        }
    }

    /// <summary>Forgets all but the first entries, as an old copy of the disk does.</summary>
    public virtual void GoBackTo(int entries)
    {
        lock (_gate)
        {
            Events.RemoveRange(entries, Events.Count - entries);
            _studyLog = Events.Aggregate(StudyLog.Empty, (studyLog, entry) => studyLog.Apply(entry));
        }
    }

    /// <summary>Writes an event without a check.</summary>
    public virtual void Add(StudyEvent @event)
    {
        lock (_gate)
        {
            _studyLog = _studyLog.Apply(@event);
            Events.Add(@event);
        }
    }
}
