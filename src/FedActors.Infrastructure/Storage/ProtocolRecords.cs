using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.RoundProtocol;
using static FedActors.Protocol.Messages.WitnessProtocol;
using static FedActors.Infrastructure.Storage.RecordSchema;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// The schema entries for the Protocol project's messages and their nested records, shared by the wire format and the
/// journals.
/// </summary>
public static class ProtocolRecords
{
    public static ImmutableArray<SchemaLine> Lines { get; } =
    [
        Message<KeyProtocol.AnnouncementRequested>(
            "hello-wanted/1", "Id", "Ticket", "Job", "NominalPatients", "Ledgers", "Submission", "Revision"),
        Message<KeyProtocol.AnnouncementSent>("hello-sent/1", "Id", "Ticket", "Announcement", "Revision"),
        Message<KeyProtocol.Members>("members/1", "Id", "Announcements"),
        Message<KeyProtocol.Keys>("keys/1", "Id", "Hospital", "Generation", "KeyId", "Envelopes"),
        Message<KeyProtocol.AllKeys>("all-keys/1", "Id", "Generation", "Envelopes"),
        Part<KeyAnnouncement>("Job", "Hospital", "Key", "LastRound", "Reviews", "Ledger", "Signature"),
        Part<HybridPublicKey>("Curve", "Lattice"),
        Part<KeyEnvelope>("From", "To", "Ciphertext", "Box", "KeyId", "Signature", "Heads"),

        Message<Offered>("offered/1", "Offer", "Stage", "Previous", "Reported"),
        Message<Ready>("ready/1", "Id", "Hospital"),
        Message<Queued>("queued/1", "Id", "Hospital"),
        Message<Declined>("declined/1", "Id", "Hospital", "Reason", "Detail", "Number", "Subject", "Ledger"),
        Message<Upload>("upload/1", "Id", "View", "Contribution", "Vector", "Iteration", "Stored", "Pieces"),
        Message<Deal>("deal/1", "Id", "Dealer", "View", "Envelopes"),
        Message<Inbox>("inbox/1", "Id", "Dealers", "Envelopes"),
        Message<Survivors>("survivors/1", "Id", "Hospitals"),
        Message<Consistency>("consistency/1", "Id", "Hospital", "Signature"),
        Message<UnmaskRequest>("unmask-request/1", "Id", "Signatures"),
        Message<UnmaskResponse>("unmask-response/1", "Id", "Hospital", "Shares"),
        Message<SumsRequested>("sums-wanted/1", "Id", "Hospital", "Round"),
        Message<Sums>("sums/1", "Id", "Round", "Rounds"),
        Message<StartRequested>("start-wanted/1", "Id", "Hospital"),
        Message<StartSent>("start-sent/1", "Id", "Start"),
        Message<ModelRequested>("model-wanted/1", "Id", "Generation"),
        Message<ModelSent>("model-sent/1", "Id", "Hospital", "Model"),
        Message<Reported>("reported/1", "Id", "Progress"),
        Message<AttemptClosed>("attempt-closed/1", "Id"),
        Message<JobClosed>("job-closed/1", "Id", "IsFinal", "IsPause", "Submission"),
        Part<RoundOffer>(
            "Id", "Generation", "KeyId", "Serial", "IsGuarded", "Participants", "Invited", "Draw", "EndsStage") with
        {
            AddedFlags = ["EndsStage"],
        },
        Part<SealedSum>("Offer", "Contributions", "Vector"),
        Part<Contribution>("Hospital", "Nonce", "Note"),
        Part<SealedVector>("WordBits", "Tag", "Words"),
        Part<Payload>("Length", "Bytes", "FileHash") with { ReadAs = typeof(Payload.Plain) },
        Part<Dealer>("Hospital", "SeedCommitment", "EscrowCommitment", "Escrows"),
        Part<EncryptedProgress>("Hospital", "Round", "Boxes", "Content"),
        Part<WrappedKey>("Reader", "Point", "Ciphertext", "Content"),

        Message<LedgersAsked>("ledgers-asked/1", "Of"),
        Message<LedgersRemembered>("ledgers-remembered/1", "Hospital", "Heads", "NominalPatients"),
        Message<HeadsShown>("heads-shown/1", "Complete", "Heads"),
        Message<HeadsRemembered>("heads-remembered/1", "Hospital", "Waiting", "Heads"),
        Part<RecordHead>(
            "Hospital", "Run", "Generation", "At", "StudyLog", "Releases", "Decisions", "RulesAt", "Left", "Key",
            "Signature"),
        Part<ChainHead>("Entries", "Link"),

        Message<StudyProtocol.AnswersRequested>("answers-wanted/1", "Number", "Requests"),
        Message<StudyProtocol.Answered>("answered/1", "Hospital", "Number", "Answers"),
        Message<StudyProtocol.StudyRelayed>("study-relayed/1", "Study"),
        Message<StudyProtocol.JobRelayed>("job-relayed/1", "Job"),
        Message<StudyProtocol.DatasetsRequested>("datasets-wanted/1"),
        Message<StudyProtocol.DatasetsListed>("datasets-listed/1", "Hospital", "Datasets", "Budget"),
        Part<StudyProtocol.RequestVerdict>(
            "Request", "Verdict", "Reason", "Number", "IsUnused", "Readers", "Use", "Signature", "Revision", "Budget"),
        Part<StudyProtocol.StudyUse>("Snapshot", "JobsLeft", "Reviews", "Outdated", "Held", "Begun", "Today"),
        Part<OfferedDataset>("Name", "Columns", "Signature", "Profile"),
        Part<DatasetProfile>(
            "Hospital", "Dataset", "Taken", "Cost", "Patients", "PatientsMargin", "CountMargin", "Columns",
            "Signature"),
        Part<ProfileHistogram>("Name", "Bins", "Edges", "Counts", "Missing"),
        Part<BudgetStatement>(
            "Hospital", "Left", "Lifetime", "PerJob", "NominalPatients", "Totals", "Study", "Signature"),
        Part<BudgetLeft>("UsedShare", "LargestJob", "JobsOfEpsilonOne"),
        Part<PrivacyTotals>("RenyiOrder", "Delta", "IsExact", "Divergence", "MuSquared", "Pairs"),

        Message<ResultProtocol.ResultRequested>("result-wanted/1", "Id", "Generation"),
        Message<ResultProtocol.ResultProposed>("result-proposed/1", "Id", "Hospital", "Result"),
        Message<ResultProtocol.ResultOffered>("result-offered/1", "Id", "Generation", "Result"),
        Message<ResultProtocol.ResultAnswered>("result-answered/1", "Id", "Verdict"),
        Message<ResultProtocol.ReleaseRequested>("release-wanted/1", "Id", "Result", "Verdicts", "WithModel"),
        Message<ResultProtocol.Released>("released/1", "Id", "Hospital", "Result", "Boxes", "Model"),
        Part<SealedResult>("WrappedKey", "HasFailed", "Content"),
        Part<SealedVerdict>("Hospital", "Result", "Agrees", "Answer", "Signature"),
        Part<ReleasedResult>("Result", "Hospitals", "Verdicts", "Boxes", "Model"),
        Part<CommittedSum>("Id", "Included", "Dropped", "Iteration", "IsGuarded", "BytesUp", "BytesDown", "Duration"),
        Part<Dropout>("Hospital", "Phase", "Reason", "Detail", "Number"),

        Part<SignedStudy>("Federation", "Plan", "Author", "Signature"),
        Part<StudyPlan>(
            "Name", "Purpose", "Ethics", "Ends", "People", "Hospitals", "Dataset", "Columns", "Jobs", "Budget",
            "Version", "Reason", "IsRetracted", "Title", "Legal", "Variables", "Populations", "Explore",
            "MinimumCount", "UnplannedJobs", "Networks"),
        Part<LegalFacts>("Controller", "Basis", "Permit", "Contact"),
        Part<NamedExpression>("Name", "Is", "Label", "Unit", "Step"),
        Part<ExploratoryJobs>("Analyses", "Jobs"),
        Part<SignedJob>("Study", "Compiled", "Outline", "NeedsAll", "Author", "Signature", "Snapshots"),
        Part<SignedSnapshot>("Hospital", "Name", "Signature"),
        Part<SnapshotName>("Number", "Taken"),
        Part<JobOutline>(
            "Method", "Privacy", "Guarantee", "SharedNoise", "SpareReleases", "NeedsNominalPatients", "IsExact",
            "MayQueue", "Rounds", "ModelBytes"),
        Part<SharedNoise>("Survivors", "SurvivorShare", "Colluders"),

        Part<RoundId>("Job", "Round", "Attempt"),
        Part<CompiledJob>("Terms", "Settings", "Start"),
        Part<JobTerms>("Name", "Participation", "Study", "Settings", "Seed", "StartFrom", "Files", "PhaseDeadline"),
        Part<AttachedFile>("Name", "Sha256", "Bytes"),
        Part<ParticipationRules>(
            "Minimum", "Fraction", "Deadline", "Require", "MinimumSampleShare", "Attempts", "Timeout"),
        Part<JobStart>("Weights", "Inherited", "NominalPatients"),
        Part<DeclaredColumn>("Name", "Type", "Step", "Values", "Unit", "Label", "Minimum", "Maximum", "Missing",
            "Labels", "IsOrderGuessed"),
        Part<Fault>("Number", "What", "Where", "Fix"),
        Part<SignedLedgerHead>("Hospital", "Scope", "Head", "Signature"),
        Part<LedgerHead>("Sequence", "Hash", "Spent"),
        Part<PrivacyBudget>("Epsilon", "Delta"),

    ];

    /// <summary>The same records for a schema that holds a message only as a part of its own records.</summary>
    public static IEnumerable<SchemaLine> Parts => Lines.Select(line => line with { Manifest = "" });
}
