using FedActors.Core.Faults;
using FedActors.Core.Hospital;
using FedActors.Core.Hub;
using FedActors.Core.Rounds;

namespace FedActors.Core.Tests.Simulator;

/// <summary>The person at the hub, and the data officers whom that person calls.</summary>
internal sealed class Operator(FaultSimulator world)
{
    /// <summary>Submits a job, and repeats the command until the hub acknowledges it.</summary>
    public void Submit(string job) => Insist(new Scheduling.Submit(job, $"{job}.conf", IsAtStart: false));

    /// <summary>Pauses or aborts a job, or suspends a hospital. <see cref="Restore"/> undoes this.</summary>
    public void Disturb()
    {
        var job = world.Time.Choose(world.Scenario.Jobs).Name;
        var hospital = $"{world.Time.Choose(world.Scenario.Hospitals)}";
        Command(world.Time.Choose<object>(
            new Scheduling.Pause(job, "A test."), new Scheduling.Resume(job), new Scheduling.Resume(job),
            new Scheduling.Abort(job, "A test."), new Scheduling.Submit(job, $"{job}.conf", IsAtStart: false),
            new Scheduling.Suspend(hospital, "A test."), new Scheduling.Suspend(hospital, null),
            new Scheduling.Ask(job, new JobProtocol.RecordsWanted())));
    }

    /// <summary>A data officer makes a mistake in a policy file, and corrects it a moment later.</summary>
    public void BreakPolicy()
    {
        var hospital = world.Time.Choose(world.Hospitals.Values);
        hospital.ChangePolicy(isFaulty: true);
        world.Time.After(world.Time.UpTo(1), () => hospital.ChangePolicy(isFaulty: false));
    }

    /// <summary>Resumes all jobs and hospitals.</summary>
    public void Restore()
    {
        foreach (var hospital in world.Scenario.Hospitals)
            Command(new Scheduling.Suspend($"{hospital}", null));
        foreach (var job in world.Scenario.Jobs)
            Command(new Scheduling.Resume(job.Name));
    }

    /// <summary>Does what a job asks for that waits for the hospitals of the last sum.</summary>
    public void FollowAdvice() => Command(new Scheduling.ViewWanted(), answer =>
    {
        var waiting = ((Scheduling.View)answer).Jobs.Where(job => job.Stage == JobStage.Waiting);
        if (waiting.Any(job => job.Job.Reason.Contains(FaultNumber.SameHospitalsOnly.Code(), StringComparison.Ordinal)))
            ClearHospitals();
    });

    /// <summary>All data officers clear the hospitals of their last sums.</summary>
    public void ClearHospitals()
    {
        foreach (var hospital in world.Hospitals.Values)
            hospital.Root?.Post(new HospitalMachine.ClearingOrdered(Next: "nothing"), null);
    }

    private void Insist(object command)
    {
        var isAccepted = false;
        Command(command, answer => isAccepted = answer is Scheduling.Accepted);
        world.Time.After(TimeSpan.FromSeconds(3), () =>
        {
            if (!isAccepted)
                Insist(command);
        });
    }

    private void Command(object command, Action<object>? then = null)
    {
        var hub = world.Hub;
        hub.Root?.Post(command, new Terminal(hub, answer =>
        {
            if (answer is Scheduling.Accepted { WasNew: true })
                world.Invariants.CheckAcknowledged(command);
            then?.Invoke(answer);
        }));
    }

    private sealed class Terminal(HubNode hub, Action<object> show) : Mailbox(hub, "operator", parent: null)
    {
        protected override void Receive(object message, Mailbox? sender)
        {
            show(message);
            Finish();
        }
    }
}
