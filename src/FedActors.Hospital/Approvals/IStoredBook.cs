using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Approvals;

/// <summary>A <see cref="StudyBook"/> on a disk. The node and the officer's commands write it at the same time.
/// Thread-safe.</summary>
public interface IStoredBook
{
    /// <summary>The book as it is now. It is the same object until somebody adds an event.</summary>
    StudyBook Read();

    /// <summary>Adds an event durably. Nobody else writes between the decision and the event.</summary>
    /// <param name="decide">Gets the current book. Returns null to write nothing.</param>
    /// <exception cref="FaultException">FA-8111: the book is damaged, or cannot be written.</exception>
    void Write(Func<StudyBook, StudyEvent?> decide);
}
