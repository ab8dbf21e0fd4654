using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;
using static FedActors.Actors.Storage.RecordSchema;

namespace FedActors.Actors.Storage;

/// <summary>
/// All events of the journals. Their manifests and field numbers are in every database, so they must never change. <see
/// cref="CoreRecords"/> describes the parts that have no line here.
/// </summary>
internal static class JournalSchema
{
    public static RecordSchema Records { get; } = new(CoreRecords.Schema,
        Message<FederationEvent.JobAccepted>("job-accepted/1", "At", "Job", "PlanHash", "Roster", "InitialModel"),
        Message<FederationEvent.RosterChanged>("roster-changed/1", "At", "Roster"),
        Message<FederationEvent.RoundCommitted>("round-committed/1",
            "At", "Record.Id", "Record.Included", "Record.Dropped", "Record.Model", "Record.Loss", "Record.Metrics",
            "Record.TotalWeight", "Record.Saturated", "Record.BytesUp", "Record.BytesDown", "Record.Duration",
            "Record.Sum", "Record.ByHospitals", "Ledgers", "Link?", "Record.Shortened", "Record.Failed"),
        Message<FederationEvent.AttemptFailed>("attempt-failed/1",
            "At", "Id", "Number", "Reason", "Dropped", "Ledgers", "Opened"),

        Message<SchedulerEvent.JobSubmitted>("job-submitted/1", "At", "Job", "Text"),
        Message<SchedulerEvent.AbortAsked>("abort-asked/1", "At", "Job", "Reason"),
        Message<SchedulerEvent.JobPaused>("job-paused/1", "At", "Job", "Reason"),
        Message<SchedulerEvent.JobResumed>("job-resumed/1", "At", "Job"),
        Message<SchedulerEvent.HospitalSuspended>("hospital-suspended/1", "At", "Hospital", "Reason"),
        Message<SchedulerEvent.HospitalResumed>("hospital-resumed/1", "At", "Hospital"),
        Message<SchedulerEvent.StartChosen>("start-chosen/1", "At", "Job", "Start"),
        Message<SchedulerEvent.JobPrepared>(
            "job-prepared/1", "At", "Job", "Meaning", "Sums", "Patients", "DistinctPatients"),
        Message<SchedulerEvent.JobEnded>("job-ended/1", "At", "Job", "Stage", "Reason", "Committed"),

        Message<RoundEvent.Opened>("round-opened/1", "At", "Id", "PlanHash", "Model", "Cohort", "Deadline"),
        Message<RoundEvent.KeysFixed>("keys-fixed/1", "At", "Keys.Session", "Keys.Adverts"),
        Message<RoundEvent.SharesFixed>("shares-fixed/1", "At", "Shares.Session", "Shares.Sharers"),
        Message<RoundEvent.SurvivorSetFixed>("survivor-set-fixed/1",
            "At", "Survivors", "Dropped", "Accumulator", "BytesUp"),
        Message<RoundEvent.Aborted>("round-aborted/1", "At", "Number", "Reason", "Dropped"),

        // None of these events contains a secret. A hospital only writes what it is about to send, or what is public.
        Message<MaskingEvent.MaskedReady>("masked-ready/1",
            "Session = Message.Session", "Spec", "Sharers", "Message.Hospital", "Message.KeysHash",
            "Message.SharersHash", "Message.Vector", "Message.Signature", "Ledgers"),
        Message<MaskingEvent.SurvivorSetSigned>("survivor-set-signed/1",
            "Session = Message.Session", "Hospitals", "Message.Hospital", "Message.KeysHash", "Message.SharersHash",
            "Message.SurvivorsHash", "Message.Model", "Message.Signature"),
        Message<MaskingEvent.SharesReleased>("shares-released/1",
            "Session = Message.Session", "Model", "Hospitals", "Message.Hospital", "Message.SurvivorsHash",
            "Message.Shares", "Message.Signature"),
        Message<MaskingEvent.LedgersWitnessed>("ledgers-witnessed/1", "Ledgers", "Session?"),
        Message<MaskingEvent.ModelKnown>("model-known/1",
            "Training", "Round", "Model", "Parameters", "IsComputed", "Session?"),
        Message<MaskingEvent.SurvivorsCleared>("survivors-cleared/1", "Session?"),

        Part<Core.Rounds.Dropout>("Hospital", "Phase", "Reason", "Detail"),
        Part<SignedLedgerHead>(
            "Hospital", "Scope", "Head.Sequence", "Head.Hash", "Head.Spent.Epsilon", "Head.Spent.Delta", "Signature"),
        Part<RoundSpec>(
            "Training", "Round", "Attempt", "Roster", "Model", "Task", "PreviousSum", "Cohort",
            "Ring.WordBits", "Ring.Coordinates", "Ring.ConstantOne", "Ring.FractionBits", "Ring.Range",
            "Ring.WeightCap", "Ring.NoiseTail",
            "Thresholds.Hospitals", "Thresholds.Corrupt", "Thresholds.Quorum", "Thresholds.MinSurvivors",
            "Graph.Degree", "Graph.Threshold", "Graph.DropoutPercent",
            "Noise.Kind", "Noise.Scale", "Noise.MinHonest",
            "Deadlines.Keys", "Deadlines.Shares", "Deadlines.Masked", "Deadlines.Unmask"));
}
