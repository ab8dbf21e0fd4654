using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>A hospital's data officer, and the study log on the hospital's disk. The officer approves whatever
/// arrives, and accepts each result, after a while. Now and then, the officer withdraws or renews a snapshot.</summary>
internal sealed class Officer(FaultSimulator world, HospitalId hospital) : MemoryBook
{
    private const string Name = "officer";

    private int _snapshots;
    private int _disks;

    private DateTimeOffset Now => world.Time.GetUtcNow();

    public override void Add(StudyEvent @event)
    {
        var isOfNode = @event is StudyEvent.StudyReceived or StudyEvent.JobReceived or StudyEvent.JobBegun
            or StudyEvent.ResultHeld or StudyEvent.Restored;
        if (isOfNode && world.Strikes(world.Faults.WriteFailure))
            throw new FaultException(new Fault(HospitalFaults.StudyLogUnusable, "The disk is full.", "", ""));
        world.Time.Note($"the book of {hospital} gets {@event.GetType().Name}");
        base.Add(@event);
        if (@event is StudyEvent.Restored)
            world.OldDisk.CheckAlarm(hospital, Events);
        if (@event is StudyEvent.StudyReceived { Study.Plan.Name: var study })
            Later(() => Decide(Read().FindStudy(study)!));
        if (@event is StudyEvent.JobReceived { Name: var job } && world.Scenario.IsUnplanned(job)
            && !world.Scenario.Amends)
            Later(() => Add(new StudyEvent.JobDecided(Now, job, Name, IsApproved: true, "")));
        if (@event is StudyEvent.ResultHeld held)
            Later(() => Add(new StudyEvent.ResultAccepted(Now, held.Job, held.Result, Name)));
    }

    public override void GoBackTo(int entries)
    {
        _disks++;
        base.GoBackTo(entries);
    }

    /// <summary>
    /// Withdraws from a study, or gives it other patients. <see cref="Restore"/> undoes a withdrawal.
    /// </summary>
    public void Disturb()
    {
        if (Read().Studies.Where(study => study.Approval is not null).ToList() is not [_, ..] approved)
            return;
        var study = world.Time.Choose(approved).Plan.Name;
        world.Time.Note($"FAULT: the officer of {hospital} decides anew about {study}");
        if (world.Time.Chance(0.2))
        {
            Approve(study, TakeSnapshot());
            return;
        }
        Add(new StudyEvent.StudyRefused(Now, study, Name, "A test."));
        if (world.Time.Chance(0.7))
            world.Time.After(world.Time.UpTo(world.Time.Choose(0.3, 5)), Restore);
    }

    /// <summary>Approves each study that the hospital has left. The patients are still the same.</summary>
    public void Restore()
    {
        foreach (var study in Read().Studies.Where(study => study.FindVerdict(Now) == Verdict.Withdrawn))
            Approve(study.Plan.Name, study.Decisions.OfType<StudyEvent.StudyApproved>().Last().Snapshot);
        if (_disks > 0)
            DecideAgain();
    }

    /// <summary>Whether the job has begun with another snapshot than its study has now.</summary>
    public bool HasReplacedPatients(string name)
    {
        var book = Read();
        return book.FindJob(name) is { } job && book.GetStudy(job).IsOutdated(job);
    }

    // After an old copy of the disk, the officer approves each study again, and then each job.
    private void DecideAgain()
    {
        foreach (var study in Read().Studies.Where(study => study.FindVerdict(Now) == Verdict.Pending))
            Approve(study.Plan.Name, TakeSnapshot());
        foreach (var job in Read().Studies.SelectMany(study => study.Jobs.Where(study.NeedsNewApproval)))
            Add(new StudyEvent.JobDecided(Now, job.Name, Name, IsApproved: true, ""));
    }

    private void Decide(StudyEntry study)
    {
        if (!study.WasApproved)
            Approve(study.Plan.Name, TakeSnapshot());
        else if (study is { Approval: { } approval, Amendment: not null })
            Approve(study.Plan.Name, approval.Snapshot);
    }

    private void Approve(string name, Digest snapshot)
    {
        var study = Read().FindStudy(name)!;
        Add(new StudyEvent.StudyApproved(Now, name, Name, snapshot, MadeUpData.PatientsEach)
        {
            Version = study.Newest.Plan.Version,
            Number = study.Approvals.Select(approval => approval.Snapshot).Append(snapshot).Distinct().Count(),
            Keys = study.Keys,
        });
    }

    // A job whose beginning was lost with a disk could run on other patients. Only the officer can prevent that.
    private Digest TakeSnapshot() => Digest.Of(BitConverter.GetBytes(world.Scenario.PutsBackDisk ? 1 : ++_snapshots));

    private void Later(Action decide)
    {
        var disk = _disks;
        if (world.Scenario.LongestDecision == 0)
            decide();
        else
            world.Time.After(world.Time.UpTo(world.Scenario.LongestDecision), DecideOnSameDisk);

        void DecideOnSameDisk()
        {
            if (disk == _disks)
                decide();
        }
    }
}
