using FedActors.Hospital.Approvals;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>Words the entries of a <see cref="StudyEntry.History"/>, for lists, states, confirmations and errors alike.
/// </summary>
internal static class HistoryText
{
    /// <summary>Who has decided what and when, followed by their reason.</summary>
    public static string Describe(StudyEvent entry, StudyEntry study)
    {
        var what = Summarise(entry, study, FindOfficer(entry));
        var reason = FindReason(entry) is { Length: > 0 } text ? $" Reason: {Sentence.Complete(text)}" : "";
        return Invariant($"{what} on {entry.At.UtcDateTime:yyyy-MM-dd HH:mm} UTC.{reason}");
    }

    /// <summary>What has happened, without a time or a full stop.</summary>
    /// <param name="who">The sentence's subject, if an officer has made the entry.</param>
    public static string Summarise(StudyEvent entry, StudyEntry study, string? who)
    {
        var earlier = study.History.TakeWhile(other => !ReferenceEquals(other, entry));
        return entry switch
        {
            StudyEvent.StudyApproved { Officer: "" } e => "After an opt-out, the node renewed the snapshot with "
                + NumberText.Plural(e.Patients, "patient"),
            StudyEvent.StudyApproved e => $"{who} {NameApproval(earlier, e)} version {e.Version} "
                + $"(snapshot {e.Number}, with {NumberText.Plural(e.Patients, "patient")})",
            StudyEvent.StudyReceived { Study.Plan.IsRetracted: true } e => $"{e.Study.Author} retracted the study",
            StudyEvent.StudyReceived e => $"Version {e.Study.Plan.Version} arrived from {e.Study.Author}",
            StudyEvent.AmendmentRefused e => $"{who} refused version {e.Version}",
            StudyEvent.StudyRefused when earlier.OfType<StudyEvent.StudyApproved>().Any() =>
                $"{who} withdrew from the study",
            StudyEvent.StudyRefused =>
                $"{who} refused version {earlier.OfType<StudyEvent.StudyReceived>().Last().Study.Plan.Version}",
            StudyEvent.JobDecided { IsApproved: true } e => $"{who} approved job {e.Job}",
            StudyEvent.JobDecided e when IsHeld(earlier, e.Job) => $"{who} withheld the result of job {e.Job}",
            StudyEvent.JobDecided e => $"{who} refused job {e.Job}",
            StudyEvent.ResultHeld e => $"The result of job {e.Job} arrived for review",
            StudyEvent.ResultAccepted e => $"{who} released the result of job {e.Job}",
            StudyEvent.Restored { BackupAt: { } taken } =>
                Invariant($"The node was restored from the backup of {taken:u}"),
            StudyEvent.Restored => "The node started from an old copy of its disk",
            _ => throw new ArgumentOutOfRangeException(nameof(entry), entry, "This is not part of a study's history."),
        };
    }

    /// <summary>Null if no officer has made the entry.</summary>
    public static string? FindOfficer(StudyEvent? entry) => entry switch
    {
        StudyEvent.StudyApproved { Officer.Length: > 0 } e => e.Officer,
        StudyEvent.StudyRefused e => e.Officer,
        StudyEvent.AmendmentRefused e => e.Officer,
        StudyEvent.JobDecided e => e.Officer,
        StudyEvent.ResultAccepted e => e.Officer,
        _ => null,
    };

    /// <summary>STUDY.JOB; null if the entry is about the whole study.</summary>
    public static string? FindJob(StudyEvent entry) => entry switch
    {
        StudyEvent.JobDecided e => e.Job,
        StudyEvent.ResultHeld e => e.Job,
        StudyEvent.ResultAccepted e => e.Job,
        _ => null,
    };

    /// <summary>Null unless the entry is a refusal of any kind.</summary>
    public static string? FindReason(StudyEvent? entry) => entry switch
    {
        StudyEvent.StudyRefused e => e.Reason,
        StudyEvent.AmendmentRefused e => e.Reason,
        StudyEvent.JobDecided { IsApproved: false } e => e.Reason,
        _ => null,
    };

    private static string NameApproval(IEnumerable<StudyEvent> history, StudyEvent.StudyApproved approval)
    {
        var before = history.LastOrDefault(
            entry => entry is StudyEvent.StudyApproved or StudyEvent.StudyRefused or StudyEvent.Restored);
        var isRenewal = before is StudyEvent.StudyApproved last && last.Version == approval.Version
            && last.Snapshot != approval.Snapshot;
        return isRenewal ? "renewed the snapshot for" : "approved";
    }

    private static bool IsHeld(IEnumerable<StudyEvent> history, string job) =>
        history.LastOrDefault(entry => FindJob(entry) == job) is StudyEvent.ResultHeld;
}
