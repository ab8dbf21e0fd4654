using System.Collections.Immutable;
using FedActors.Hub.Blobs;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// The commands and queries that the <see cref="SchedulerMachine"/> accepts, and its replies. They never leave the
/// leader's process.
/// </summary>
public static class SchedulerProtocol
{
    /// <summary>A message about a job that the hub must know. Otherwise the answer is
    /// <see cref="CommandRefused"/>.</summary>
    public interface IJobCommand
    {
        string Job { get; }
    }

    /// <summary>Researcher → scheduler. Answered by <see cref="CommandAccepted"/> or
    /// <see cref="CommandRefused"/>.</summary>
    public sealed record Propose(SignedStudy Study);

    /// <summary>Researcher → scheduler. Submits a job, or continues it. Answered like <see cref="Propose"/>.</summary>
    /// <param name="Where">The path of the job file, for error messages.</param>
    public sealed record Submit(SignedJob Job, string Where)
    {
        /// <summary>How often the job had ended when its author decided to submit it; null if unknown.</summary>
        public int? KnownEnds { get; init; }
    }

    /// <summary>Anyone → scheduler. Answered by <see cref="Studies"/>, once the hospitals were asked.</summary>
    public sealed record StudiesRequested;

    /// <summary>Scheduler → requester. In the order of their proposal.</summary>
    public sealed record Studies(ImmutableArray<StudyView> All);

    /// <param name="Versions">Oldest first. The answers are about the last one.</param>
    /// <param name="Answers">A hospital without an entry has not answered since the hub's start.</param>
    /// <param name="Away">The hospitals that could not be asked now. Their answers may be old.</param>
    public sealed record StudyView(
        ImmutableArray<SchedulerEvent.StudyProposed> Versions,
        ImmutableDictionary<HospitalId, StudyProtocol.RequestVerdict> Answers, ImmutableArray<HospitalId> Away)
    {
        public SignedStudy Study => Versions[^1].Study;
    }

    /// <summary>Anyone → scheduler. Answered by <see cref="Datasets"/>, once the hospitals were asked.</summary>
    public sealed record CatalogRequested;

    /// <summary>Scheduler → requester.</summary>
    /// <param name="Silent">The hospitals that have not listed their datasets since the hub's start.</param>
    public sealed record Datasets(
        ImmutableArray<StudyProtocol.DatasetsListed> Lists, ImmutableArray<HospitalId> Silent);

    /// <summary>A message about the files of a study. The answer is <see cref="CommandRefused"/> unless the study's
    /// newest version names the member.</summary>
    /// <param name="Member">A person or a hospital.</param>
    public abstract record FileRequest(string Study, string Member);

    /// <summary>Researcher → scheduler. Answered by <see cref="BlobProtocol.MissingBlobs"/>.</summary>
    public sealed record MissingFilesRequested(string Study, string Member) : FileRequest(Study, Member);

    /// <summary>Researcher → scheduler. Stores a file that a job of the study names. Answered like
    /// <see cref="BlobProtocol.PutFile"/>.</summary>
    /// <param name="Sha256">The sender has computed it from the content.</param>
    public sealed record KeepFile(string Study, string Member, Digest Sha256, long Bytes, Stream Content)
        : FileRequest(Study, Member);

    /// <summary>Researcher or hospital → scheduler. Answered like <see cref="BlobProtocol.GetPart"/>.</summary>
    public sealed record FilePartRequested(string Study, string Member, Digest Sha256, int Part)
        : FileRequest(Study, Member);

    /// <summary>
    /// Operator → scheduler. Aborts a job. The job ends after its open round. Answered like <see cref="Submit"/>.
    /// </summary>
    public sealed record Abort(string Job, string Reason) : IJobCommand;

    /// <summary>
    /// Operator → scheduler. Pauses a job. Its open round ends without a sum. Answered like <see cref="Submit"/>.
    /// </summary>
    public sealed record Pause(string Job, string Reason) : IJobCommand;

    /// <summary>Operator → scheduler. Continues a paused job. Answered like <see cref="Submit"/>.</summary>
    public sealed record Resume(string Job) : IJobCommand;

    /// <summary>
    /// Operator → scheduler. Leaves a hospital out of the rounds. If the reason is null, includes the hospital again.
    /// Answered like <see cref="Submit"/>.
    /// </summary>
    public sealed record Suspend(string Hospital, string? Reason);

    /// <summary>Scheduler → operator. The journal holds the change.</summary>
    /// <param name="Job">The name of the job, study or hospital.</param>
    /// <param name="WasNew">False if the command changed nothing.</param>
    public sealed record CommandAccepted(string Job, bool WasNew)
    {
        /// <summary>Why the job cannot begin yet, or which hospitals it leaves out. Otherwise null.</summary>
        public string? Notice { get; init; }
    }

    /// <summary>Scheduler → operator. The command was refused and changed nothing.</summary>
    public sealed record CommandRefused(ImmutableArray<Fault> Faults);

    /// <summary>
    /// Leader → requester. The request was refused and changed nothing, because this node runs no job scheduler.
    /// </summary>
    /// <param name="IsBeginning">This node has the lead, but is still waiting for its database.</param>
    public sealed record NoScheduler(bool IsBeginning);

