using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// The messages between JobScheduler and Coordinator:
/// <code>
///   scheduler                           coordinator
///      │ ── StartJob ──────────────────────────▶ │
///      │ ◀───────────── JobStarted, JobRefused ─ │
///      │ ◀─────────── RoundReported, each time ─ │
///      │ ── StopJob, RecordsRequested, ... ────▶ │   at any time
///      │ ◀─── JobFinished, JobFailed, JobWaits ─ │
/// </code>
/// </summary>
public static class JobProtocol
{
    public interface IJobMessage : IWireMessage;

    /// <summary>Submitter → coordinator. Run the job, or continue it from the end of the journal.</summary>
    /// <param name="Roster">The hospitals of the study that are members now.</param>
    /// <param name="Approvals">The hospitals' answers when the job was started.</param>
    public sealed record StartJob(SignedJob Job, ImmutableArray<HospitalId> Roster, JobApprovals Approvals)
        : IJobMessage
    {
        /// <inheritdoc cref="JobStart.NominalPatients"/>
        public long NominalPatients { get; init; }

        /// <summary>The hospitals that have signed the result that the job starts from.</summary>
        public ImmutableArray<HospitalId> Holders { get; init; } = [];

        /// <summary>Whether the job makes no further round, and only asks the hospitals for its newest model.</summary>
        public bool WantsNewestModel { get; init; }

        /// <inheritdoc cref="JobApprovals.Revision"/>
        public int? Revision { get; init; }

        /// <summary>Heads of privacy ledgers that the hub knows from other jobs.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];

        /// <summary>When an operator last submitted the job. Attempts at a round count from this time. Null means
        /// now.</summary>
        public DateTimeOffset? SubmittedAt { get; init; }
    }

    /// <summary>Submitter → coordinator. End the job. The coordinator closes the open attempt,
    /// then answers with <see cref="JobFailed"/>.</summary>
    public sealed record StopJob(string Job, string Reason) : IJobMessage;

    /// <summary>Anyone → coordinator. Asks for the committed rounds.</summary>
    public sealed record RecordsRequested : IJobMessage;

    /// <summary>Coordinator → requester.</summary>
    /// <param name="Failures">Attempts that ended without a sum.</param>
    public sealed record JobRecords(
        ImmutableArray<CommittedSum> Committed, ImmutableArray<FederationEvent.AttemptFailed> Failures) : IJobMessage
    {
        /// <summary>When the last round was committed; null before the first.</summary>
        public DateTimeOffset? CommittedAt { get; init; }

        /// <summary>What hospitals have written to the job's researchers, oldest first.</summary>
        public ImmutableArray<EncryptedProgress> Progress { get; init; } = [];

        /// <summary>Its large payloads are only named. Null until the hospitals have released a result.</summary>
        public ReleasedResult? Result { get; init; }
    }

    /// <summary>Scheduler → coordinator. Stop, once the earlier questions are answered.</summary>
    /// <param name="Ended">The signature of the submission whose end the scheduler has journaled; otherwise
    /// null.</param>
    public sealed record Dismiss(Signature? Ended = null) : IJobMessage;

    /// <summary>Scheduler → coordinator. Heads of privacy ledgers that hospitals sent after the job had begun.
    /// </summary>
    public sealed record LedgersSeen(ImmutableArray<SignedLedgerHead> Heads) : IJobMessage;

    /// <summary>Scheduler → coordinator. This hospital's officer may have released the result that it holds.</summary>
    public sealed record OfficerDecided(HospitalId Hospital) : IJobMessage;

    /// <summary>Coordinator → requester. There is no such round.</summary>
    public sealed record NoRound : IJobMessage;

    /// <summary>Coordinator → submitter. The job is durable; <paramref name="Committed"/> are the
    /// rounds it already has.</summary>
    public sealed record JobStarted(string Job, ImmutableArray<CommittedSum> Committed) : IJobMessage
    {
        /// <inheritdoc cref="JobRecords.CommittedAt"/>
        public DateTimeOffset? CommittedAt { get; init; }

        /// <summary>The newest heads of privacy ledgers in the job's journal.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];
    }

    /// <summary>Coordinator → submitter. The job was refused. Nothing changed.</summary>
    public sealed record JobRefused(string Job, string Reason) : IJobMessage;

    /// <summary>Coordinator → submitter. A round is committed.</summary>
    public sealed record RoundReported(CommittedSum Record) : IJobMessage
    {
        /// <summary>Heads of privacy ledgers that hospitals showed in the round.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];

        /// <summary>Whether a hospital in the rounds has said that its officer reviews the result. Null after a
        /// restart, until the hospitals have new keys. Researchers may reach the node's metrics, so these show a round
        /// only if this is false.</summary>
        public bool? HasReviewer { get; init; }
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

    /// <summary>Coordinator → submitter. The hospitals have released a result.</summary>
    public sealed record JobFinished(string Job, ReleasedResult Result) : IJobMessage;

    /// <summary>Coordinator → submitter. The job cannot continue. Its committed rounds stay.</summary>
    public sealed record JobFailed(string Job, Fault Fault) : IJobMessage;

    /// <summary>Coordinator → submitter. No round can begin now, or an attempt failed and another one
    /// may follow: start the job again.</summary>
    public sealed record JobWaits(string Job, string Reason) : IJobMessage
    {
        /// <summary>The hospitals of an exact job that has a sum. Otherwise empty.</summary>
        public ImmutableArray<HospitalId> Required { get; init; } = [];

        /// <summary>Whether the job has not committed a round yet.</summary>
        public bool HasNoRounds { get; init; }
    }
}
