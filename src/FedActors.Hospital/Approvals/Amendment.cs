using FedActors.Core.Studies;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Approvals;

/// <summary>
/// The rules for a job that its approved study has not planned. With noise, it runs within the study's budget. Without
/// noise, it waits for the officer, unless the approval allows a number of such jobs. It always waits if it trains
/// without noise, has arithmetic, or shows figures of single hospitals.
/// </summary>
public sealed class Amendment(StudyReader reader, StudyEntry study, JobEntry entry)
{
    private readonly StudyJob _job = reader.ReadJob(study.Signed, entry.Signed.Job, entry.Name);

    /// <summary>Whether the job takes one of the approval's unplanned jobs when it begins.</summary>
    public bool UsesAllowance => entry.Decision is null && !_job.HasNoise;

    /// <summary>What no allowance covers in this job; null if there is nothing.</summary>
    public string? Concern => _job switch
    {
        { Limits.CanHoldRows: true } => "trains a model without noise",
        { Limits.ShowsHospitals: true } => "shows figures of single hospitals",
        { Limits.HasArithmetic: true } => "computes with columns",
        _ => null,
    };

    /// <summary>Whether the job waits for the officer.</summary>
    public bool NeedsDecision
    {
        get
        {
            if (entry.Decision is not null || entry.Begun is not null)
                return false;
            var hasAllowance = ListBegun().Count(other => other.IsAllowance) < study.Approval!.UnplannedJobs;
            return Concern is not null || UsesAllowance && !hasAllowance;
        }
    }

    /// <summary>Whether the study can pay for the job. The planned jobs keep their share, whether they have run or not.
    /// </summary>
    public bool FitsBudget
    {
        get
        {
            var planned = reader.ReadPlanned(study.Signed).Known.Select(other => other.Cost);
            List<PrivacyBudget> costs = [.. planned, .. ListBegun().Select(other => other.Cost), _job.Cost];
            return entry.Begun is not null || StudyReader.CanPay(study.Plan, costs);
        }
    }

    private IEnumerable<StudyEvent.JobBegun> ListBegun() =>
        study.Jobs.Select(job => job.Begun).OfType<StudyEvent.JobBegun>();
}
