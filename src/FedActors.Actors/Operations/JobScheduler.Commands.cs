using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Configuration;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Operations;

// What an operator asks of the scheduler: submit, abort, pause, resume and suspend.
public sealed partial class JobScheduler
{
    private void TakeIn(Submit submit)
    {
        JobPlan plan;
        try
        {
            plan = FederationJob.Parse(submit.Text, submit.Where, _hospitals.Members);
            _ = _hub.Analyses(plan);                                            // refuses settings that do not fit
            if (plan.StartFrom is { } earlier && !CanStartFrom(earlier, plan))
                throw new FaultException(new Fault(FaultNumber.NoModelToStartFrom,
                    _state.Find(earlier) is { Prepared: null, Stage: JobStage.Waiting }
                    && !plan.Model.IsDecided
                        ? $"The inputs of job '{earlier}' are not decided yet. Submit this job when that one trains."
                        : $"This hub has no job '{earlier}' with the same inputs and layers to start from.",
                    $"{submit.Where}: job.start-from", "'fedactors job list' shows this hub's jobs."));
        }
        catch (FaultException e)
        {
            Refuse(e.ExitCode, [.. e.Faults]);
            return;
        }
        var job = plan.Name;
        var wasUploaded = plan.Start is { } start && _uploaded.Remove(start);
        if (wasUploaded && _state.Find(job) is { Stage: JobStage.Done })
            PruneStarts();
        var isNew = _state.Find(job) is null;
        var (decision, sender) = (DecideSubmit(plan, submit), Sender);
        if (decision is Decision<SchedulerEvent>.Rejected rejected)
            Refuse(new Fault(FaultNumber.JobNameTaken, rejected.Reason, submit.Where,
                "Give the changed job another name. The existing job and its models stay unchanged."));
        else if (decision is Decision<SchedulerEvent>.Accepted { Events: { IsEmpty: false } events })
            Record(events, () =>
            {
                _log.Info("Job {Job} is accepted", job);
                if (isNew)
                    _required[job] = [];
                _accepted.Add((sender, job));
                if (!AsksForSurvivors(ShownPlanOf(_state.Find(job)!)!) || !AskForSurvivors())
                    AnswerAccepted();
                LookFromNowOn(Rhythm);
            });
        else
            sender.Tell(new Accepted(job, WasNew: false));
    }

    // A job that starts from an earlier job's model takes that job's inputs.
    private Decision<SchedulerEvent> DecideSubmit(JobPlan plan, Submit submit)
    {
        var now = _hub.Clock.GetUtcNow();
        var decision = _state.DecideSubmit(plan.Name, submit.Text, submit.IsAtStart, now);
        if (decision is Decision<SchedulerEvent>.Accepted { Events: { IsEmpty: false } events }
            && plan is { StartFrom: { } earlier, Model.IsDecided: false })
            return Decision<SchedulerEvent>.Accept(
                [.. events, _state.Find(earlier)!.Prepared! with { At = now, Job = plan.Name }]);
        return decision;
    }

    // Compares the two job files. If the new job needs statistics, the earlier job must already be prepared.
    private bool CanStartFrom(string earlier, JobPlan plan) =>
        _state.Find(earlier) is { } known && ViewOf(known).Plan?.Model.Kind == plan.Model.Kind
        && (known.Prepared is not null || plan.Model.IsDecided)
        && FederationJob.Parse(known.Text, earlier).Model.HasWeightsOf(plan.Model);

    // Tells the operator at once if the job cannot begin yet, while there is time to change the job.
    private void AnswerAccepted()
    {
        foreach (var (asker, name) in _accepted)
        {
            var notice = _state.Find(name) is not { Stage: JobStage.Waiting } job || IsCurrent(name) ? null
                : InvitationTo(ShownPlanOf(job)!) switch
                {
                    Invitation.Blocked blocked => blocked.Reason,
                    Invitation.Ready ready => ready.LeftOut.Length > 0 ? ready.LeftOut : null,
                    var other => throw new InvalidOperationException($"Unknown invitation: {other.GetType().Name}."),
                };
            asker.Tell(new Accepted(name, WasNew: true) { Notice = notice });
        }
        _accepted.Clear();
    }

    private void AbortJob(Abort abort) => OfJob(abort.Job,
        (job, now) => _state.DecideAbort(job, abort.Reason, now), "There is nothing to end.", job =>
        {
            _log.Warning("Job {Job} is being aborted: {Reason}", job, abort.Reason);
            if (IsCurrent(job))
                CoordinatorOf(job).Tell(new JobProtocol.AbortJob(job, abort.Reason));
            else
                Self.Tell(new Conclude(job));
        });

    // Stops the open round as an abort does, but does not end the job.
    private void PauseJob(Pause pause) => OfJob(pause.Job,
        (job, now) => _state.DecidePause(job, pause.Reason, now), "There is nothing to pause.", job =>
        {
            _log.Warning("Job {Job} is paused until it is resumed: {Reason}", job, pause.Reason);
            if (IsCurrent(job))
                CoordinatorOf(job).Tell(new JobProtocol.AbortJob(job, pause.Reason));
        });

    private void SuspendHospital(Suspend asked)
    {
        var hospital = _hospitals.Members.FirstOrDefault(one => one.ToString() == asked.Hospital);
        if (hospital == default)
        {
            Refuse(new Fault(FaultNumber.UnknownHospital, $"There is no hospital '{asked.Hospital}'.", "",
                $"The hospitals are: {string.Join(", ", _hospitals.Members)}."));
            return;
        }
        var now = _hub.Clock.GetUtcNow();
        Decide(asked.Reason is { } reason ? _state.DecideSuspend(hospital, reason, now)
                : _state.DecideResume(hospital, now), asked.Hospital, FaultNumber.UnknownHospital, "",
            () => _log.Warning(asked.Reason is null ? "{Hospital} takes part in rounds again"
                : "{Hospital} is suspended until it is resumed: {Reason}", hospital, asked.Reason));
    }

    // Applies an operator's command to a job.
    private void OfJob(
        string job, Func<string, DateTimeOffset, Decision<SchedulerEvent>> decide, string fix, Action<string> then) =>
        IfKnown(job, () =>
            Decide(decide(job, _hub.Clock.GetUtcNow()), job, FaultNumber.JobIsOver, fix, () => then(job)));

    private void IfKnown(string job, Action then)
    {
        if (_state.Find(job) is null)
            Refuse(new Fault(FaultNumber.UnknownJob, $"There is no job named '{job}'.", "",
                _state.Jobs.IsEmpty ? "Submit a job first."
                : $"The jobs are: {string.Join(", ", _state.Jobs.Select(known => known.Name))}."));
        else
            then();
    }

    // Sends the answer only after the write.
    private void Decide(Decision<SchedulerEvent> decision, string name, FaultNumber number, string fix, Action then)
    {
        var sender = Sender;
        if (decision is Decision<SchedulerEvent>.Rejected rejected)
            Refuse(new Fault(number, rejected.Reason, name, fix));
        else if (decision is Decision<SchedulerEvent>.Accepted { Events: var events })
            Record(events, () =>
            {
                sender.Tell(new Accepted(name, !events.IsEmpty));
                if (!events.IsEmpty)
                    then();
            });
    }

    private void Refuse(Fault fault) => Refuse(ExitCode.BadInput, [fault]);

    private void Refuse(ExitCode exitCode, ImmutableArray<Fault> faults)
    {
        foreach (var fault in faults)
            _log.Warning("Refused: {Fault}", fault);
        Sender.Tell(new Refused(exitCode, faults));
    }
}
