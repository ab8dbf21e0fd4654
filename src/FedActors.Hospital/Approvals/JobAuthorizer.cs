using System.Collections.Immutable;
using FedActors.Core.Studies;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using static FedActors.Protocol.Messages.StudyProtocol;

namespace FedActors.Hospital.Approvals;

/// <summary>
/// Decides whether a hospital may run a job (invariant 10). A current member must have signed the job, the job must lie
/// within a study that the data officer has approved, the policy must allow the access level of the study including
/// this job, and <see cref="JobApprovalStatus"/> must have no objection. This class reads no patient data, so its
/// verdicts may leave the hospital. The policy and the ledger also check each round later.
/// </summary>
public sealed class JobAuthorizer(StudyReader reader, StudyLog studyLog, HospitalFacts site)
{
    /// <summary>The answer about a study or a job, by its hash.</summary>
    public RequestVerdict Evaluate(Digest request)
    {
        if (studyLog.Damage is not null)
            return new RequestVerdict(request, Verdict.Pending,
                "This hospital cannot read its decisions, so it releases nothing.", HospitalFaults.StudyLogUnusable);
        if (studyLog.FindStudy(request) is { } study)
            return EvaluateVersion(study, study.FindVersion(request)!);
        // The hub may have the same job with the signature of a newer key.
        if (studyLog.FindJob(request) is { } job && job.Signed.HasValidSignature(site.Roster))
            return EvaluateJob(job);
        return new RequestVerdict(request, Verdict.Unknown,
            "This hospital has no such request from a current researcher.", JobFaults.SignerUnknown);
    }

    /// <summary>The answer about a job that is about to read patients.</summary>
    /// <param name="plan">As <see cref="CompiledJob.Hash"/>, with the job's start.</param>
    public RequestVerdict Evaluate(string name, Digest plan)
    {
        var job = studyLog.FindJob(name);
        var answer = Evaluate(job?.Hash ?? default);
        if (answer.Verdict == Verdict.Approved && job!.Begun is { } begun && begun.Plan != plan)
            return CreateRefusedVerdict(
                job, StudyFaults.JobRunsOnce, "The job started with a different plan. Give it a new name.");
        return answer;
    }

    /// <summary>Whether the study's budget and allowances cover a job that <see cref="Evaluate(Digest)"/> has approved
    /// before other jobs began.</summary>
    public bool HasRoomFor(JobEntry job) => EvaluateStatus(job, studyLog.GetStudy(job)) is null;

    /// <summary>Whether the people of a job's study may get its result. This does not need the job's author.</summary>
    public RequestVerdict EvaluateRelease(string name)
    {
        if (studyLog.Damage is not null || studyLog.FindJob(name) is not { } job)
            return Evaluate(default);
        var answer = EvaluateStudy(studyLog.GetStudy(job));
        return answer.Verdict == Verdict.Approved ? EvaluatePolicyFile(job) ?? answer : answer;
    }

    /// <summary>The authorization of a job that <see cref="Evaluate(Digest)"/> has approved.</summary>
    public JobAuthorization CreateAuthorization(JobEntry job)
    {
        var study = studyLog.GetStudy(job);
        return new JobAuthorization(study.FindVersion(job.Signed.Study)!, job.Signed, study.Approval!.Snapshot)
        {
            SnapshotName = study.Snapshot,
            Readers = study.Readers,
            Revision = study.TryRead(job, reader)?.NewerRevision,
        };
    }

    /// <summary>The event that begins an approved job.</summary>
    /// <param name="plan">As <see cref="CompiledJob.Hash"/>, with the job's start.</param>
    public StudyEvent.JobBegun CreateBegunEvent(JobEntry job, Digest plan)
    {
        var status = FindStatus(job);
        return new StudyEvent.JobBegun(site.Now, job.Name, plan, CreateAuthorization(job).Snapshot)
        {
            IsPlanned = status.IsPlanned,
            IsAllowance = status.UsesAllowance,
            Renewals = status.Renewals,
        };
    }

    private JobApprovalStatus FindStatus(JobEntry job) => new(reader, studyLog.GetStudy(job), job, site.Roster);

