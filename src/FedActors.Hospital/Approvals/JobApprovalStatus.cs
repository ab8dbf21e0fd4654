using FedActors.Core.Studies;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>
/// A job's status within an approved study. The job must fit the version in force, because that is all the officer has
/// approved. An amendment that is not approved can only remove the job's author. The version that the job refers to
/// determines only its hospitals, so nothing is gained by referring to an old one.
/// </summary>
/// <param name="roster">Null if the members are unknown. Then no other hospital's renewal counts.</param>
public sealed class JobApprovalStatus(StudyReader reader, StudyEntry study, JobEntry entry, Roster? roster)
{
    private readonly StudyJob _job = study.Read(entry, reader);

    /// <summary>Whether the job runs as a planned one.</summary>
    public bool IsPlanned => IsPlannedIn(study.Signed);

    /// <summary>Whether the officer has seen the job: in the study's plan, or on its own.</summary>
    public bool IsReviewedByOfficer =>
        entry.Decision is { IsApproved: true } || entry.Begun is { IsPlanned: true } || IsPlanned;

    /// <summary>Whether the job may take a model only from jobs that the officer has seen. In a study that explores,
    /// they have accepted questions that they have not seen.</summary>
    public bool NeedsReviewedSourceModel => !_job.HasNoise && study.Plan.Explore.Jobs == 0;

    /// <summary>Whether the job takes one of the study's exploring or unplanned jobs when it begins.</summary>
    public bool UsesAllowance => entry.Decision is null && !IsPlanned;

    /// <summary>How often the hospitals have renewed their snapshots, as far as this hospital has proof.</summary>
    public long Renewals
    {
        get
        {
            var others = entry.Signed.Snapshots.Where(snapshot => snapshot.Hospital != study.Hospital)
                .DistinctBy(snapshot => snapshot.Hospital);
            var verifiedSnapshots =
                others.Where(snapshot => roster is not null && snapshot.HasValidSignature(roster, Version));
            return verifiedSnapshots.Select(snapshot => snapshot.Name.Number).Append(study.Snapshot.Number)
                .Sum(number => number - 1L);
        }
    }

    /// <summary>Whether the officer's decision about the waiting amendment also decides this job.</summary>
    public bool AwaitsAmendment => study.Amendment is { } next && FindExcess(next) is null
        && (entry.Decision is not null || FindRefusal(next) is null) && (!_job.HasNoise || FitsBudgetOf(next));

    private SignedStudy Version => study.FindVersion(entry.Signed.Study)!;

    /// <summary>Why no officer can approve the job; null if one could.</summary>
    public Fault? FindExcess() => CheckAuthor(study.Newest.Plan) ?? FindExcess(study.Signed);

    /// <summary>Why the job needs a decision, in sentences; null if it needs none.</summary>
    public string? ExplainRequiredDecision()
    {
        if (entry.Decision is not null)
            return null;
        if (NeedsMoreAccess())
            return "With this hospital's version of FedActors, the job needs a higher access level than the data "
                + "officer has approved, so it needs a decision.";
        return entry.Begun is null ? FindRefusal(study.Signed) : null;
    }

    /// <summary>
    /// The first job among the sources of this job's model that the officer has not seen; null if there is none. A job
    /// with noise may run unseen, and its author can shape its model. An exact job would then answer their question.
    /// </summary>
    public string? FindUnreviewedSource()
    {
        if (!NeedsReviewedSourceModel || entry.Begun is not null)
            return null;
        var visited = new HashSet<string>();
        for (var job = entry; job.Signed.Terms.StartFrom is { } name && visited.Add(name);)
        {
            if (study.FindWarmStartSource(job) is not { } earlier
                || !new JobApprovalStatus(reader, study, earlier, roster).IsReviewedByOfficer)
                return name;
            job = earlier;
        }
        return null;
    }

    /// <summary>Whether the study can pay for the job. The planned jobs keep their share, whether they have run or not.
    /// </summary>
    public bool FitsBudget() => entry.Begun is not null || !_job.HasNoise || FitsBudgetOf(study.Signed);

    private Fault? CheckAuthor(StudyPlan plan) => plan.People.Contains(entry.Signed.Author)
        ? null
        : new Fault(JobFaults.NotInStudy, $"Version {plan.Version} of the study does not list {entry.Signed.Author}.",
            "", "Ask one of the study's researchers.");

    // A job that has begun keeps its hospitals when an amendment adds one.
    private Fault? FindExcess(SignedStudy version)
    {
        var plan = version.Plan;
        if (CheckAuthor(plan) is { } unlisted)
            return unlisted;
        var hospitals = Version.Plan.Hospitals;
        var hasRemovedHospital = hospitals.Except(plan.Hospitals).Any();
        if (hasRemovedHospital || (entry.Begun is null && hospitals.Length < plan.Hospitals.Length))
            return new Fault(JobFaults.JobBeyondStudy,
                $"Version {plan.Version} of the study lists different hospitals from the job, so the job needs a new "
                    + "name.", "",
                "Submit it when the officers have approved the newest version.");
        var excess = StudyReader.FindExcess(plan, _job, "job");
        if (excess is not null || entry.Begun is { IsPlanned: true })
            return excess;
        return StudyReader.CheckHospitalColumn(plan, _job, "job");
    }

