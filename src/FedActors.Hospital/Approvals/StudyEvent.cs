using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Core.Studies;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>
/// An entry in a hospital's <see cref="StudyLog"/>. The node records what it has received and started, and the data
/// officer records decisions. No message from the hub can record a decision.
/// </summary>
public abstract record StudyEvent(DateTimeOffset At)
{
    /// <summary>The operating system's account that ran the command; null for the console and for the node.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Account { get; init; }

    /// <summary>
    /// Whether this entry may be announced to the hub and the other hospitals. A manipulated fit is not announced,
    /// because they must not learn which hospital has detected it.
    /// </summary>
    public bool IsWitnessed() => this is not ReadingFailed { Kind: DataAccessFailure.SteeredFit };

    /// <summary>A study or its next version has arrived, and the researcher's signature is checked.</summary>
    /// <param name="Hospital">This hospital.</param>
    public sealed record StudyReceived(DateTimeOffset At, SignedStudy Study, HospitalId Hospital) : StudyEvent(At)
    {
        /// <summary>The keys of the study's people and hospitals at this time.</summary>
        public ImmutableArray<MemberKey> Keys { get; init; } = [];

        /// <summary>The proportion of the <see cref="ParsingLimit"/> that the request has needed.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public double Cost { get; init; }
    }

    /// <summary>A job is new, or its author has signed it again with a new key.</summary>
    /// <param name="Name">STUDY.JOB.</param>
    public sealed record JobReceived(DateTimeOffset At, string Name, SignedJob Job) : StudyEvent(At)
    {
        /// <inheritdoc cref="StudyReceived.Cost"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public double Cost { get; init; }
    }

    /// <summary>A study or a job has exceeded the <see cref="ParsingLimit"/>. The node never reads it again.</summary>
    public sealed record RequestTooCostly(DateTimeOffset At, Digest Request, string Author, string What, string Fix)
        : StudyEvent(At)
    {
        /// <summary>The refusal, for the log and for the researcher.</summary>
        public Fault ToFault() => new(StudyFaults.TooCostly, What, "", Fix);
    }

    /// <summary>The officer approves a study, an amendment or new keys, or gives an approved study a new snapshot.
    ///</summary>
    /// <param name="Officer">Empty if the node has renewed the snapshot itself, after an opt-out.</param>
    /// <param name="Patients">The patients in the snapshot.</param>
    public sealed record StudyApproved(DateTimeOffset At, string Study, string Officer, Digest Snapshot, int Patients)
        : StudyEvent(At)
    {
        /// <inheritdoc cref="StudyPlan.Version"/>
        public int Version { get; init; } = 1;

        /// <summary>As <see cref="SnapshotName.Number"/>. A snapshot that only gains columns keeps its number.
        /// </summary>
        public int Number { get; init; } = 1;

        /// <summary>Whether exploring waits for the next approval, because a renewal has changed the patients.
        /// </summary>
        public bool StopsExploring { get; init; }

        /// <summary>The policy's public number of patients, with which the approval has compared the true one. Under a
        /// smaller number, jobs with differential privacy wait for the next approval. 0 if the study has no
        /// noise.</summary>
        public long NominalPatients { get; init; }

        /// <summary>The warnings that the officer has accepted.</summary>
        public string Warnings { get; init; } = "";

        /// <summary>The planned jobs that this node could not show the officer, by their names in the job files. If a
        /// later version can read them, they count as not planned.</summary>
        public ImmutableArray<string> UnknownJobs { get; init; } = [];

        /// <summary>The access level of the planned jobs that the officer has seen; null if it was not recorded.
        /// </summary>
        public AccessLevel? Access { get; init; }

        /// <summary>Names the list of opt-outs that the snapshot follows; default if it was empty.</summary>
        public Digest OptOuts { get; init; }

        /// <summary>Whether the snapshot has no patient IDs, and was taken from a dataset that declared one row per
        /// patient.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool HasOneRowPerPatient { get; init; }

        /// <summary>Whether the approval page has left out the risks of unplanned networks, because the node had no
        /// Python environment. Such a network then needs a decision.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool ExcludesNetworks { get; init; }

        /// <summary>The approval holds only for these keys of the study's people and hospitals.</summary>
        public ImmutableArray<MemberKey> Keys { get; init; } = [];
    }

    /// <summary>The node has found that a changed list of opt-outs names nobody in a study's snapshot.</summary>
    /// <param name="OptOuts">As <see cref="StudyApproved.OptOuts"/>.</param>
    public sealed record OptOutsChecked(DateTimeOffset At, string Study, Digest Snapshot, Digest OptOuts)
        : StudyEvent(At);

    /// <summary>The officer refuses a study. If it was approved, the hospital withdraws from it.</summary>
    /// <param name="Reason">The researchers read it.</param>
    public sealed record StudyRefused(DateTimeOffset At, string Study, string Officer, string Reason) : StudyEvent(At);

    /// <summary>The officer refuses a version of an approved study. The version in force stays approved.</summary>
    /// <param name="Reason">The researchers read it.</param>
    public sealed record AmendmentRefused(DateTimeOffset At, string Study, int Version, string Officer, string Reason)
        : StudyEvent(At);

    /// <summary>The hospital has computed a result, and holds its signature until the officer has seen it.</summary>
    /// <param name="Result">As <see cref="ResultClaim.Result"/>.</param>
    public sealed record ResultHeld(DateTimeOffset At, string Job, Digest Result) : StudyEvent(At);

    /// <summary>The officer has seen this result, and lets the hospital sign it.</summary>
    /// <inheritdoc cref="ResultHeld" path="/param"/>
    public sealed record ResultAccepted(DateTimeOffset At, string Job, Digest Result, string Officer) : StudyEvent(At);

