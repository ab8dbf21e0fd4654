using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.RoundProtocol;
using static FedActors.Protocol.Messages.WitnessProtocol;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;
using static FedActors.Runtime.Storage.RecordSchema;
using Inbox = FedActors.Protocol.SecureSum.SecureAggregationProtocol.Inbox;

namespace FedActors.Runtime.Storage;

/// <summary>The messages of Protocol and the records within them. The wire and the journals share these lines.
/// </summary>
public static class ProtocolRecords
{
    public static ImmutableArray<Line> Lines { get; } =
    [
        Message<RoundOffered>("round-offered/1",
            "Id", "Job", "Model", "Cohort", "Ledgers", "Roster", "Findings", "AsksOnly"),
        Message<Ready>("ready/1", "Id", "Hospital"),
        Message<Queued>("queued/1", "Id", "Hospital"),
        Message<JobClosed>("job-closed/1", "Id"),
        Message<UpdateReady>("update-ready/1", "Id", "Hospital"),
        Message<Declined>("declined/1", "Id", "Hospital", "Reason", "Detail", "Number"),
        Message<UploadRequested>("upload-requested/1", "Id", "FromOffset", "Credit", "Session", "Total", "File"),
        Message<SumPublished>("sum-published/1", "Id", "Residues", "Fetched"),
        Message<RoundClosed>("round-closed/1", "Id", "Committed"),
        Message<SumApplied>("sum-followed/1", "Id", "Hospital"),
        Message<ModelUnknown>("model-unknown/1", "Id", "Hospital", "Claim"),
        Message<SignatureWanted>("signature-wanted/1", "Id", "Claim"),
        Message<ModelSigned>("model-signed/1", "Id", "Hospital", "Claim", "Signature"),
        Message<ModelProven>("model-proven/1", "Id", "Claim", "Signatures"),

        Message<LedgersAsked>("ledgers-asked/1", "Of"),
        Message<LedgersRemembered>("ledgers-remembered/1", "Hospital", "Heads", "NominalPatients"),

        Message<StudyProtocol.AnswersWanted>("answers-wanted/1", "Number", "Requests"),
        Message<StudyProtocol.Answered>("answered/1", "Hospital", "Number", "Answers"),
        Message<StudyProtocol.StudyRelayed>("study-relayed/1", "Study"),
        Message<StudyProtocol.JobRelayed>("job-relayed/1", "Job"),
        Message<StudyProtocol.DatasetsWanted>("datasets-wanted/1"),
        Message<StudyProtocol.DatasetsListed>("datasets-listed/1", "Hospital", "Datasets"),
        Part<StudyProtocol.Answer>("Request", "Verdict", "Reason", "Number", "NeedsAll", "Readers"),
        Part<StudyProtocol.OfferedDataset>("Name", "Columns"),

        Message<SigningProtocol.ResultOffered>("result-offered/1", "Id", "Result", "Model", "Rounds"),
        Message<SigningProtocol.ResultAnswered>("result-answered/1", "Id", "Result", "Answer"),
        Part<ResultAnswer>("Hospital", "Verdict", "Detail", "Link", "Signature"),
        Part<RoundRecord>(
            "Id", "Included", "Dropped", "Model", "Step", "Iteration", "Sum", "Findings", "TotalWeight", "Loss",
            "Figures", "Shortened", "TensorsBeyond", "Failed", "BytesUp", "BytesDown", "Duration"),
        Part<RoundFigure>("Key", "Name", "Value", "Details"),
        Part<Dropout>("Hospital", "Phase", "Reason", "Detail", "Number"),

        Message<RoundOpen>("round-open/1", "Spec", "Signature"),
        Message<Advertise>("advertise/1",
            "Session", "Hospital", "EnvelopeKey", "MaskKey", "SeedCommitment", "Beacon", "Signature", "Ledger"),
        Message<Roster1>("roster1/1", "Session", "Adverts", "Signature"),
        Message<Shares>("shares/1", "Session", "Hospital", "KeysHash", "Envelopes", "Signature"),
        Message<Inbox>("inbox/1", "Session", "To", "Sharers", "Envelopes", "Signature", "Beside"),
        Message<MaskedWanted>("masked-wanted/1", "Session", "Signature"),
        Message<Masked>("masked/1", "Session", "Hospital", "KeysHash", "SharersHash", "Vector", "Signature"),
        Message<MaskedChunk>("masked-chunk/1", "Session", "Hospital", "Index", "Bytes"),
        Message<Survivors>("survivors/1", "Session", "Hospitals", "Signature"),
        Message<Consistency>("consistency/1",
            "Session", "Hospital", "KeysHash", "SharersHash", "SurvivorsHash", "Model", "Signature"),
        Message<UnmaskRequest>("unmask-request/1", "Session", "SurvivorsHash", "Signatures", "Signature"),
        Message<UnmaskResponse>("unmask-response/1", "Session", "Hospital", "SurvivorsHash", "Shares", "Signature"),
        Message<Result>("result/1", "Session", "Hospitals", "Sum", "Signatures", "Signature"),
        Message<Withdrawal>("withdrawal/1",
            "Session", "Hospital", "Code", "Culprit", "Evidence", "Signature", "Ledger"),
        Message<Abort>("abort/1", "Session", "Code", "Culprits", "Signature"),


        Part<AggregationEvent.KeysFixed>("Session", "Adverts"),
        Part<AggregationEvent.SharesFixed>("Session", "Sharers"),
        Part<AggregationEvent.SurvivorSetFixed>("Session", "Survivors", "Accumulator"),
        Part<AggregationEvent.Sharer>("Hospital", "Statement"),

        Part<SignedStudy>("Federation", "Plan", "Author", "Signature"),
        Part<StudyPlan>(
            "Name", "Purpose", "Ethics", "Ends", "People", "Hospitals", "Dataset", "Columns", "Jobs", "Budget"),
        Part<SignedJob>("Study", "Job", "Author", "Signature"),

        Part<RoundId>("Job", "Round", "Attempt"),
        Part<CompiledJob>("Terms", "Settings", "Start"),
        Part<JobTerms>("Name", "Cohort", "Study", "Settings", "Seed", "StartFrom", "Weights", "PhaseDeadline"),
        Part<CohortRules>("Minimum", "Fraction", "Deadline", "Require", "MinimumSampleShare", "Attempts", "Patience"),
        Part<JobStart>("Weights", "Inherited", "NominalPatients"),
        Part<SumShape>("Ring", "Noise", "LeastHospitals", "MayQueue"),
        Part<DeclaredColumn>("Name", "Type", "Step", "Values", "Unit", "Label", "Minimum", "Maximum", "Missing"),
        Part<Fault>("Number", "What", "Where", "Fix"),
        Part<RoundSpec>(
            "Training", "Round", "Attempt", "Roster", "Model", "Task", "PreviousSum", "Cohort", "Ring", "Thresholds",
            "Graph", "Noise", "Deadlines"),
        Part<RingSpec>(
            "WordBits", "Coordinates", "ConstantOne", "FractionBits", "Range", "WeightCap", "NoiseTail", "FullWeight",
            "Statistics", "Tensors"),
        Part<Thresholds>("Hospitals", "Corrupt", "Quorum", "MinSurvivors"),
        Part<GraphSpec>("Degree", "Threshold", "DropoutPercent"),
        Part<NoiseSpec>("Kind", "Scale", "MinHonest"),
        Part<PhaseDeadlines>("Keys", "Shares", "Masked", "Unmask"),
        Part<ModelClaim>("Training", "Round", "Model"),
        Part<SealedShares>("Peer", "Envelope"),
        Part<SurvivorSignature>("Hospital", "Signature"),
        Part<ReleasedShare>("Owner", "Share"),
        Part<SignedLedgerHead>("Hospital", "Scope", "Head", "Signature"),
        Part<LedgerHead>("Sequence", "Hash", "Spent"),
        Part<PrivacyBudget>("Epsilon", "Delta"),

        OneOf<AggregationEvent>(
            typeof(AggregationEvent.KeysFixed), typeof(AggregationEvent.SharesFixed),
            typeof(AggregationEvent.SurvivorSetFixed)),
    ];

    /// <summary>The same records for a schema that holds a message only as a part of its own records.</summary>
    public static IEnumerable<Line> Parts => Lines.Select(line => line with { Manifest = "" });
}
