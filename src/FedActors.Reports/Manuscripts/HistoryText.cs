using System.Globalization;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Studies;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Manuscripts;

/// <summary>Writes the section of a study's report that tells a journal's editor which analyses were prespecified,
/// amended or exploratory.</summary>
/// <param name="reportedJobs">The planned jobs of the newest version.</param>
internal sealed class HistoryText(StudyHistory history, IReadOnlyList<ReportedJob> reportedJobs)
{
    public const string Heading = "History of the study";

    private const string Definitions = "A result is prespecified if version 1 of the study planned it, and no "
        + "amendment has changed its settings or its hospitals. It is amended if an amendment has added or changed it. "
        + "A job that was not planned when it ran is exploring, even if the data officers approved it by name. "
        + "A job that takes its model from another job is marked no better than that one. A run "
        + "on corrected data keeps its mark. The date of a result is the day on which its job began to read patients.";

    private List<BegunJob> UnreportedJobs =>
        [.. history.StartedJobs.ExceptBy(reportedJobs.Select(chapter => chapter.Run), job => job.Name)];

    public PageSection CreateHistorySection() => new(Heading,
    [
        .. ListGaps(), $"{DescribeResultCounts()} {DescribeOtherJobs()}", .. history.Versions.Select(DescribeVersion),
        DescribeData(),
        "The researchers or the hospitals have signed these facts. The supplement says which, and defines the marks.",
    ]);

    /// <summary>Defines the prespecification statuses, and says who has signed which record.</summary>
    public PageSection CreateEvidenceSection()
    {
        var days = history.Timelines.GroupBy(timeline => timeline.Value.Today, entry => entry.Key)
            .Select(group => $" {ResultText.JoinWithAnd(group)} signed on {FormatDate(group.Key)}.");
        var newest = history.Versions[^1];
        return new PageSection("What the history rests on",
        [
            Definitions,
            "A researcher has signed each version with its reason. Each hospital signs when it has received and "
                + $"approved a version, begun a job, and replaced its data.{string.Concat(days)} The dates are those "
                + "of the hospitals’ clocks, in UTC. The hub cannot change these records. It can withhold later ones, "
                + "so the history ends with these signatures. It says nothing about other studies.",
            "The hospitals have also signed each result, and ‘fedactors result verify’ checks its folder. Nobody "
                + "signs this document, which only repeats these records. "
                + $"Version {newest.Plan.Version} of study {newest.Plan.Name} has the hash {newest.Hash}. The "
                + $"federation has the fingerprint {newest.Federation}.",
        ]);
    }

    /// <summary>Describes a planned job's prespecification status, and when the job ran.</summary>
    public string DescribeStatus(ReportedJob reportedJob)
    {
        var status = history.Judge(reportedJob);
        var statusText = $"{status}";
        if (status == Prespecification.Amended)
        {
            var version = history.ListWarmStartChain(reportedJob.Job).Max(history.GetLastChangedVersion);
            statusText += $" in version {version}, {DescribeTiming(version)}";
        }
        if (history.RanUnplanned(reportedJob))
            statusText += ", because it ran before the study planned it";
        else if (history.FindUnplannedSource(reportedJob.Job) is { } source)
            statusText += $", because its model comes from {Quote(source)}, which the study has not planned";
        if (history.StartedJobs.FirstOrDefault(job => job.Name == reportedJob.Run) is not { } startedJob)
            return $"{statusText}; no hospital has signed that it ran.";
        var data = history.ListHospitalsWithCorrectedData(reportedJob.Run) is [_, ..] corrected
            ? $", on the corrected data of {ResultText.JoinWithAnd(corrected)}"
            : "";
        var earlier = UnreportedJobs.Count(job => JobRun.Parse(RemoveStudyPrefix(job.Name)).Job == reportedJob.Job);
        var runs = earlier == 0 ? "" : $" It replaces {ResultText.Plural(earlier, "earlier run")}.";
        return $"{statusText}; run on {FormatDate(startedJob.Day)}{data}.{runs}";
    }

    /// <summary>The jobs that have read patients, and are not in the report; null if there are none.</summary>
    public TextTable? TabulateOthers()
    {
        var rows = UnreportedJobs.ConvertAll(string[] (job) =>
            [RemoveStudyPrefix(job.Name), DescribeKind(job), FormatDate(job.Day), $"{job.Version}"]);
        return rows.Count == 0
            ? null
            : new TextTable("other-jobs", "Other jobs that have read patients", ["Job", "Kind", "Date", "Version"],
                [.. rows])
            {
                Note = "Some may have ended without a result. The version is the study’s newest at that time.",
            };
    }

