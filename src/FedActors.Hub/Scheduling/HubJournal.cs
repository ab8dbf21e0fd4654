using Akka.Actor;
using Akka.Configuration;
using FedActors.Hub.Coordinators;
using FedActors.Hub.RoundSupervisors;
using FedActors.Infrastructure.Storage;
using static FedActors.Infrastructure.Storage.RecordSchema;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// The schema of all events in the hub's journals. An actor system that writes them needs <see cref="Config"/>.
/// </summary>
public sealed class HubJournal(ExtendedActorSystem system) : JournalSerializer(system, Records)
{
    /// <summary>The events. <see cref="ProtocolRecords"/> describes the parts that nodes also send.</summary>
    public static RecordSchema Records { get; } = new(
    [
        Message<FederationEvent.JobOpened>("job-accepted/1", "At", "Job", "Signed", "Roster"),
        Message<FederationEvent.RosterChanged>("roster-changed/1", "At", "Roster"),
        Message<FederationEvent.RevisionRaised>("revision-raised/1", "At", "Revision"),
        Message<FederationEvent.GenerationBegun>("generation-begun/1", "At", "Generation"),
        Message<FederationEvent.OfferMade>("offer-made/1", "At", "Offer"),
        Message<FederationEvent.RoundCommitted>("round-committed/1",
            "At", "Record", "Sum", "Stored", "KeptFrom", "Ledgers", "Link"),
        Message<FederationEvent.AttemptFailed>("attempt-failed/1", "At", "Id", "Number", "Reason", "Dropped"),
        Message<FederationEvent.ProgressStored>("letters-kept/1", "At", "Progress"),
        Message<FederationEvent.ResultReleased>("result-released/1", "At", "Result", "IsFinal"),

        Message<SchedulerEvent.StudyProposed>("study-proposed/1", "At", "Study"),
        Message<SchedulerEvent.JobSubmitted>("job-submitted/1",
            "At", "Job", "Signed", "Readers"),
        Message<SchedulerEvent.ReaderApproved>("reader-approved/1", "At", "Study", "Key"),
        Message<SchedulerEvent.AbortAsked>("abort-asked/1", "At", "Job", "Reason"),
        Message<SchedulerEvent.JobPaused>("job-paused/1", "At", "Job", "Reason"),
        Message<SchedulerEvent.JobResumed>("job-resumed/1", "At", "Job"),
        Message<SchedulerEvent.HospitalSuspended>("hospital-suspended/1", "At", "Hospital", "Reason"),
        Message<SchedulerEvent.HospitalResumed>("hospital-resumed/1", "At", "Hospital"),
        Message<SchedulerEvent.NewestModelAsked>("newest-model-asked/1", "At", "Job"),
        Message<SchedulerEvent.PatientsAdded>("patients-added/1", "At", "Job", "NominalPatients"),
        Message<SchedulerEvent.JobEnded>("job-ended/1",
            "At", "Job", "Stage", "Reason", "Fault", "Progress", "Signers"),
        Message<SchedulerEvent.LedgersWitnessed>("ledgers-seen/1", "At", "Ledgers"),
        Message<SchedulerEvent.RecordsWitnessed>("records-seen/1", "At", "Heads"),
        Message<SchedulerEvent.ReviewAnnounced>("review-announced/1", "At", "Job"),
        Message<SchedulerEvent.ModelExported>("model-exported/1", "At", "Job"),
        Message<SchedulerEvent.ModelDeleted>("model-deleted/1", "At", "Job"),
        Message<SchedulerEvent.SchedulerSnapshot>("scheduler-snapshot/1",
            "At", "Jobs", "Suspended", "Ledgers", "LastEnded", "Studies", "Records"),

        Message<RoundEvent.DealersFixed>("dealers-fixed/1", "At", "Deals", "Dropped"),
        Message<RoundEvent.SurvivorsFixed>("survivors-fixed/1", "At", "Sum", "Iteration", "Stored", "Dropped"),

        Part<GenerationName>("Id", "KeyId", "Members", "MemberKeys"),
        Part<ScheduledJob>(
            "Name", "Signed", "SubmittedAt", "Stage", "Reason", "IsToEnd", "IsPaused", "NominalPatients",
            "Signers", "WantsNewestModel", "Readers", "Repeats", "Fault", "Progress", "IsReviewed", "IsModelDeleted",
            "ExportedAt"),
        Part<JobPace>("Committed", "Since", "PerRound"),
        .. ProtocolRecords.Parts,
    ]);

    /// <summary>Tells Akka to store the events with this serializer.</summary>
    public static Config Config { get; } =
        Bind<HubJournal>(typeof(FederationEvent), typeof(SchedulerEvent), typeof(RoundEvent));

    public override int Identifier => 4102;
}