    private string? FindRefusal(SignedStudy version)
    {
        var plan = version.Plan;
        if (IsPlannedIn(version))
            return null;
        if (_job.LimitsWithoutNoise.ReadsHospital && !plan.ListsHospital())
            return "The job reads the column hospital and is not a planned run, so it needs a decision or an "
                + "amendment.";
        if (study.Approval!.ExcludesNetworks && _job.LimitsWithoutNoise.RunsNetwork)
            return "The job runs a neural network. This hospital had no Python environment when it approved the "
                + "study, so the job needs the data officer's approval.";
        // The officer learns of a custom analysis only through the jobs that the approval page shows.
        // A planned job of another revision does not count, because that page says that it will be declined.
        if (_job is { HasNoise: true, Custom: { } custom }
            && !ListPlanned(version).Any(job => job.Custom == custom && job.RevisionFault is null))
            return $"The analysis {custom.Name} is not part of FedActors, and no approved job uses it, so the job "
                + "needs the data officer's approval.";
        if (_job.HasNoise)
            return CheckUnplannedJobs(plan);
        if (ExplainWhyNotExploring(plan) is { } reason)
            return $"The job has no noise and is not planned, so it needs a decision or an amendment.{reason}";
        if (study.Approval!.StopsExploring && version == study.Signed)
            return "This hospital has renewed its snapshot. Exploratory jobs must wait until its data officer allows "
                + "them again.";
        return study.CountExplored() < plan.Explore.Jobs
            ? null
            : $"The job needs a decision or an amendment. The study has used all {plan.Explore.Jobs} of its "
                + "exploratory jobs.";
    }

    // Limits the number of unplanned jobs. The privacy budget alone does not bound leakage through a job's duration or
    // failure, because a job can cost almost no budget.
    private string? CheckUnplannedJobs(StudyPlan plan)
    {
        var used = study.CountUnplanned();
        if (used < plan.UnplannedJobs)
            return null;
        return "The job is not a planned run, so it needs the data officer's approval, or an amendment that raises "
            + $"privacy.unplanned-jobs above {used}.";
    }

    // Empty if the study does not explore at all. Null if the job can be an exploring one.
    private string? ExplainWhyNotExploring(StudyPlan plan)
    {
        if (plan.Explore.Jobs == 0)
            return "";
        if (_job.RunsScript)
            return " Exploratory jobs cannot run scripts.";
        if (_job.CanHoldRows)
            return " Exploratory jobs cannot train by gradient steps.";
        if (!_job.NeedsAll)
            return " Exploratory jobs must include every hospital in every sum.";
        if (_job.LimitsWithoutNoise.ShowsHospitals && !plan.ListsHospital())
            return " It shows per-hospital figures, and the study's columns do not include 'hospital'.";
        var analysis = _job.CommonSettings.Analysis;
        return plan.Explore.Analyses.Contains(analysis)
            ? null
            : $" The study's exploratory jobs do not include {analysis}.";
    }

    private IEnumerable<StudyJob> ListPlanned(SignedStudy version) => reader.ReadPlanned(version).Known
        .Where(job => !study.Approval!.UnknownJobs.Contains(job.ShortName));

    // An update never widens an approval.
    private bool NeedsMoreAccess() => _job.NewerRevision is not null && IsPlanned
        && StudyAccess.DeriveLevel(study.Plan, [_job]) > study.Approval!.Access;

    // A planned job runs once on the same data. A renewal or another set of hospitals gives it other data.
    private bool IsPlannedIn(SignedStudy version)
    {
        var firstRunHash = entry.Signed.Compiled.FirstRun.Hash;
        if (!ListPlanned(version).Any(planned => planned.Hash == firstRunHash && (_job.NeedsAll || !planned.NeedsAll)))
            return false;
        var runs = study.Jobs.Where(other => other != entry && other.Begun is { IsPlanned: true })
            .Where(other => other.Signed.Compiled.FirstRun.Hash == firstRunHash && HasSameHospitals(other)).ToList();
        if (entry.Begun is { } begun)
            return begun.IsPlanned;
        // A partner can sign any number of renewals, and each repeat would show the job's duration again.
        if (_job.HasNoise)
            return runs.Count == 0;
        return runs.TrueForAll(run => run.Begun!.Renewals < Renewals);
    }

    private bool HasSameHospitals(JobEntry other) =>
        study.FindVersion(other.Signed.Study)!.Plan.Hospitals.SequenceEqual(Version.Plan.Hospitals);

    // A job that has run counts even if an amendment has removed it.
    private bool FitsBudgetOf(SignedStudy version)
    {
        var planned = reader.ReadPlanned(version);
        var jobs = study.ListPrivateJobs().Append(entry).ToList();
        if (jobs.TrueForAll(job => version.Plan.Jobs.Any(other => other.Hash == job.Signed.Compiled.Hash)))
            return planned.FitBudget;
        var others = jobs.Select(job => study.Read(job, reader)).Where(job => !planned.Contains(job));
        return StudyReader.FitsBudget(version.Plan, planned.Known, others);
    }
}