    private static string FormatDate(DateOnly day) => day.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);

    private static string Quote(string job) => $"the job “{job}”";

    private static string RemoveStudyPrefix(string job) => job[(job.IndexOf('.') + 1)..];

    private static string DescribeKind(BegunJob job) => job switch
    {
        { IsPlanned: true } => "Planned, since replaced or removed",
        { IsApprovedByName: true } => $"{Prespecification.Exploring}, approved by name",
        _ => $"{Prespecification.Exploring}",
    };

    private static IEnumerable<string> DescribeChange<T>(string verb, IEnumerable<T> items) =>
        ResultText.JoinWithAnd(items) is { Length: > 0 } list ? [$"It {verb} {list}."] : [];

    private IEnumerable<string> ListGaps()
    {
        if (history.ListHospitalsWithIncompleteTimeline(reportedJobs) is [_, ..] incompleteHospitals)
            yield return $"This history may be incomplete. The hub has passed on no present record of "
                + $"{ResultText.JoinWithAnd(incompleteHospitals)}. "
                + "Make the report again while all hospitals are connected.";
        if (!history.HasAllVersions)
            yield return "The signed record does not show all versions of the study, so no result counts as "
                + "prespecified. Make the report again. If this stays, tell the federation’s office.";
    }

    private string DescribeResultCounts()
    {
        var counts = reportedJobs.CountBy(reportedJob => history.Judge(reportedJob)).OrderBy(count => count.Key)
            .Select(count => $"{count.Value} {EnumText.Of(count.Key)}");
        return $"This report has {ResultText.Plural(reportedJobs.Count, "planned job")}: "
            + $"{ResultText.JoinWithAnd(counts)}.";
    }

    private string DescribeOtherJobs()
    {
        var others = UnreportedJobs;
        var planned = others.Count(job => job.IsPlanned);
        var text = others.Count == 0
            ? "No other job has read patients."
            : $"The supplement lists {ResultText.Plural(others.Count, "other job")} that read patients: "
                + $"{ResultText.Plural(others.Count - planned, "exploring job")}, and "
                + $"{ResultText.Plural(planned, "earlier run")} of planned jobs.";
        var unstartedJobs = history.SubmittedJobs.Except(history.StartedJobs.Select(job => job.Name))
            .Except(reportedJobs.Select(reportedJob => reportedJob.Run)).Count();
        if (unstartedJobs > 0)
            text += $" No hospital has signed the start of "
                + $"{ResultText.Plural(unstartedJobs, "further submitted job")}.";
        return text;
    }

    private string DescribeTiming(int version) => history.CountJobsBefore(version) is > 0 and var jobs
        ? $"after {ResultText.Plural(jobs, "job")} had read patients"
        : "before any job had read patients";

    private string DescribeVersion(SignedStudy version, int index)
    {
        var plan = version.Plan;
        var day = history.FindReceiptDate(version) is { } received ? $"on {FormatDate(received)}" : "on an unknown day";
        var opening = $"Version {plan.Version} by {version.Author} reached the hospitals {day}";
        List<string> sentences = index == 0
            ? [$"{opening}.", $"It planned {ResultText.Plural(plan.Jobs.Length, "job")}."]
            : [
                $"{opening}, {DescribeTiming(plan.Version)}.", $"Reason: “{plan.Reason.TrimEnd('.')}”.",
                .. ListChanges(history.Versions[index - 1].Plan, plan),
            ];
        var approvals = history.Timelines
            .Select(timeline => timeline.Value.Approvals.FirstOrDefault(approval => approval.Version == plan.Version))
            .OfType<GivenApproval>().ToList();
        if (approvals.Count > 0)
            sentences.Add($"By {FormatDate(approvals.Max(approval => approval.Day))}, {approvals.Count} of "
                + $"{ResultText.Plural(plan.Hospitals.Length, "hospital")} had approved it.");
        return string.Join(' ', sentences);
    }

    private List<string> ListChanges(StudyPlan before, StudyPlan after)
    {
        var oldJobs = before.Jobs.Select(job => job.Terms.Name).ToList();
        var newJobs = after.Jobs.Select(job => job.Terms.Name).ToList();
        List<string> changes =
        [
            .. DescribeChange("added", newJobs.Except(oldJobs).Select(Quote)),
            .. DescribeChange("changed",
                newJobs.Intersect(oldJobs).Where(job => !history.HasSameSettings(before, after, job)).Select(Quote)),
            .. DescribeChange("removed", oldJobs.Except(newJobs).Select(Quote)),
        ];
        if (changes.Count == 0)
            changes.Add("It changed no planned job.");
        changes.AddRange(DescribeChange("admitted", after.Hospitals.Except(before.Hospitals)));
        changes.AddRange(DescribeChange("left out", before.Hospitals.Except(after.Hospitals)));
        if (before.MinimumCount != after.MinimumCount)
            changes.Add($"It changed the minimum count from {before.MinimumCount} to {after.MinimumCount}.");
        return changes;
    }

    private string DescribeData()
    {
        var corrections = new List<string>();
        foreach (var (hospital, timeline) in history.Timelines)
        {
            foreach (var snapshot in timeline.ListSnapshots().Where(snapshot => snapshot.Number > 1))
            {
                var before = timeline.Jobs.Count(job => job.Snapshot < snapshot.Number);
                corrections.Add($"{hospital} replaced its data on {FormatDate(snapshot.Taken)} (snapshot "
                    + $"{snapshot.Number}), after {ResultText.Plural(before, "job")} had read them.");
            }
        }
        if (history.ListHospitalsWithIncompleteTimeline(reportedJobs) is [_, ..] incompleteHospitals)
            corrections.Add($"Whether {ResultText.JoinWithAnd(incompleteHospitals)} replaced any data is unknown.");
        return corrections.Count == 0
            ? "Corrected data: none. Each hospital’s record has only the snapshot of its first approval."
            : $"Corrected data: {string.Join(' ', corrections)}";
    }
}
