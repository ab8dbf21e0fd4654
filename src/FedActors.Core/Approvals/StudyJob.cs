using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Core.Approvals;

/// <summary>The text of a job, read within its study.</summary>
/// <param name="Plan">Its name is STUDY.JOB.</param>
/// <param name="Limits">The most that the job can ask.</param>
/// <param name="Cost">The most that the job's noise lets it reveal; default for a job without noise.</param>
public sealed record StudyJob(JobPlan Plan, Disclosure Limits, PrivacyBudget Cost)
{
    public bool HasNoise => Plan.Privacy.Mode != PrivacyMode.Off;

    /// <summary>Whether an offered plan is this job. The hub completes a plan in only two ways. It adds the hospitals'
    /// public numbers of patients to a job with noise. And a job that starts from an earlier job gets that job's
    /// weights, and the centres and scales that belong to them.</summary>
    public bool Explains(JobPlan offered)
    {
        var expected = Plan;
        if (Plan.StartFrom is not null && !Plan.Model.IsDecided)
        {
            var inputs = Preparation.Of(offered.Model);
            if (!inputs.Completes(Preparation.Of(Plan.Model)))
                return false;
            expected = Plan.With(inputs);
        }
        if (Plan.StartFrom is not null)
            expected = expected with { Start = offered.Start, DistinctPatients = offered.DistinctPatients };
        if (Plan.StartFrom is not null || PatientTotal.NeedsNominal(Plan))
            expected = expected with { Patients = offered.Patients };
        return PlanHash.Of(expected) == PlanHash.Of(offered);
    }

    /// <exception cref="FaultException">The plan's settings do not fit together.</exception>
    internal static StudyJob Describe(JobPlan plan, AnalysisFactory analyses)
    {
        var limits = analyses(plan).Limits;
        if (plan.Privacy.Mode == PrivacyMode.Off)
            return new StudyJob(plan, limits, Cost: default);
        if (plan.Privacy.Epsilon is { } epsilon)
            return new StudyJob(plan, limits, new PrivacyBudget(epsilon, plan.Privacy.Delta));
        return new StudyJob(plan, limits, JobPrivacy.AddUpCost(plan, JobPrivacy.Terms(plan)));
    }
}
