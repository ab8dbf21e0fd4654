using Akka.Actor;
using Akka.Configuration;
using FedActors.Hub.Jobs;
using FedActors.Hub.Rounds;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Storage;
using static FedActors.Runtime.Storage.RecordSchema;

namespace FedActors.Hub.Scheduling;

/// <summary>All events of the hub's journals. An actor system that writes them needs <see cref="Config"/>.</summary>
public sealed class HubJournal(ExtendedActorSystem system) : JournalSerializer(system, Records)
{
    /// <summary>The events. <see cref="ProtocolRecords"/> describes the parts that nodes also send.</summary>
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
            "At", "Job", "Signed", "GivenStart", "UploadBytes", "Readers", "Inherited"),
        Message<SchedulerEvent.ReaderApproved>("reader-approved/1", "At", "Study", "Key"),
        Message<SchedulerEvent.AbortAsked>("abort-asked/1", "At", "Job", "Reason"),
        Message<SchedulerEvent.JobPaused>("job-paused/1", "At", "Job", "Reason"),
        Message<SchedulerEvent.JobResumed>("job-resumed/1", "At", "Job"),
        Message<SchedulerEvent.HospitalSuspended>("hospital-suspended/1", "At", "Hospital", "Reason"),
        Message<SchedulerEvent.HospitalResumed>("hospital-resumed/1", "At", "Hospital"),
        Message<SchedulerEvent.StartChosen>("start-chosen/1", "At", "Job", "Start"),
        Message<SchedulerEvent.ModelDescribed>("model-described/1", "At", "Job", "Description"),
        Message<SchedulerEvent.PatientsAdded>("patients-added/1", "At", "Job", "NominalPatients"),
        Message<SchedulerEvent.JobEnded>("job-ended/1",
            "At", "Job", "Stage", "Reason", "Fault", "Progress", "Result", "Model"),
        Message<SchedulerEvent.LedgersWitnessed>("ledgers-seen/1", "At", "Ledgers"),
        Message<SchedulerEvent.Snapshot>("scheduler-snapshot/1",
            "At", "Jobs", "Suspended", "Ledgers", "LastEnded", "Studies"),

        Message<RoundEvent.Opened>("round-opened/1", "At", "Id", "PlanHash", "Model", "Cohort", "Shape", "Deadline"),
        Message<RoundEvent.KeysFixed>("keys-fixed/1", "At", "Keys"),
        Message<RoundEvent.SharesFixed>("shares-fixed/1", "At", "Shares"),
        Message<RoundEvent.SurvivorSetFixed>("survivor-set-fixed/1",
            "At", "Survivors", "Dropped", "Accumulator", "BytesUp"),
        Message<RoundEvent.Aborted>("round-aborted/1", "At", "Number", "Reason", "Dropped"),

        Part<ResultEvidence>("Claim", "Answers", "Members"),
        Part<ResultClaim>("Study", "Job", "Result", "Model"),
        Part<ScheduledJob>(
            "Name", "Signed", "SubmittedAt", "Stage", "Reason", "IsToEnd", "IsPaused", "Start", "Inherited",
            "NominalPatients", "Description", "Result", "GivenStart", "UploadBytes", "Readers", "Model", "Repeats",
            "Fault", "Progress"),
        Part<JobProgress>("Committed", "Since", "PerRound"),
        .. ProtocolRecords.Parts,
    ]);

    /// <summary>Tells Akka to store the events with this serializer.</summary>
    public static Config Config { get; } =
        Bind<HubJournal>(typeof(FederationEvent), typeof(SchedulerEvent), typeof(RoundEvent));

    public override int Identifier => 4102;
}