    private StudyJob ReadJob(JobEntry job) => studyLog.GetStudy(job).Read(job, reader);

    private static ImmutableArray<Digest> ListReaders(StudyEntry study)
    {
        if (!study.WasApproved)
            return [];
        return [.. study.Keys.Where(key => study.Readers.Contains(key.Name)).Select(key => key.Key)];
    }

    // A version that is newer than the approved version is an amendment, and gets a separate verdict.
    private RequestVerdict EvaluateVersion(StudyEntry study, SignedStudy version)
    {
        var answer = EvaluateStudy(study);
        answer = answer with { Request = version.Hash, Readers = ListReaders(study) };
        if (answer.Verdict != Verdict.Approved || version.Plan.Version <= study.Plan.Version)
            return answer;
        var approvedVersionNote = $"Version {study.Plan.Version} stays approved.";
        if (CheckAccess(study, version) is { } accessFault)
            return answer with
            {
                Verdict = Verdict.Refused,
                Reason = $"{accessFault.What} {approvedVersionNote} {accessFault.Fix}",
                Number = accessFault.Number,
            };
        return study.RefusedAmendment is { Reason: var reason }
            ? answer with
            {
                Verdict = Verdict.Refused,
                Reason = $"The data officer has refused the amendment. {approvedVersionNote} "
                    + Sentence.Complete(reason),
                Number = StudyFaults.ApprovalRefused,
            }
            : answer with
            {
                Verdict = Verdict.Pending,
                Reason = $"The amendment is waiting for the data officer. {approvedVersionNote}",
                Number = JobFaults.ApprovalPending,
            };
    }

    // With a faulty policy file, jobs wait and are not refused: the officer may be editing the access level.
    private Fault? CheckAccess(StudyEntry study, SignedStudy version, StudyJob? further = null) =>
        site.PolicyFault is null ? site.Limits?.CheckAccess(study, version, reader, further) : null;

    private static string FormatKeyOwners(ImmutableArray<MemberKey> keys) =>
        string.Join(", ", keys.Select(key => key.Name));

    private RequestVerdict EvaluateStudy(StudyEntry study)
    {
        var hash = study.Signed.Hash;
        var verdict = study.FindVerdict(site.Now);
        if (verdict is Verdict.Approved or Verdict.Pending && CheckAccess(study, study.Signed) is { } accessFault)
            return new RequestVerdict(
                hash, Verdict.Refused, $"{accessFault.What} {accessFault.Fix}", accessFault.Number);
        var reason = Sentence.Complete((study.Decisions.LastOrDefault() as StudyEvent.StudyRefused)?.Reason);
        return verdict switch
        {
            Verdict.Approved when study.ListNewKeys(site.Roster) is [_, ..] keys =>
                new RequestVerdict(hash, Verdict.Pending,
                $"The study is waiting for the data officer because of a new key for {FormatKeyOwners(keys)}.",
                JobFaults.ApprovalPending),
            Verdict.Approved => new RequestVerdict(hash, verdict),
            Verdict.Pending when study.Decisions.LastOrDefault() is StudyEvent.Restored =>
                new RequestVerdict(hash, verdict,
                $"This hospital {studyLog.Restore!.Describe()}. Its data officer must approve the study again.",
                JobFaults.ApprovalPending),
            Verdict.Pending =>
                new RequestVerdict(hash, verdict, "The study awaits approval.", JobFaults.ApprovalPending),
            Verdict.Refused =>
                new RequestVerdict(
                    hash, verdict, $"The data officer has refused the study. {reason}", StudyFaults.ApprovalRefused),
            Verdict.Withdrawn =>
                new RequestVerdict(
                    hash, verdict, $"The hospital has left the study. {reason}", StudyFaults.ApprovalRefused),
            _ => new RequestVerdict(hash, verdict, study.DescribeEnd(), StudyFaults.StudyEnded),
        };
    }

