using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Configuration;
using FedActors.Actors.Storage;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Operations;

// A job's plan, and how the job ends.
public sealed partial class JobScheduler
{
    private void Finish(JobProtocol.JobFinished finished)
    {
        // A warning can quote figures that come from patients. So the log gets only its number.
        foreach (var warning in finished.Result.Warnings)
            _log.Warning("{Number}: the result of job {Job} has a warning. Run 'job show'", warning.Code, finished.Job);
        var reason = finished.Result.ModelSha256 is { } model ? $"its model is {model}" : "its result is stored";
        End(JobStage.Done, reason, finished.Stored);
    }

    // A later job may start from this model, and an operator may export it before the job is done.
    private void OnModelDecided(JobProtocol.ModelDecided decided)
    {
        var plan = decided.Plan;
        if (!IsCurrent(plan.Name) || Turn!.Prepared is not null || _plan!.StartFrom is not null)
            return;
        RecordPrepared(plan, () => { });
    }

    // The journal keeps the total, so that a restart or a changed policy does not change the plan.
    private void FixNominalPatients(JobPlan open)
    {
        var invited = _hospitals.Members.RemoveAll(_hospitals.Suspended.Contains);
        var silent = invited.RemoveAll(_nominalPatients.ContainsKey);
        if (invited.Length - silent.Length < open.Cohort.Minimum)
        {
            TryAgain($"No answer from {string.Join(", ", silent)} about the public number of patients.");
            return;
        }
        JobPlan plan;
        try
        {
            plan = PatientTotal.AddNominal(open, invited.Except(silent).Select(one => _nominalPatients[one]));
        }
        catch (FaultException e)
        {
            End(JobStage.Failed, e.Faults[0].ToString());
            return;
        }
        if (FederationJob.Faults(plan, _hospitals.Members, plan.Name).FirstOrDefault() is { } fault)
        {
            End(JobStage.Failed, fault.ToString());
            return;
        }
        if (!silent.IsEmpty)
            _log.Warning("Job {Job}: the public number of patients leaves out {Names}, which did not answer",
                plan.Name, string.Join(", ", silent));
        // The next look begins the job with the completed plan.
        RecordPrepared(plan, () => _isRunning = false);
    }

    private void RecordPrepared(JobPlan plan, Action then)
    {
        var meaning = string.Join('\n', plan.Model.Meaning);
        var now = _hub.Clock.GetUtcNow();
        var prepared = new SchedulerEvent.JobPrepared(now, plan.Name, meaning, plan.Patients, plan.DistinctPatients);
        Record([prepared], then);
    }

    // Weights fit only the inputs that they were trained on. So an earlier job also gives its inputs.
    private static JobPlan PlanOf(ScheduledJob job)
    {
        var plan = FederationJob.Parse(job.Text, job.Name);
        if (PatientTotal.NeedsNominal(plan) && plan.Model.IsDecided && job.Prepared is { } prepared)
            return plan with { Patients = prepared.Patients };
        return plan.StartFrom is null ? plan : job.Prepare(plan);
    }

    /// <summary>Reads a stored model of a job.</summary>
    internal static GlobalModel ModelOf(JobPlan plan, BlobStore.Found found) =>
        GlobalModel.Unread(ImmutableCollectionsMarshal.AsArray(found.Bytes)!, found.Name).As(plan.Model.Layout);

    // A job that has failed or was aborted can be submitted again. It then reads its start weights again.
    private BlobStore.ModelsOf ListNeededStarts()
    {
        var named = _state.Jobs.Where(job => job.Stage != JobStage.Done).Select(job => ShownPlanOf(job)?.Start);
        return new BlobStore.ModelsOf("starts", [.. named.OfType<Digest>(), .. _uploaded]);
    }

    private void PruneStarts() => _hub.Blobs.Tell(new BlobStore.Prune([ListNeededStarts()]));

    private void End(JobStage stage, string reason, Digest? result = null)
    {
        if (Turn is { Stage: JobStage.Waiting } job)
            EndJob(job, stage, reason, result);
    }

    private void EndJob(ScheduledJob job, JobStage stage, string reason, Digest? result = null)
    {
        var rounds = _progress.GetValueOrDefault(job.Name)?.Committed ?? 0;
        var decision = (Decision<SchedulerEvent>.Accepted)_state.DecideEnd(
            job.Name, stage, reason, _hub.Clock.GetUtcNow(), rounds, result);
        Record(decision.Events, () =>
        {
            PruneStarts();
            _waits.Remove(job.Name);
            _rests.Remove(job.Name);
            if (_plan?.Name == job.Name)
                (_plan, _isRunning, _isBeginning, _pause, _remembered) = (null, false, false, FirstPause, None);
            if (stage == JobStage.Done && rounds > 0)
                _log.Info("Job {Job} is done after {Rounds} rounds: {Reason}", job.Name, rounds, reason);
            else if (stage == JobStage.Done)
                _log.Info("Job {Job} is done: {Reason}", job.Name, reason);
            else if (stage == JobStage.Aborted)
                _log.Warning("Job {Job} is aborted: {Reason}", job.Name, reason);
            else
                _log.Error("Job {Job} cannot go on: {Reason}", job.Name, reason);
            if (_state.Current is not null)
                return;
            Timers.Cancel(nameof(Look));
            foreach (var asker in _waiting)
                asker.Tell(_ended!);
            _waiting.Clear();
        });
    }
}
