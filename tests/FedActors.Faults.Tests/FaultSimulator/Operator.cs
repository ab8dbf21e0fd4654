using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>The people at the hub: the researcher, and the operator.</summary>
internal sealed class Operator(FaultSimulator world)
{
    /// <summary>
    /// Proposes a job's study and submits the job. Repeats each command until the hub acknowledges it.
    /// </summary>
    /// <param name="job">Its name in the scenario.</param>
    public void Submit(string job)
    {
        var study = world.Studies[Scenario.ChooseStudy(job)];
        Insist(() => new SchedulerProtocol.Propose(study), then: () => Insist(() => world.Sign(job), then: () => { }));
    }

    /// <summary>Proposes the versions of a study, each a while after the last.</summary>
    public void Propose(SignedStudy[] versions)
    {
        if (versions is [var next, .. var later])
            world.Time.After(
                world.Time.UpTo(8), () => Insist(() => new SchedulerProtocol.Propose(next), () => Propose(later)));
    }

    /// <summary>Pauses or aborts a job, or suspends a hospital. <see cref="Restore"/> undoes this.</summary>
    public void Disturb()
    {
        var name = world.Time.Choose(world.Scenario.Jobs).Terms.Name;
        var job = Scenario.Qualify(name);
        var hospital = $"{world.Time.Choose(world.Scenario.Hospitals)}";
        Command(world.Time.Choose<object>(
            new SchedulerProtocol.Pause(job, "A test."), new SchedulerProtocol.Resume(job),
            new SchedulerProtocol.Resume(job),
            new SchedulerProtocol.Abort(job, "A test."), world.Sign(name),
            new SchedulerProtocol.Suspend(hospital, "A test."), new SchedulerProtocol.Suspend(hospital, null),
            new SchedulerProtocol.Ask(job, new JobProtocol.RecordsRequested())));
    }

    /// <summary>A data officer makes a mistake in a policy file, and corrects it a moment later.</summary>
    public void BreakPolicy()
    {
        var hospital = world.Time.Choose(world.Hospitals.Values);
        hospital.ChangePolicy(isFaulty: true);
        world.Time.After(world.Time.UpTo(1), () => hospital.ChangePolicy(isFaulty: false));
    }

    /// <summary>Resumes all jobs and hospitals. All officers return to their studies.</summary>
    public void Restore()
    {
        foreach (var hospital in world.Scenario.Hospitals)
            Command(new SchedulerProtocol.Suspend($"{hospital}", null));
        foreach (var job in world.Scenario.Jobs)
            Command(new SchedulerProtocol.Resume(job.Terms.FullName));
        foreach (var hospital in world.Hospitals.Values)
            hospital.Officer.Restore();
    }

    // The researcher signs a job each time she submits it. Hospitals refuse a submission that has ended.
    private void Insist(Func<object> command, Action then)
    {
        var isAccepted = false;
        Command(command(), answer =>
        {
            // A job whose earlier job has ended unfinished is submitted again in the last act.
            var lacksStart = answer is SchedulerProtocol.CommandRefused { Faults: [var fault] }
                && fault.Number == JobFaults.NoModelToStartFrom && fault.What.Contains("ended before completing");
            isAccepted = answer is SchedulerProtocol.CommandAccepted || lacksStart;
            if (isAccepted)
                then();
        });
        world.Time.After(TimeSpan.FromSeconds(6), () =>
        {
            if (!isAccepted)
                Insist(command, then);
        });
    }

    private void Command(object command, Action<object>? then = null)
    {
        var hub = world.Cluster.Chosen;
        if (world.Strikes(world.Faults.HandOver))
            hub = world.Cluster.FindOther(hub);
        hub.Leader.Post(command, new Callback(hub, "operator", answer =>
        {
            if (answer is SchedulerProtocol.CommandAccepted { WasNew: true })
                world.Invariants.CheckAcknowledged(command);
            then?.Invoke(answer);
        }));
    }
}
