using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Reports.Manuscripts;

/// <summary>Whether a question was asked before the study's first result.</summary>
public enum Prespecification
{
    /// <summary>Version 1 plans the job, and no amendment has changed its settings or its hospitals.</summary>
    Prespecified,

    /// <summary>An amendment has added the job, or changed its settings or its hospitals.</summary>
    Amended,

    /// <summary>The job was not planned when it ran. An officer's approval by name does not change that.</summary>
    Exploring,

    /// <summary>The signed record has a gap, so it shows none of the above.</summary>
    Unconfirmed,
}

/// <summary>A study's past, as its researchers and hospitals have signed it. It holds nothing that only the hub says.
/// </summary>
/// <param name="versions">Oldest first.</param>
/// <param name="timelines">The hub can withhold each of them, or bring an older one.</param>
/// <param name="identify">Gives two planned jobs the same digest if they ask the same.</param>
public sealed class StudyHistory(
    ImmutableArray<SignedStudy> versions, IReadOnlyDictionary<HospitalId, StudyTimeline> timelines,
    Func<CompiledJob, StudyPlan, Digest> identify)
{
    public ImmutableArray<SignedStudy> Versions => versions;

    public StudyPlan Plan => versions[^1].Plan;

    /// <summary>By the hospitals' names.</summary>
    public IEnumerable<KeyValuePair<HospitalId, StudyTimeline>> Timelines =>
        timelines.OrderBy(timeline => timeline.Key);

    /// <summary>The jobs that researchers have signed, as STUDY.JOB. Not all of them have begun.</summary>
    public ImmutableArray<string> Submitted { get; init; } = [];

    /// <summary>Each job that has read patients, oldest first. No single hospital can make a job look planned, or move
    /// its day far.</summary>
    public ImmutableArray<BegunJob> Begun { get; } =
    [
        .. timelines.OrderBy(timeline => timeline.Key).SelectMany(diary => diary.Value.Jobs.DistinctBy(job => job.Name))
            .GroupBy(job => job.Name, (_, same) => Reconcile([.. same]))
            .OrderBy(job => job.Version).ThenBy(job => job.Day),
    ];

    /// <summary>Whether a hospital has signed a timeline, and no version is missing. Otherwise the hub could drop
    /// version 1, and so turn an amended job into a prespecified one.</summary>
    public bool HasAllVersions
    {
        get
        {
            var received = timelines.Values.SelectMany(timeline => timeline.Versions).Select(version => version.Hash);
            var lacksOne = received.Except(versions.Select(version => version.Hash)).Any();
            return timelines.Count > 0 && !lacksOne && Plan.Version == versions.Length;
        }
    }

    /// <summary>A job stands no better than the job whose model it takes.</summary>
    /// <param name="job">The name of a planned job.</param>
    public Prespecification Judge(string job)
    {
        if (!HasAllVersions)
            return Prespecification.Unconfirmed;
        if (FindUnplannedSource(job) is not null)
            return Prespecification.Exploring;
        return ListWithSources(job).Max(FindLastChange) == 1 ? Prespecification.Prespecified : Prespecification.Amended;
    }

    /// <summary>As <see cref="Judge(string)"/>. But a run that was planned only after it had begun stays exploring.
    /// </summary>
    public Prespecification Judge(Chapter chapter) =>
        HasAllVersions && RanUnplanned(chapter) ? Prespecification.Exploring : Judge(chapter.Job);

    /// <summary>Whether the reported run began before the study planned it.</summary>
    public bool RanUnplanned(Chapter chapter) => Begun.Any(job => job.Name == chapter.Run && !job.IsPlanned);

    /// <summary>The job that a planned one takes its model from, if the study has not planned that one; else null.
    /// </summary>
    public string? FindUnplannedSource(string job) =>
        ListWithSources(job).Skip(1).FirstOrDefault(source => FindJob(Plan, source) is null);

    /// <summary>A planned job, the job whose model it takes, that job's source, and so on.</summary>
    public List<string> ListWithSources(string job)
    {
        List<string> chain = [job];
        while (FindJob(Plan, chain[^1])?.Terms.StartFrom is { } source && !chain.Contains(source))
            chain.Add(source);
        return chain;
    }

    /// <summary>The number of the version since which a planned job has asked what it asks now.</summary>
    public int FindLastChange(string job)
    {
        var index = versions.Length - 1;
        while (index > 0 && Keeps(versions[index - 1].Plan, versions[index].Plan, job))
            index--;
        return versions[index].Plan.Version;
    }

    /// <summary>Whether both versions plan this job with the same settings.</summary>
    public bool AsksTheSame(StudyPlan before, StudyPlan after, string job)
    {
        if (FindJob(before, job) is not { } old || FindJob(after, job) is not { } now)
            return false;
        return old.Hash == now.Hash || identify(old, before) == identify(now, after);
    }

    /// <summary>The jobs that had read patients before a hospital knew this version.</summary>
    public int CountJobsBefore(int version) => Begun.Count(job => job.Version < version);

    /// <summary>The day on which a version has reached the hospitals; null if none has signed one.</summary>
    public DateOnly? FindDay(SignedStudy version)
    {
        var days =
            timelines.Values.SelectMany(timeline => timeline.Versions.Where(one => one.Hash == version.Hash).Take(1))
            .Select(received => received.Day).ToList();
        return days.Count == 0 ? null : FindMedian(days);
    }

    /// <summary>The hospitals at which a job has read corrected data.</summary>
    /// <param name="run">STUDY.JOB.</param>
    public List<HospitalId> ListCorrected(string run) =>
    [
        .. Timelines.Where(timeline => timeline.Value.Jobs.Any(job => job.Name == run && job.Snapshot > 1))
            .Select(diary => diary.Key),
    ];

    /// <summary>The hospitals without a timeline, and those whose timeline lacks a result that names them.</summary>
    public List<HospitalId> ListUnheard(IEnumerable<Chapter> chapters)
    {
        var done = chapters.Where(chapter => chapter.Result is not null).ToList();
        return [.. Plan.Hospitals.Where(hospital => !IsHeard(hospital))];

        bool IsHeard(HospitalId hospital) => timelines.TryGetValue(hospital, out var timeline)
            && done.TrueForAll(one => timeline.HasBegun(one.Run) || !one.Result!.Hospitals.Contains($"{hospital}"));
    }

    private static DateOnly FindMedian(List<DateOnly> days) => days.Order().ElementAt(days.Count / 2);

    private static BegunJob Reconcile(List<BegunJob> entries) => entries.MinBy(job => job.Version)! with
    {
        Day = FindMedian(entries.ConvertAll(job => job.Day)),
        IsPlanned = entries.TrueForAll(job => job.IsPlanned),
    };

    private static CompiledJob? FindJob(StudyPlan plan, string name) =>
        plan.Jobs.FirstOrDefault(job => job.Terms.Name == name);

    // Other hospitals are other patients.
    private bool Keeps(StudyPlan before, StudyPlan after, string job) =>
        before.Hospitals.SequenceEqual(after.Hospitals) && AsksTheSame(before, after, job);
}