    private RequestVerdict EvaluateJob(JobEntry job)
    {
        var study = studyLog.GetStudy(job);
        if (EvaluateStudy(study) is { Verdict: not Verdict.Approved } unapproved)
            return unapproved with { Request = job.Hash };
        if (job.Decision is { IsApproved: false } refusal)
        {
            var decision = job.Held is null ? "refused this job" : "withheld the result";
            return CreateRefusedVerdict(job, StudyFaults.ApprovalRefused,
                $"The data officer has {decision}. {Sentence.Complete(refusal.Reason)}");
        }
        if (study.IsOutdated(job))
            return CreateRefusedVerdict(
                job, StudyFaults.JobRunsOnce, "The job started with patients that the hospital has since replaced. Run "
                + "a planned job without differential privacy again, and give any other job a new name.");
        if (EvaluateRestore(job, study) is { } concern)
            return concern;
        if (EvaluatePolicyFile(job) is { } unusable)
            return unusable;
        try
        {
            return EvaluateRevision(job) ?? EvaluateOutline(job) ?? EvaluateNoise(job, study)
                ?? EvaluateStatus(job, study) ?? EvaluateOptOuts(job, study) ?? EvaluatePatientIds(job, study)
                ?? EvaluateSource(job) ?? EvaluateNetwork(job) ?? new RequestVerdict(job.Hash, Verdict.Approved);
        }
        // A newer version may refuse a job that an older one has accepted.
        catch (FaultException e)
        {
            return CreateRefusedVerdict(job, e.Faults[0].Number, $"{e.Faults[0].What} {e.Faults[0].Fix}");
        }
    }

    private RequestVerdict? EvaluatePolicyFile(JobEntry job) => site.PolicyFault is null
        ? null
        : CreatePendingVerdict(
            job, HospitalFaults.PolicyUnusable, "This hospital's policy file has an error, so it releases nothing.");

    private RequestVerdict? EvaluateRevision(JobEntry job)
    {
        var read = ReadJob(job);
        if (read.RevisionFault is not { } fault)
            return null;
        var verdict = read.Custom is null ? Verdict.Pending : Verdict.Refused;
        return new RequestVerdict(job.Hash, verdict, $"{fault.What} {fault.Fix}", fault.Number);
    }

    // The hub schedules by the outline, and shows it to operators.
    private bool HasTrueOutline(JobEntry job)
    {
        var read = ReadJob(job);
        return read.NewerRevision is null
            ? job.Signed.Outline == read.Outline
            : job.Signed.Outline.HasSameRules(read.Outline);
    }

    private RequestVerdict? EvaluateOutline(JobEntry job) => HasTrueOutline(job)
        ? null
        : CreateRefusedVerdict(
            job, JobFaults.OfferNotSigned, "The job's outline does not follow from its settings. Submit it with "
            + "the version of FedActors that this hospital has.");

    // Otherwise a job could run the network of another study, by naming its hash.
    private RequestVerdict? EvaluateNetwork(JobEntry job) =>
        ReadJob(job).LimitsWithoutNoise.RunsNetwork && job.Signed.Terms.FindFile(AttachedFile.Network) is null
            ? CreateRefusedVerdict(job, JobFaults.CannotRunNetwork, "The job does not include its network file.")
            : null;

    private RequestVerdict? EvaluateRestore(JobEntry job, StudyEntry study)
    {
        if (job.IsInBackup)
            return CreateRefusedVerdict(job, StudyFaults.JobRunsOnce,
                "The job has already finished. Give the new job a different name.");
        if (studyLog.FindReconciliationFault(site.LedgerReconciledAt) is { } unreconciled)
            return CreatePendingVerdict(job, unreconciled.Number, unreconciled.What);
        if (study.NeedsNewApproval(job))
            return CreatePendingVerdict(job, JobFaults.ApprovalPending,
                $"This hospital {studyLog.Restore!.Describe()}, so each job in this study needs the data officer's "
                    + "approval.");
        return null;
    }

