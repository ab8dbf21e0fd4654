using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;

namespace FedActors.Tables.Groups;

/// <summary>The two cases in which small counts end a job: its patients are a small group, or a class of its outcome
/// is.</summary>
public static class SmallGroupRule
{
    /// <exception cref="FaultException">FA-2076: the job's filter selects a small group.</exception>
    public static void CheckSelected(JobContext job, double selected)
    {
        if (!job.Conditions.IsEmpty && selected < job.MinimumCount)
            throw Refuse($"The filter selects fewer than {job.MinimumCount} patients, the study's minimum-count.",
                "job.where", "Select a larger group.");
    }

    /// <summary>FA-2076, with exit code 2.</summary>
    public static FaultException Refuse(string what, string where, string fix) =>
        new(new Fault(
            AnalysisFaults.GroupTooSmall, UntrustedText.Sanitize(what), where, $"{fix} {SmallCounts.Remedies}"));

    /// <summary>FA-2076 for a job whose patients are a small group.</summary>
    /// <param name="reasons">A sentence about those who are left out, or nothing.</param>
    public static FaultException RefuseCohort(string reasons, int minimum) => Refuse(
        $"The job can use fewer than {minimum} patients, the study's minimum-count. {reasons}".TrimEnd(),
        "job", "Select more patients, or leave out a column with many missing values.");

    /// <summary>FA-2076 for an outcome with a small class.</summary>
    /// <param name="finding">A sentence that names the small class.</param>
    public static FaultException RefuseOutcome(string finding, string where, int minimum) => Refuse(
        $"{finding} Each class of the outcome must reach the study's minimum-count of {minimum}.",
        where, "Select more patients, or choose a more frequent outcome.");
}
