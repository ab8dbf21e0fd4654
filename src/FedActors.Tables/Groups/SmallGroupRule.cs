using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Tables.Groups;

/// <summary>The three cases in which small counts end a job: its cohort is small, one side of its filter is small, or
/// its outcome is left with fewer than two classes.</summary>
public static class SmallGroupRule
{
    // A fault travels with its place and its remedy, in at most PeerText.Longest characters.
    private const int LongestList = 1500;

    /// <exception cref="FaultException">FA-2076: the job's filter selects a small group.</exception>
    public static void CheckSelected(JobContext job, double selected)
    {
        if (job.Where.Length > 0 && selected < job.MinimumCount)
            throw Refuse(Describe(
                $"The filter selects fewer than {job.MinimumCount} patients, the study's minimum-count.", "job.where",
                    "Select a larger group."));
    }

    /// <summary>One fault if the job's filter excludes a small group; else none.</summary>
    public static IEnumerable<Fault> CheckExcluded(JobContext job, double excluded)
    {
        if (new SmallCounts(job.MinimumCount).IsSmall(excluded))
            yield return Describe(
                $"The filter excludes fewer than {job.MinimumCount} patients, the study's minimum-count. A job without "
                + "it would reveal them.",
                "job.where", "Remove the filter, or exclude a larger group.");
    }

    /// <summary>FA-2076, with exit code 2. A job ends with one fault, so this fault names all the groups.</summary>
    public static FaultException Refuse(params IReadOnlyList<Fault> groups)
    {
        var what = Join(" ", group => group.What);
        if (what.Length > LongestList)
            what = $"{what[..LongestList]}... Further groups are small too.";
        var fault = Describe(PeerText.Safe(what), Join(", ", group => group.Where), Join(" ", group => group.Fix));
        return new FaultException(fault);

        string Join(string separator, Func<Fault, string> part) =>
            string.Join(separator, groups.Select(part).Distinct());
    }

    /// <summary>FA-2076 for one group.</summary>
    public static FaultException Refuse(string what, string where, string fix) => Refuse(Describe(what, where, fix));

    /// <summary>FA-2076 for a job whose patients are a small group.</summary>
    /// <param name="reasons">A sentence about those who are left out, or nothing.</param>
    public static FaultException RefuseCohort(string reasons, int minimum) => Refuse(
        $"The job can use fewer than {minimum} patients, the study's minimum-count. {reasons}".TrimEnd(),
        "job", "Select more patients, or leave out a column with many missing values.");

    /// <summary>FA-2076 for an outcome that is left with fewer than two classes.</summary>
    /// <param name="finding">A sentence that names the small class.</param>
    public static FaultException RefuseOutcome(string finding, string where, int minimum) => Refuse(
        $"{finding} So the outcome has no two classes that reach the study's minimum-count of {minimum}.",
        where, "Select more patients, or choose a more frequent outcome.");

    private static Fault Describe(string what, string where, string fix) =>
        new(AnalysisFaults.GroupTooSmall, what, where, fix);
}
