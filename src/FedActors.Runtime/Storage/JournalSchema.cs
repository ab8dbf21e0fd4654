using FedActors.Protocol.SecureSum;
using static FedActors.Runtime.Storage.RecordSchema;

namespace FedActors.Runtime.Storage;

/// <summary>
/// All events of the journals. <see cref="CoreRecords"/> describes the parts that nodes also send to each other.
/// </summary>
internal static class JournalSchema
{
    public static RecordSchema Records { get; } = new(
    [
        Message<FederationEvent.JobAccepted>("job-accepted/1", "At", "Job", "PlanHash", "Roster", "InitialModel"),
        Message<FederationEvent.RosterChanged>("roster-changed/1", "At", "Roster"),
        Message<FederationEvent.RoundCommitted>("round-committed/1", "At", "Record", "Ledgers", "Link"),
        Message<FederationEvent.AttemptFailed>("attempt-failed/1",
            "At", "Id", "Number", "Reason", "Dropped", "Ledgers"),
        Message<FederationEvent.ResultSigned>("result-signed/1", "At", "Evidence"),

        Message<SchedulerEvent.StudyProposed>("study-proposed/1", "At", "Study"),
        Message<SchedulerEvent.JobSubmitted>("job-submitted/1",
            "At", "Job", "Signed", "GivenStart", "UploadBytes", "Readers"),
        Message<SchedulerEvent.ReaderApproved>("reader-approved/1", "At", "Study", "Key"),
        Message<SchedulerEvent.AbortAsked>("abort-asked/1", "At", "Job", "Reason"),
        Message<SchedulerEvent.JobPaused>("job-paused/1", "At", "Job", "Reason"),
        Message<SchedulerEvent.JobResumed>("job-resumed/1", "At", "Job"),
        Message<SchedulerEvent.HospitalSuspended>("hospital-suspended/1", "At", "Hospital", "Reason"),
        Message<SchedulerEvent.HospitalResumed>("hospital-resumed/1", "At", "Hospital"),
        Message<SchedulerEvent.StartChosen>("start-chosen/1", "At", "Job", "Start"),
        Message<SchedulerEvent.JobPrepared>(
            "job-prepared/1", "At", "Job", "Meaning", "Patients", "DistinctPatients"),
        Message<SchedulerEvent.JobEnded>("job-ended/1",
            "At", "Job", "Stage", "Reason", "Number", "Progress", "Result", "Model"),
        Message<SchedulerEvent.LedgersWitnessed>("ledgers-seen/1", "At", "Ledgers"),
        Message<SchedulerEvent.Snapshot>("scheduler-snapshot/1",
            "At", "Jobs", "Suspended", "Ledgers", "LastEnded", "Studies"),

        Message<RoundEvent.Opened>("round-opened/1", "At", "Id", "PlanHash", "Model", "Cohort", "Deadline"),
        Message<RoundEvent.KeysFixed>("keys-fixed/1", "At", "Keys"),
        Message<RoundEvent.SharesFixed>("shares-fixed/1", "At", "Shares"),
        Message<RoundEvent.SurvivorSetFixed>("survivor-set-fixed/1",
            "At", "Survivors", "Dropped", "Accumulator", "BytesUp"),
        Message<RoundEvent.Aborted>("round-aborted/1", "At", "Number", "Reason", "Dropped"),

        // None of these events contains a secret. A hospital only writes what it is about to send, or what is public.
        Message<MaskingEvent.MaskedReady>("masked-ready/1", "Session", "Spec", "Sharers", "Message", "Ledgers", "Job"),
        Message<MaskingEvent.SurvivorSetSigned>("survivor-set-signed/1", "Session", "Hospitals", "Message"),
        Message<MaskingEvent.SharesReleased>("shares-released/1", "Session", "Model", "Hospitals", "Message"),
        Message<MaskingEvent.LedgersWitnessed>("ledgers-witnessed/1", "Session", "Ledgers"),
        Message<MaskingEvent.ModelKnown>("model-known/1",
            "Session", "Training", "Round", "Model", "Parameters", "IsComputed", "Trained"),
        Message<MaskingEvent.SessionsClosed>("sessions-closed/1", "Session", "Job"),
        Message<MaskingEvent.Snapshot>("hospital-snapshot/1",
            "Session", "Ledgers", "Models", "Parameters", "Attempts", "Masked", "Signed", "Released"),

        Part<Core.Studies.ResultEvidence>("Claim", "Answers", "Members"),
        Part<Core.Studies.ResultClaim>("Study", "Job", "Result", "Model"),
        Part<ScheduledJob>(
            "Name", "Signed", "SubmittedAt", "Stage", "Reason", "IsToEnd", "IsPaused", "Start", "Prepared", "Result",
            "GivenStart", "Number", "Progress", "UploadBytes", "Readers", "Model", "Repeats"),
        Part<JobProgress>("Committed", "Since", "PerRound"),
        Part<LastMasked>("Training", "Round", "Attempt"),

        // A journal stores a message only as a part of an event.
        .. CoreRecords.Lines.Select(line => line with { Manifest = "" }),
    ]);
}