    /// <summary>The officer approves or refuses one job.</summary>
    public sealed record JobDecided(DateTimeOffset At, string Job, string Officer, bool IsApproved, string Reason)
        : StudyEvent(At);

    /// <summary>The job is about to read patients for the first time.
    /// From now on, it has only this plan and these rows.
    /// </summary>
    /// <param name="Plan">The hash of the plan as the hub has completed it.</param>
    public sealed record JobBegun(DateTimeOffset At, string Job, Digest Plan, Digest Snapshot) : StudyEvent(At)
    {
        /// <summary>Whether it is a run of a planned job.</summary>
        public bool IsPlanned { get; init; }

        /// <summary>Whether it is one of the study's <see cref="ExploratoryJobs.Jobs"/> or, with differential privacy,
        /// of its <see cref="StudyPlan.UnplannedJobs"/>.</summary>
        public bool IsAllowance { get; init; }

        /// <inheritdoc cref="JobApprovalStatus.Renewals"/>
        public long Renewals { get; init; }
    }

    /// <summary>A job has read patients, but has sent no sum. See <see cref="IncidentLog"/>.</summary>
    /// <param name="Job">STUDY.JOB.</param>
    /// <param name="Cause">The kind and place of an error; otherwise empty. It contains no value of a patient.</param>
    public sealed record ReadingFailed(DateTimeOffset At, string Job, int Round, DataAccessFailure Kind, string Cause)
        : StudyEvent(At)
    {
        public string GetStudy() => Job.Split('.', 2)[0];

        /// <summary>The job's name without its study.</summary>
        public string GetShortName() => Job.Split('.', 2)[1];

        /// <summary>What has happened, in sentences.</summary>
        public string Describe()
        {
            var reading = Invariant($"At {At:u}, job {Job} read patients for aggregation {Round}");
            return Kind switch
            {
                DataAccessFailure.Crash => $"{reading}, and the node died.",
                DataAccessFailure.MissedDeadline => $"{reading}, and missed the deadline.",
                DataAccessFailure.SteeredFit => $"{reading}, and they contradict the coefficients of its fit.",
                _ => $"{reading}, and failed: {Cause.TrimEnd('.')}.",
            };
        }
    }

    /// <summary>The officer has seen an incident. If no other one is open, jobs with differential privacy
    /// continue.</summary>
    /// <param name="Incident">As <see cref="Approvals.Incident.Number"/>.</param>
    /// <param name="Reason">What the officer has found. It stays at the hospital.</param>
    public sealed record IncidentAcknowledged(DateTimeOffset At, int Incident, string Officer, string Reason)
        : StudyEvent(At);

    /// <summary>The officer approves the release of a dataset's profile. The process that holds the ledger carries it
    /// out, and answers with a <see cref="ProfileFinished"/>.</summary>
    public sealed record ProfileApproved(DateTimeOffset At, string Dataset, string Officer) : StudyEvent(At);

    /// <summary>The outcome of the dataset's last <see cref="ProfileApproved"/>.</summary>
    /// <param name="Profile">Null if nothing was released.</param>
    public sealed record ProfileFinished(DateTimeOffset At, string Dataset, DatasetProfile? Profile) : StudyEvent(At)
    {
        /// <summary>Why nothing was released. It stays at the hospital.</summary>
        public Fault? Failure { get; init; }
    }

    /// <summary>The rows are deleted, and the record of releases says so.</summary>
    public sealed record SnapshotDeleted(DateTimeOffset At, string Study, Digest Snapshot) : StudyEvent(At)
    {
        /// <summary>The officer who has confirmed the study's end; empty for any other deletion.</summary>
        public string ClosedBy { get; init; } = "";
    }

    /// <summary>The node has started for the first time, or has noticed another policy or list of opt-outs. So an old
    /// copy of the disk lacks an entry, even if only these files have changed since.</summary>
    public sealed record RulesNoted(DateTimeOffset At, Digest Policy, Digest OptOuts) : StudyEvent(At)
    {
        public bool IsNewPolicy { get; init; }

        public bool AreNewOptOuts { get; init; }
    }

    /// <summary>The node has found a reconciliation in its privacy ledger.</summary>
    /// <param name="Record">The hash of the ledger's record.</param>
    public sealed record LedgerReconciled(DateTimeOffset At, string Officer, Digest Record) : StudyEvent(At);

    /// <summary>From now on, jobs with differential privacy are charged to this ledger.</summary>
    /// <param name="Officer">Empty for the hospital's first ledger, which needs no decision.</param>
    public sealed record ScopeRecorded(DateTimeOffset At, PrivacyScope Scope, string Officer, string Reason)
        : StudyEvent(At);

    /// <summary>The study log comes from a backup, or from an old copy of the disk. Later withdrawals, jobs and charges
    /// may be missing. So no earlier approval counts any more.</summary>
    /// <param name="BackupAt">When the backup was taken; null for an old copy.</param>
    /// <param name="LedgerRecord">The last record of the ledger at this moment; null if there is no ledger.</param>
    /// <param name="FinishedJobs">The jobs whose result the backup has.</param>
    public sealed record Restored(
        DateTimeOffset At, DateTimeOffset? BackupAt, long? LedgerRecord, ImmutableArray<string> FinishedJobs)
        : StudyEvent(At)
    {
        /// <summary>As <see cref="StudyLog.ChooseGeneration"/> says.</summary>
        public long Generation { get; init; }

        /// <summary>What a witness has shown; null for a backup.</summary>
        public RollbackLoss? Loss { get; init; }

        /// <summary>What has happened, as the words after "The node" or "This hospital".</summary>
        public string Describe() =>
            Loss is null ? "was restored from a backup" : "has started from an old copy of its disk";
    }
}
