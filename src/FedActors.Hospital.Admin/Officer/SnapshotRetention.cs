using System.Globalization;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>
/// Data retention at a hospital: deletes the patient snapshots and the job files that no study needs any more. A wrong
/// clock must not delete a running study's data, so a study ends only by a date that the hub or the officer confirms.
/// </summary>
public sealed class SnapshotRetention(DataOfficer officer)
{
    /// <summary>Reads the date for <see cref="Close"/>.</summary>
    /// <exception cref="FaultException">The text is no date.</exception>
    public static DateOnly ReadDate(string text) =>
        DateOnly.TryParseExact(text, "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.None, out var date)
            ? date
            : throw new FaultException(new Fault(
                InputFaults.Usage, "Today's date cannot be read.", "", "Write year, month and day, as in 2027-12-31."));

    /// <summary>Deletes the snapshot of an ended study, because the officer confirms the date.</summary>
    /// <param name="today">By the officer's own calendar.</param>
    /// <exception cref="FaultException">FA-7099: the node's clock is in doubt. FA-8114: the study has not ended.
    /// </exception>
    public void Close(string name, DateOnly today)
    {
        var study = officer.ReadStudy(name);
        const string Fix =
            "Correct whichever clock is wrong. To delete the snapshot regardless of the date, withdraw from the study.";
        if (ClockMonitor.Read(officer.Node.Data).IsWrong)
            throw new FaultException(new Fault(HospitalFaults.ClockOff,
                "Nothing was deleted. This machine's clock differed from the hub's at their last contact.", name, Fix));
        var machineDate = DateOnly.FromDateTime(officer.Now.UtcDateTime);
        // The officer's time zone can be a day ahead of UTC, or a day behind.
        if (Math.Abs(today.DayNumber - machineDate.DayNumber) > 1)
            throw new FaultException(new Fault(HospitalFaults.ClockOff,
                Invariant($"Nothing was deleted. You entered the date {today:yyyy-MM-dd}, but this machine's clock ")
                    + Invariant($"says {officer.Now:u}."), name, Fix));
        if (today <= study.Plan.Ends || !study.Plan.HasEnded(officer.Now))
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                Invariant($"The study has not ended. Its last day is {study.Plan.Ends:yyyy-MM-dd}, in UTC."), name,
                "Wait, or withdraw from the study."));
        DeleteUnused(study, officer.Now, closedBy: officer.Name);
    }

    /// <summary>Deletes the snapshots that were replaced, and those of studies that are certainly over. The record of
    /// releases gets an entry first. After a crash, the next call completes the work.</summary>
    public void DeleteUnusedSnapshots()
    {
        var confirmed = ClockMonitor.Read(officer.Node.Data).FindConfirmedTime(officer.Now);
        foreach (var study in officer.StudyLog.ReadOrThrow().Studies)
            DeleteUnused(study, confirmed);
        var known = officer.StudyLog.ReadOrThrow().Studies.SelectMany(study => study.Snapshots);
        foreach (var file in officer.Snapshots.DeleteLeftovers(known, confirmed))
            officer.Log($"The file {file} was deleted because it belongs to no study.");
    }

    // A job's keys would open recorded sums. Its result stays longer, so that the hospital signs no second one.
    internal void DeleteJobFiles(StudyEntry study, DateTimeOffset confirmed)
    {
        var folder = new JobFolder(Path.Combine(officer.Node.Data, JobFolder.Name));
        var isApproved = study.FindVerdict(confirmed) == Verdict.Approved;
        JobFileKind[] ofRounds = [JobFileKind.Keys, JobFileKind.State, JobFileKind.Vector, JobFileKind.Local];
        var files = study.Plan.HasEnded(confirmed) ? Enum.GetValues<JobFileKind>() : ofRounds;
        foreach (var job in study.Jobs.Where(job => !isApproved || job.Decision is { IsApproved: false }))
        {
            foreach (var file in files)
                folder.Delete(job.Name, file);
        }
    }

    private void DeleteUnused(StudyEntry study, DateTimeOffset confirmed, string closedBy = "")
    {
        foreach (var snapshot in study.ListUnusedSnapshots(confirmed))
            officer.AppendEvent(
                studyLog => Delete(officer.Find(studyLog, study.Plan.Name), snapshot, confirmed, closedBy));
        DeleteJobFiles(study, confirmed);
    }

    private StudyEvent.SnapshotDeleted? Delete(
        StudyEntry study, Digest snapshot, DateTimeOffset confirmed, string closedBy)
    {
        if (!study.ListUnusedSnapshots(confirmed).Contains(snapshot))
            return null;
        var reason = study.FindVerdict(confirmed) switch
        {
            Verdict.Approved => "The study has a newer snapshot.",
            Verdict.Ended when study.Newest.Plan.IsRetracted || study.IsLeftOut => study.DescribeEnd(),
            Verdict.Ended => "The study has ended.",
            Verdict.Pending => "The node was restored, so the study needs a new approval and a new snapshot.",
            _ => "The hospital has left the study.",
        };
        var releases = new ReleaseFile(officer.Node.Data, officer.Clock);
        releases.RecordDeletion(study.Plan.Name, snapshot, reason, officer.Name);
        officer.Snapshots.Delete(snapshot);
        officer.Log($"A snapshot of study {study.Plan.Name} was deleted. {reason}");
        return new StudyEvent.SnapshotDeleted(officer.Now, study.Plan.Name, snapshot) { ClosedBy = closedBy };
    }
}
