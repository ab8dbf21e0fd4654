using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Jobs;

/// <summary>
/// JobScheduler ↔ Coordinator:
/// <code>
///   scheduler                           coordinator
///      │ ── StartJob ──────────────────────▶ │
///      │ ◀─────────── JobStarted, JobRefused │
///      │ ◀───────── RoundReported, each time │
///      │ ── AbortJob, RecordsWanted, ... ──▶ │   at any time
///      │ ◀─ JobFinished, JobFailed, JobWaits │
/// </code>
/// </summary>
public static class JobProtocol
{
    public interface IJobMessage : IWireMessage;

    /// <summary>Submitter → coordinator. Run the job, or continue it from the end of the journal.</summary>
    /// <param name="Roster">The hospitals of the study that are members now.</param>
    /// <param name="Weights">Those that the job starts from; else no model.</param>
    /// <param name="Origin">The hospitals sign the result for this study and job.</param>
    /// <param name="Consent">The hospitals' answers when the job was started.</param>
    public sealed record StartJob(
        AnalysisRun Run, ImmutableArray<HospitalId> Roster, GlobalModel Weights, JobOrigin Origin, Consent Consent)
        : IJobMessage
    {
        /// <summary>Heads of privacy ledgers that the hub knows from other jobs.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];

        /// <summary>When an operator last submitted the job. Attempts at a round count from this time. Null means
        /// now.</summary>
        public DateTimeOffset? SubmittedAt { get; init; }
    }

    /// <summary>Who asked for a job, and within which study.</summary>
    public sealed record JobOrigin(SignedStudy Study, SignedJob Job);

    /// <summary>Submitter → coordinator. End the job. The coordinator closes the open attempt,
    /// then answers with <see cref="JobFailed"/>.</summary>
    public sealed record AbortJob(string Job, string Reason) : IJobMessage;

    /// <summary>Anyone → coordinator. Asks for the committed rounds.</summary>
    public sealed record RecordsWanted : IJobMessage;

    /// <summary>Coordinator → requester.</summary>
    /// <param name="Failures">Attempts that ended without a sum.</param>
    public sealed record JobRecords(
        ImmutableArray<RoundRecord> Committed, ImmutableArray<FederationEvent.AttemptFailed> Failures) : IJobMessage
    {
        /// <inheritdoc cref="FederationState.Evidence"/>
        public ResultEvidence? Evidence { get; init; }
    }

    /// <summary>Scheduler → coordinator. Stop, once the earlier questions are answered.</summary>
    public sealed record Dismiss : IJobMessage;

    /// <summary>Scheduler → coordinator. Heads of privacy ledgers that hospitals sent after the job had begun.
    /// </summary>
    public sealed record LedgersSeen(ImmutableArray<SignedLedgerHead> Heads) : IJobMessage;

    /// <summary>Anyone → coordinator. Asks for the bytes of the newest model. The blob store answers, or the
    /// coordinator answers with <see cref="NoRound"/>.</summary>
    public sealed record ModelWanted : IJobMessage;

    /// <summary>Coordinator → requester. There is no such round.</summary>
    public sealed record NoRound : IJobMessage;

    /// <summary>Coordinator → submitter. The job is durable; <paramref name="Committed"/> are the
    /// rounds it already has.</summary>
    public sealed record JobStarted(string Job, ImmutableArray<RoundRecord> Committed) : IJobMessage
    {
        /// <summary>The newest heads of privacy ledgers in the job's journal.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];
    }

    /// <summary>Coordinator → submitter. The job was refused. Nothing changed.</summary>
    public sealed record JobRefused(string Job, string Reason) : IJobMessage;

    /// <summary>Coordinator → submitter. A round is committed.</summary>
    public sealed record RoundReported(RoundRecord Record) : IJobMessage
    {
        /// <summary>Heads of privacy ledgers that hospitals showed in the round.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];
    }

    /// <summary>Coordinator → submitter. An attempt ended without a sum.</summary>
    public sealed record AttemptReported(RoundId Id, FaultNumber Number, string Reason, ImmutableArray<Dropout> Dropped)
        : IJobMessage
    {
        /// <summary>Heads of privacy ledgers that hospitals showed in the attempt.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];

        /// <summary>Whether <see cref="JobFailed"/> follows, with this attempt's reason.</summary>
        public bool EndsJob { get; init; }
    }

    /// <summary>Coordinator → submitter, before the first round that improves the model, also after a restart.
    /// </summary>
    /// <param name="Description">As <see cref="IJobModel.Description"/>, with the inputs decided.</param>
    public sealed record ModelDecided(string Description) : IJobMessage;

    /// <summary>Coordinator → submitter, which runs in the same process. The job is finished.</summary>
    /// <param name="Stored">The name of the result in the blob store.</param>
    public sealed record JobFinished(string Job, State State, JobResult Result, Digest Stored) : IJobMessage
    {
        /// <summary>The hash of the final weights.</summary>
        public Digest Model => State.Weights.Hash;

        /// <inheritdoc cref="FederationState.Evidence"/>
        public ResultEvidence? Evidence { get; init; }
    }

    /// <summary>Coordinator → submitter. The job cannot continue. Its committed rounds stay.</summary>
    public sealed record JobFailed(string Job, Fault Fault) : IJobMessage;

    /// <summary>Coordinator → submitter. No round can begin now, or an attempt failed and another one
    /// may follow: start the job again.</summary>
    public sealed record JobWaits(string Job, string Reason) : IJobMessage
    {
        /// <summary>The hospitals of an exact job that has a sum. Else empty.</summary>
        public ImmutableArray<HospitalId> Required { get; init; } = [];
    }
}
