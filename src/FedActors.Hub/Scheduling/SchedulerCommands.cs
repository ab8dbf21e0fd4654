using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Studies;
using static FedActors.Hub.Scheduling.SchedulerProtocol;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Handles user commands to the scheduler: proposing a study, submitting, pausing, resuming or aborting a job, and
/// suspending a hospital. Each command is validated, recorded as events and then acknowledged.
/// </summary>
internal sealed class SchedulerCommands(SchedulerMachine scheduler)
{
    private SchedulerState State => scheduler.State;

    private ReactionBuilder Effects => scheduler.Effects;

    private DateTimeOffset Now => scheduler.Now;

    /// <summary>Handles a command. Any other message goes to <see cref="SchedulerQueries"/>.</summary>
    public void Handle(object command, Peer sender)
    {
        switch (command)
        {
            case IJobCommand { Job: var job } when State.Find(job) is null:
                Refuse(sender,
                    new Fault(JobFaults.UnknownJob, $"There is no job named '{job}'.", "", "See 'job list'."));
                break;
            case Propose propose:
                OnPropose(propose.Study, sender);
                break;
            case Submit submit:
                OnSubmit(submit, sender);
                break;
            case FileRequest request:
                scheduler.Files.Answer(request, sender);
                break;
            case Abort abort:
                OnAbort(abort, sender);
                break;
            case Pause pause:
                OnPause(pause, sender);
                break;
            case Resume resume:
                OnResume(resume, sender);
                break;
            case Suspend suspend:
                OnSuspend(suspend, sender);
                break;
            case ConfirmExport export:
                TryChange(State.DecideExport(export.Job, Now), export.Job, fix: "", sender);
                break;
            case NewestModelRequested wanted:
                if (TryChange(State.DecideNewestModel(wanted.Job, Now), wanted.Job, fix: "", sender))
                    scheduler.Queue.Add(wanted.Job, isNew: false).AskHospitals();
                break;
            default:
                scheduler.Queries.Handle(command, sender);
                break;
        }
    }

    // The same version again changes nothing.
    private void OnPropose(SignedStudy study, Peer sender)
    {
        var plan = study.Plan;
        var isNew = State.FindStudy(study.Hash) is null;
        try
        {
            JobAdmission.Admit(study, scheduler.Hub.Identity.Roster, scheduler.Hub, Now);
            if (isNew && JobAdmission.CheckNew(study, State, Now) is { } fault)
                throw new FaultException(fault);
        }
        catch (FaultException e)
        {
            Refuse(sender, e.Faults);
            return;
        }
        if (isNew)
        {
            scheduler.Record(new SchedulerEvent.StudyProposed(Now, study));
            scheduler.Files.DeleteUnneeded();
            Effects.Info("Study '{Study}' was proposed by {Person} (version {Version})", plan.Name, study.Author,
                plan.Version);
        }
        Effects.Send(sender, new CommandAccepted(plan.Name, isNew));
        scheduler.Relay.AskAnew(study.Hash, study);
    }

    private void OnSubmit(Submit submit, Peer sender)
    {
        SchedulerEvent.JobSubmitted submitted;
        try
        {
            submitted = JobAdmission.Admit(submit, scheduler.Hub.Identity.Roster, State, Now);
        }
        catch (FaultException e)
        {
            Refuse(sender, e.Faults);
            return;
        }
        var known = State.Find(submitted.Job);
        switch (State.DecideSubmit(submitted, submit.KnownEnds))
        {
            case Decision<SchedulerEvent>.Rejected rejected:
                Refuse(sender, new Fault(HubFaults.JobNameTaken, rejected.Reason, submit.Where,
                    "Give the job another name. The existing job stays unchanged."));
                break;
            case Decision<SchedulerEvent>.Accepted { Events.IsEmpty: true }:
                Effects.Send(sender, new CommandAccepted(submitted.Job, WasNew: false));
                break;
            case Decision<SchedulerEvent>.Accepted accepted:
                var quota = new UserQuota(State, submit.Job.Author, Now);
                if (quota.Check(submitted) is { } exceeded)
                {
                    Refuse(sender, exceeded);
                    return;
                }
                scheduler.Record(accepted.Events);
                Effects.Info("Accepted job {Job} from {Person}", submitted.Job, submit.Job.Author);
                var launcher = scheduler.Queue.Add(submitted.Job, isNew: known is null);
                launcher.AskHospitals();
                launcher.Acknowledge(sender);
                break;
        }
    }

