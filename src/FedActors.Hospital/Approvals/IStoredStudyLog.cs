using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Approvals;

/// <summary>
/// A <see cref="StudyLog"/> stored on disk, which the node and the officer's commands can write concurrently.
/// Thread-safe.
/// </summary>
public interface IStoredStudyLog
{
    /// <summary>The study log as it is now. It is the same object until somebody adds an event.</summary>
    StudyLog Read();

    /// <summary>Adds an event durably. Nobody else writes between the decision and the event.</summary>
    /// <param name="decide">Gets the current study log. Returns null to write nothing.</param>
    /// <exception cref="FaultException">FA-8111: the study log is damaged, or cannot be written.</exception>
    void Write(Func<StudyLog, StudyEvent?> decide);
}
