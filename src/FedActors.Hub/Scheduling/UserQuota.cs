using FedActors.Hub.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Limits how much one user can store at a hub without approval, so that a stolen key cannot fill the disk.
/// </summary>
internal sealed class UserQuota(SchedulerState state, string person, DateTimeOffset now)
{
    /// <summary>The limits on studies and characters count the requests of this many days.</summary>
    public const int Days = 30;

    /// <summary>The most studies that a person proposes within <see cref="Days"/>.</summary>
    public const int MaxStudies = 100;

    /// <summary>The most jobs of a person that have not ended.</summary>
    public const int MaxUnfinished = 200;

    /// <summary>The most characters within <see cref="Days"/>, in studies and in jobs that are not done.</summary>
    public const int MaxCharacters = 32 << 20;

    /// <summary>The most bytes of files in a person's studies and jobs that have not ended.</summary>
    public const long MaxFileBytes = 8L << 30;

    /// <summary>The most entries of a person in the audit trail within one full hour.</summary>
    public const int MaxEntriesInHour = 1000;

    // Each request counts as at least this many characters, because it also takes events and a journal.
    private const int MinCharacters = 16 << 10;

    private const string EndJobs = "Wait for some jobs to finish, or end them with 'job abort'.";
    private const string Wait = "Wait until earlier requests are older. If they are not yours, tell the office.";

    private IEnumerable<ScheduledJob> Jobs => state.Jobs.Where(job => job.Signed.Author == person);

    private IEnumerable<SignedStudy> RecentStudies => state.Proposals.Where(proposal => IsRecent(proposal.At))
        .Select(proposal => proposal.Study).Where(study => study.Author == person);

    /// <summary>FA-8125 if the person has no room for this study; otherwise null.</summary>
    public Fault? Check(StudyPlan study)
    {
        if (RecentStudies.Count() >= MaxStudies)
            return Refuse($"A person can propose {MaxStudies} studies in {Days} days.", Wait);
        return CheckFiles(study.Jobs.Select(job => job.Terms), replaced: study.Name) ?? CheckCharacters(study.Length);
    }

    /// <summary>FA-8125 if the person has no room for this job and its files; otherwise null.</summary>
    public Fault? Check(SchedulerEvent.JobSubmitted job)
    {
        var unfinished = Jobs.Where(other => !other.Stage.IsOver()).ToList();
        if (unfinished.Count >= MaxUnfinished)
            return Refuse($"A person can have {MaxUnfinished} unfinished jobs.", EndJobs);
        var terms = job.Signed.Terms;
        return CheckFiles([terms], replaced: null) ?? CheckCharacters(job.Signed.Compiled.Length);
    }

    /// <summary>FA-8125 if the person has too many entries in the audit trail; otherwise null.</summary>
    /// <param name="entries">The entries of this hour, with the new one.</param>
    public static Fault? CheckTrail(string person, int entries)
    {
        if (entries <= MaxEntriesInHour)
            return null;
        return Refuse(person,
            Invariant($"A person can have {MaxEntriesInHour:#,0} entries in the audit trail in one hour."),
            "Wait for the next full hour. If you did not send these requests, ask the office to revoke your key.");
    }

    // An amendment replaces the planned files of its study.
    private Fault? CheckFiles(IEnumerable<JobTerms> added, string? replaced)
    {
        var newest = state.Studies.Reverse().DistinctBy(study => study.Plan.Name);
        var own = newest.Where(signedStudy =>
            signedStudy.Author == person && signedStudy.Plan.Name != replaced && !signedStudy.Plan.HasEnded(now));
        var unfinished = Jobs.Where(job => !job.Stage.IsOver()).Select(job => job.Signed.Compiled);
        var jobs = own.SelectMany(study => study.Plan.Jobs).Concat(unfinished).Select(job => job.Terms).Concat(added);
        var byStudy = jobs.GroupBy(job => job.Study);
        if (byStudy.Sum(study => AttachedFile.Measure(study.SelectMany(job => job.Files))) <= MaxFileBytes)
            return null;
        return Refuse($"A person's studies and unfinished jobs can have {MaxFileBytes >> 30} GiB of files.",
            $"{EndJobs} Or remove planned jobs with 'study amend'.");
    }

    private Fault? CheckCharacters(int added)
    {
        var studies = RecentStudies.Sum(study => Charge(study.Plan.Length));
        var jobs = Jobs.Where(job => job.Stage != JobStage.Done && IsRecent(job.SubmittedAt))
            .Sum(job => Charge(job.Signed.Compiled.Length) * (1 + job.Repeats));
        if (studies + jobs + Charge(added) <= MaxCharacters)
            return null;
        return Refuse(
            $"In {Days} days, a person can send {MaxCharacters >> 20} MiB of studies and of jobs without a result.",
            Wait);
    }

    private bool IsRecent(DateTimeOffset at) => now - at < TimeSpan.FromDays(Days);

    private static long Charge(int characters) => Math.Max(characters, MinCharacters);

    private Fault Refuse(string limit, string fix) => Refuse(person, limit, fix);

    private static Fault Refuse(string person, string limit, string fix) =>
        new(HubFaults.QuotaReached, $"{person} has used up their quota at the hub. {limit}", "", fix);
}