    private void OnAbort(Abort abort, Peer sender)
    {
        if (!TryChange(State.DecideAbort(abort.Job, abort.Reason, Now), abort.Job, "There is nothing to end.", sender))
            return;
        Effects.Warn("Aborting job {Job}: {Reason}", abort.Job, abort.Reason);
        scheduler.Queue[abort.Job].Interrupt(abort.Reason);
    }

    private void OnPause(Pause pause, Peer sender)
    {
        var wasPaused = State.Find(pause.Job)!.IsPaused;
        var decision = State.DecidePause(pause.Job, pause.Reason, Now);
        if (!TryChange(decision, pause.Job, "There is nothing to pause.", sender) || wasPaused)
            return;
        Effects.Warn("Paused job {Job} until it is resumed: {Reason}", pause.Job, pause.Reason);
        scheduler.Queue[pause.Job].Interrupt($"An operator paused the job: {pause.Reason}");
    }

    private void OnResume(Resume resume, Peer sender)
    {
        const string Fix = "There is nothing to resume. To continue a failed or aborted job, submit it again.";
        if (!TryChange(State.DecideResume(resume.Job, Now), resume.Job, Fix, sender))
            return;
        Effects.Info("Resumed job {Job}", resume.Job);
        scheduler.Queue[resume.Job].AskHospitals();
    }

    private void OnSuspend(Suspend asked, Peer sender)
    {
        var members = scheduler.Hub.Hospitals.Members;
        var hospital = members.FirstOrDefault(member => member.ToString() == asked.Hospital);
        if (hospital == default)
        {
            Refuse(sender, new Fault(JobFaults.UnknownHospital, $"There is no hospital '{asked.Hospital}'.", "",
                $"The hospitals are: {string.Join(", ", members)}."));
            return;
        }
        var decision = asked.Reason is null
            ? State.DecideResume(hospital, Now)
            : State.DecideSuspend(hospital, asked.Reason, Now);
        var events = ((Decision<SchedulerEvent>.Accepted)decision).Events;
        scheduler.Record(events);
        Effects.Add(new SchedulerMachine.SetSuspended([.. State.Suspended.Keys]));
        Effects.Send(sender, new CommandAccepted(asked.Hospital, WasNew: !events.IsEmpty));
        if (events.IsEmpty)
            return;
        if (asked.Reason is null)
            Effects.Warn("Resumed {Hospital}, which can take part in aggregations again", hospital);
        else
            Effects.Warn("Suspended {Hospital} until it is resumed: {Reason}", hospital, asked.Reason);
    }

    // Answers the operator, and returns whether the job has changed.
    private bool TryChange(Decision<SchedulerEvent> decision, string job, string fix, Peer sender)
    {
        if (decision is Decision<SchedulerEvent>.Rejected rejected)
        {
            Refuse(sender, new Fault(HubFaults.JobIsOver, rejected.Reason, job, fix));
            return false;
        }
        var events = ((Decision<SchedulerEvent>.Accepted)decision).Events;
        scheduler.Record(events);
        Effects.Send(sender, new CommandAccepted(job, WasNew: !events.IsEmpty));
        return !events.IsEmpty;
    }

    private void Refuse(Peer sender, params ImmutableArray<Fault> faults)
    {
        foreach (var fault in faults)
            Effects.Warn("Refused: {Fault}", fault);
        Effects.Send(sender, new CommandRefused(faults));
    }
}
