using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Reports.Manuscripts;

/// <summary>Whether a job was specified before the study's first result.</summary>
public enum Prespecification
{
    /// <summary>Version 1 plans the job, and no amendment has changed its settings or its hospitals.</summary>
    Prespecified,

    /// <summary>An amendment has added the job, or changed its settings or its hospitals.</summary>
    Amended,

    /// <summary>The job is exploratory: it was not planned when it ran, even if a data officer approved it
    /// individually.</summary>
    Exploring,

    /// <summary>A signed version or all timelines are missing, so the status cannot be determined.</summary>
    Unconfirmed,
}

/// <summary>The history of a study, built only from records that researchers and hospitals have signed. It contains no
/// unverified statements of the hub.</summary>
/// <param name="versions">Oldest first.</param>
/// <param name="timelines">Each hospital's signed timeline. The hub may withhold a timeline, or deliver an outdated
/// copy.</param>
/// <param name="hashSettings">Hashes a planned job, so that jobs with equivalent settings get the same digest.</param>
public sealed class StudyHistory(
    ImmutableArray<SignedStudy> versions, IReadOnlyDictionary<HospitalId, StudyTimeline> timelines,
    Func<CompiledJob, StudyPlan, Digest> hashSettings)
{
    public ImmutableArray<SignedStudy> Versions => versions;

    public StudyPlan Plan => versions[^1].Plan;

    /// <summary>The timelines, sorted by hospital name.</summary>
    public IEnumerable<KeyValuePair<HospitalId, StudyTimeline>> Timelines =>
        timelines.OrderBy(timeline => timeline.Key);

    /// <summary>The jobs that researchers have signed, as STUDY.JOB. Not all of them have begun.</summary>
    public ImmutableArray<string> SubmittedJobs { get; init; } = [];

    /// <summary>The jobs that have read patient data, oldest first. The timelines are reconciled: a job counts as
    /// planned only if all its entries agree, and its date is the median of their dates.</summary>
    public ImmutableArray<BegunJob> StartedJobs { get; } =
    [
        .. timelines.OrderBy(timeline => timeline.Key)
        .SelectMany(timeline => timeline.Value.Jobs.DistinctBy(job => job.Name))
            .GroupBy(job => job.Name, (_, entries) => Reconcile([.. entries]))
            .OrderBy(job => job.Version).ThenBy(job => job.Day),
    ];

    /// <summary>Whether a hospital has signed a timeline, and no version is missing. Otherwise the hub could drop
    /// version 1, and so turn an amended job into a prespecified one.</summary>
    public bool HasAllVersions
    {
        get
        {
            var receipts = timelines.Values.SelectMany(timeline => timeline.Versions).Select(version => version.Hash);
            var isVersionMissing = receipts.Except(versions.Select(version => version.Hash)).Any();
            return timelines.Count > 0 && !isVersionMissing && Plan.Version == versions.Length;
        }
    }

    /// <summary>Returns the weakest prespecification status among the job and the jobs that it warm-starts
    /// from.</summary>
    /// <param name="job">The name of a planned job.</param>
    public Prespecification GetPrespecification(string job)
    {
        if (!HasAllVersions)
            return Prespecification.Unconfirmed;
        if (FindUnplannedSource(job) is not null)
            return Prespecification.Exploring;
        return ListWarmStartChain(job).Max(GetLastChangedVersion) == 1
            ? Prespecification.Prespecified
            : Prespecification.Amended;
    }

    /// <summary>Like <see cref="GetPrespecification(string)"/>, but a run that started before it was planned counts as
    /// exploratory.</summary>
    public Prespecification Judge(ReportedJob reportedJob) =>
        HasAllVersions && RanUnplanned(reportedJob) ? Prespecification.Exploring : GetPrespecification(reportedJob.Job);

    /// <summary>Whether the reported run began before the study planned it.</summary>
    public bool RanUnplanned(ReportedJob reportedJob) =>
        StartedJobs.Any(job => job.Name == reportedJob.Run && !job.IsPlanned);

    /// <summary>Returns the first job in the warm-start chain that the study has not planned, or null.</summary>
    public string? FindUnplannedSource(string job) =>
        ListWarmStartChain(job).Skip(1).FirstOrDefault(source => FindJob(Plan, source) is null);

    /// <summary>Returns the job, the job that it warm-starts from, the source of that job, and so on.</summary>
    public List<string> ListWarmStartChain(string job)
    {
        List<string> chain = [job];
        while (FindJob(Plan, chain[^1])?.Terms.StartFrom is { } source && !chain.Contains(source))
            chain.Add(source);
        return chain;
    }

    /// <summary>Returns the study version that added the job, or last changed its settings or hospitals.</summary>
    public int GetLastChangedVersion(string job)
    {
        var index = versions.Length - 1;
        while (index > 0 && IsJobUnchanged(versions[index - 1].Plan, versions[index].Plan, job))
            index--;
        return versions[index].Plan.Version;
    }

    /// <summary>Whether both versions plan this job with the same settings.</summary>
    public bool HasSameSettings(StudyPlan before, StudyPlan after, string job)
    {
        if (FindJob(before, job) is not { } oldJob || FindJob(after, job) is not { } newJob)
            return false;
        return oldJob.Hash == newJob.Hash || hashSettings(oldJob, before) == hashSettings(newJob, after);
    }

    /// <summary>The jobs that had read patients before a hospital knew this version.</summary>
    public int CountJobsBefore(int version) => StartedJobs.Count(job => job.Version < version);

    /// <summary>Returns the median date on which the hospitals received a version, or null if no timeline lists
    /// it.</summary>
    public DateOnly? FindReceiptDate(SignedStudy version)
    {
        var days =
            timelines.Values.SelectMany(
                timeline => timeline.Versions.Where(receivedVersion => receivedVersion.Hash == version.Hash).Take(1))
            .Select(receipt => receipt.Day).ToList();
        return days.Count == 0 ? null : FindMedian(days);
    }

    /// <summary>The hospitals at which a job has read corrected data.</summary>
    /// <param name="run">STUDY.JOB.</param>
    public List<HospitalId> ListHospitalsWithCorrectedData(string run) =>
    [
        .. Timelines.Where(timeline => timeline.Value.Jobs.Any(job => job.Name == run && job.Snapshot > 1))
            .Select(timeline => timeline.Key),
    ];

    /// <summary>Returns the hospitals that have no timeline, or whose timeline omits a job whose result lists them as a
    /// participant.</summary>
    public List<HospitalId> ListHospitalsWithIncompleteTimeline(IEnumerable<ReportedJob> reportedJobs)
    {
        var completedJobs = reportedJobs.Where(reportedJob => reportedJob.Result is not null).ToList();
        return [.. Plan.Hospitals.Where(hospital => !HasCompleteTimeline(hospital))];

        bool HasCompleteTimeline(HospitalId hospital) => timelines.TryGetValue(hospital, out var timeline)
            && completedJobs.TrueForAll(
                chapter => timeline.HasBegun(chapter.Run) || !chapter.Result!.Hospitals.Contains($"{hospital}"));
    }

    private static DateOnly FindMedian(List<DateOnly> days) => days.Order().ElementAt(days.Count / 2);

    private static BegunJob Reconcile(List<BegunJob> entries) => entries.MinBy(job => job.Version)! with
    {
        Day = FindMedian(entries.ConvertAll(job => job.Day)),
        IsPlanned = entries.TrueForAll(job => job.IsPlanned),
    };

    private static CompiledJob? FindJob(StudyPlan plan, string name) =>
        plan.Jobs.FirstOrDefault(job => job.Terms.Name == name);

    // A change of hospitals changes the study population, so it counts as a change of the job.
    private bool IsJobUnchanged(StudyPlan before, StudyPlan after, string job) =>
        before.Hospitals.SequenceEqual(after.Hospitals) && HasSameSettings(before, after, job);
}