    private RequestVerdict? EvaluateNoise(JobEntry job, StudyEntry study)
    {
        if (!ReadJob(job).HasNoise)
            return EvaluateAccess(job, study);
        if (!ReadJob(job).IsProvablyPrivate && EvaluateAccess(job, study) is { } refusal)
            return refusal;
        if (site.Scope is not null && site.Scope != studyLog.Scope?.Scope)
            return CreatePendingVerdict(job, HospitalFaults.ScopeChanged,
                "This hospital has a new privacy ledger, and its data officer has not recorded why.");
        // Every job gets the same message, so the cause of the incident does not leave the hospital.
        if (!studyLog.Incidents.Stopping.IsEmpty)
            return CreatePendingVerdict(job, HospitalFaults.IncidentOpen,
                "This hospital has stopped its jobs with differential privacy until its data officer has seen an "
                    + "incident.");
        if (study.NeedsPatientRecount(site.NominalPatients))
            return CreatePendingVerdict(job, HospitalFaults.NominalPatientsFarOff,
                "This hospital has changed its nominal-patients. Its data officer must approve the study again.");
        return null;
    }

    private RequestVerdict? EvaluateAccess(JobEntry job, StudyEntry study) =>
        CheckAccess(study, study.Signed, ReadJob(job)) is { } accessFault
            ? CreateRefusedVerdict(job, accessFault.Number, $"{accessFault.What} {accessFault.Fix}")
            : null;

    private RequestVerdict? EvaluateStatus(JobEntry job, StudyEntry study)
    {
        var status = FindStatus(job);
        var excess = status.FindExcess();
        var objection = excess is null ? status.ExplainRequiredDecision() : null;
        var fitsBudget = excess is not null || status.FitsBudget();
        if (excess is null && objection is null && fitsBudget)
            return null;
        if (status.AwaitsAmendment)
            return CreatePendingVerdict(job, JobFaults.ApprovalPending,
                $"The job will wait until the data officer has approved version {study.Newest.Plan.Version} of "
                    + "the study.");
        var refusal = study.RefusedAmendment is { } refused
            ? $" The data officer has refused version {refused.Version}. {Sentence.Complete(refused.Reason)}"
            : "";
        if (excess is not null)
            return CreateRefusedVerdict(job, excess.Number, excess.What + refusal);
        if (!fitsBudget && status.IsPlanned && ReadJob(job).NewerRevision is not null)
            return CreatePendingVerdict(job, JobFaults.StudyBudgetSpent,
                $"With this hospital's version of FedActors, the study would exceed its budget of {study.Plan.Budget}. "
                    + "The job waits for an amendment.");
        if (!fitsBudget)
            return CreateRefusedVerdict(job, JobFaults.StudyBudgetSpent,
                $"With its planned and earlier jobs, the study would exceed its budget of {study.Plan.Budget}.");
        return CreatePendingVerdict(job, JobFaults.ApprovalPending, objection + refusal);
    }

    // The researchers must not learn that a patient has opted out.
    private RequestVerdict? EvaluateOptOuts(JobEntry job, StudyEntry study) =>
        job.Begun is null && !study.Follows(site.OptOuts)
            ? CreatePendingVerdict(job, JobFaults.ApprovalPending, "This hospital is waiting for its data officer.")
            : null;

    private RequestVerdict? EvaluatePatientIds(JobEntry job, StudyEntry study) =>
        job.Begun is null && site.LacksPatientIds(study)
            ? CreatePendingVerdict(job, JobFaults.ApprovalPending,
                "This hospital must first say which rows belong to one patient. Ask its operator to run 'fedactors "
                    + "doctor'.")
            : null;

    private RequestVerdict? EvaluateSource(JobEntry job) => FindStatus(job).FindUnreviewedSource() is { } source
        ? CreatePendingVerdict(job, JobFaults.ApprovalPending,
            $"The job has no noise, and its model comes from job {source}. The data officer must approve {source} too.")
        : null;

    private static RequestVerdict CreatePendingVerdict(JobEntry job, FaultNumber number, string reason) =>
        new(job.Hash, Verdict.Pending, reason, number);

    private static RequestVerdict CreateRefusedVerdict(JobEntry job, FaultNumber number, string reason) =>
        new(job.Hash, Verdict.Refused, reason.TrimEnd(), number);
}