    /// <summary>Anyone → scheduler. Asks for all jobs and hospitals. Answered by <see cref="View"/>.</summary>
    public sealed record ViewRequested;

    /// <summary>Scheduler → requester. The current state of all jobs and hospitals.</summary>
    public sealed record View(ImmutableArray<JobView> Jobs, ImmutableArray<HospitalView> Hospitals)
    {
        /// <summary>How long an open round waits for an absent hospital.</summary>
        public TimeSpan Timeout { get; init; }

        /// <summary>All versions of all studies, in the order of their proposal.</summary>
        public ImmutableArray<SignedStudy> Studies { get; init; } = [];

        /// <summary>The newest heads that the hub has seen of the hospitals' privacy ledgers.</summary>
        public LedgerWitness Ledgers { get; init; } = LedgerWitness.Empty;

        /// <summary>The fewest hospitals that a job's settings allow in a round.</summary>
        public int CountMinimum(SignedJob job)
        {
            var study = Studies.LastOrDefault(version => version.Plan.Name == job.Terms.Study);
            var hospitals = study?.Plan.Hospitals.Length ?? Hospitals.Length;
            return job.Quorum.GetMinHospitals(job.Quorum.Participation.CountInvited(hospitals));
        }
    }

    /// <param name="Scheduled">The job. If it waits for hospitals or for the database, its reason says so. While it
    /// trains, its reason names the hospitals that have not approved it.</param>
    public sealed record JobView(ScheduledJob Scheduled, JobStage Stage)
    {
        public string Name => Scheduled.Name;

        public SignedJob Signed => Scheduled.Signed;

        /// <summary>Null if the job has neither ended nor trained since the hub's start.</summary>
        public JobPace? Progress { get; init; }

        /// <summary>The progress that the node's metrics may show. Null unless the job is unfinished, and has committed
        /// a round under this leader while no officer reviews it.</summary>
        public int? PublicRounds { get; init; }

        /// <summary>Whether this is a researcher's view of a job whose result is under review.</summary>
        public bool HidesRounds { get; init; }
    }

    /// <summary>
    /// Anyone → scheduler. Forwards a question to the job's Coordinator, which answers it. Answered by
    /// <see cref="CommandRefused"/> if there is no such job.
    /// </summary>
    public sealed record Ask(string Job, IWireMessage Question) : IJobCommand;

    /// <summary>Researcher → scheduler. Asks for a large payload of a job's result. The blob store answers.</summary>
    public sealed record BlobRequested(Digest Name);

    /// <summary>Researcher → scheduler. Lets the hospitals release the newest model of a job that has ended without a
    /// result. Answered like <see cref="Submit"/>, before they have done so.</summary>
    public sealed record NewestModelRequested(string Job) : IJobCommand;

    /// <summary>Researcher → scheduler. The job's model is on the researcher's disk. Answered like
    /// <see cref="Submit"/>.</summary>
    public sealed record ConfirmExport(string Job) : IJobCommand;

    /// <summary>Researcher → scheduler. Asks the hospitals to encrypt the key of a released result to their new key.
    /// Answered by <see cref="WrappedKeys"/>.</summary>
    /// <param name="Result">As <see cref="SealedResult.ComputeHash"/>.</param>
    /// <param name="Reader">As <see cref="WrappedKey.Reader"/>.</param>
    public sealed record WrappedKeysRequested(string Job, Digest Result, Digest Reader) : IJobCommand;

    /// <summary>Scheduler → researcher. One wrapped key from each hospital that has sent one.</summary>
    public sealed record WrappedKeys(ImmutableArray<WrappedKey> All);

    /// <summary>
    /// Operator → scheduler. Reads the job's journal again from its first event, and checks that it is consistent.
    /// Answered by <see cref="Audited"/> or <see cref="CommandRefused"/>.
    /// </summary>
    public sealed record AuditRequested(string Job) : IJobCommand;

    /// <summary>Audit → requester. Every event follows from the events before it.</summary>
    /// <param name="Links">The links of the <see cref="AuditChain"/>: index r holds the link of round r.</param>
    public sealed record Audited(ImmutableArray<Digest> Links);

    /// <summary>
    /// Anyone → scheduler. Answered by <see cref="Ended"/> as soon as all jobs have ended.
    /// </summary>
    public sealed record WhenEnded;

    /// <summary>Anyone → scheduler. Answered by <see cref="JobUpdates"/> as soon as this job has ended. While it goes
    /// on, the answer comes within a moment, so that the asker can show its progress.</summary>
    public sealed record UpdatesRequested(string Job) : IJobCommand;

    /// <summary>Scheduler → requester. It is time to poll the job again.</summary>
    public sealed record JobUpdates;

    /// <summary>Anyone → scheduler. From now on, the sender gets a copy of each report of a running job's coordinator,
    /// each <see cref="Stalled"/>, and each <see cref="SchedulerEvent.JobEnded"/>. It replaces an earlier follower.
    /// </summary>
    public sealed record Follow;

    /// <summary>Scheduler → follower. The job could not begin or go on, mostly because of the database. The scheduler
    /// tries again after a pause.</summary>
    public sealed record Stalled(string Job, string Reason);

    /// <summary>Scheduler → requester. How the last job ended.</summary>
    public sealed record Ended(JobStage Stage, string Reason);
}
