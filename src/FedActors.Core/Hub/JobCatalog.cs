using System.Collections.Concurrent;
using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Core.Hub;

/// <summary>Reads the text of a job file.</summary>
/// <param name="where">The path that faults name.</param>
/// <exception cref="FaultException">The text has faults.</exception>
public delegate JobPlan JobReader(string text, string where);

/// <summary>The plans of a hub's jobs. Each text is read once, and only when somebody needs its plan. So a hub with
/// years of jobs starts without reading them. Thread-safe.</summary>
internal sealed class JobCatalog(JobReader read)
{
    private readonly ConcurrentDictionary<(string Job, SchedulerEvent.JobPrepared? Prepared), JobPlan?> _plans = new();

    /// <summary>The job's plan; null if this version cannot read its text.</summary>
    public JobPlan? Find(ScheduledJob job) => _plans.GetOrAdd((job.Name, job.Prepared), _ =>
    {
        try
        {
            return Read(job);
        }
        catch (FaultException)
        {
            return null;
        }
    });

    /// <exception cref="FaultException">This version cannot read the job's text.</exception>
    public JobPlan Get(ScheduledJob job) => Find(job) ?? Read(job);

    /// <summary>Reads a new job.</summary>
    /// <exception cref="FaultException">The job has faults, or these hospitals cannot carry it out.</exception>
    public JobPlan Admit(Scheduling.Submit submit, ImmutableArray<HospitalId> members, SchedulerState state)
    {
        var plan = read(submit.Text, submit.Where);
        if (PlanCheck.FindFaults(plan, members, submit.Where).ToList() is [_, ..] faults)
            throw new FaultException(faults);
        if (plan.StartFrom is not { } name || CanStartFrom(state.Find(name), plan))
            return plan;
        var what = state.Find(name) switch
        {
            null => $"This hub has no job '{name}' to start from.",
            { Prepared: null, Stage: JobStage.Waiting } when !plan.Model.IsDecided =>
                $"The inputs of job '{name}' are not decided yet. Submit this job when that one trains.",
            { Prepared: null } when !plan.Model.IsDecided => $"Job '{name}' has ended without a model.",
            _ => $"The model of job '{name}' has other layers, other inputs or another scaling of them.",
        };
        throw new FaultException(new Fault(FaultNumber.NoModelToStartFrom, what, $"{submit.Where}: job.start-from",
            "'fedactors job list' shows this hub's jobs. Both jobs need the same model, target and inputs, with the "
                + "same centres and scales."));
    }

    // Compares the two job files. If the new job needs statistics, the earlier job must already be prepared.
    private bool CanStartFrom(ScheduledJob? earlier, JobPlan plan)
    {
        if (earlier is null || Find(earlier)?.Model.Kind != plan.Model.Kind)
            return false;
        if (earlier.Prepared is null && !plan.Model.IsDecided)
            return false;
        return read(earlier.Text, earlier.Name).Model.HasWeightsOf(plan.Model);
    }

    // Weights fit only the inputs that they were trained on. So an earlier job also gives its inputs.
    private JobPlan Read(ScheduledJob job)
    {
        var plan = read(job.Text, job.Name);
        if (PatientTotal.NeedsNominal(plan) && plan.Model.IsDecided && job.Prepared is { } prepared)
            return plan with { Patients = prepared.Patients };
        return plan.StartFrom is null ? plan : job.Prepare(plan);
    }
}
